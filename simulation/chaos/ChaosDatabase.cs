namespace Quorate.Simulation;

/// <summary>
/// A database whose transactions begin with <see cref="SqlFence.GuardAsync"/>. It runs no SQL: its data are variables of your test, which
/// outlive the crashes of computers.
/// </summary>
public sealed class ChaosDatabase : ChaosResource
{
    internal ChaosDatabase(ChaosRun run, string name, bool comparesTokens)
        : base(run, name, comparesTokens) { }

    /// <summary>Sends a transaction. It arrives soon, or after up to 30 s, even if its sender has crashed or cancelled.</summary>
    /// <param name="token">The fencing token of the sender.</param>
    /// <param name="what">A description for reports, such as "add invoice 7".</param>
    /// <param name="transaction">Reads and changes the data in one step, if the token is accepted. Its exceptions go to the sender.</param>
    /// <param name="cancellationToken">Cancels the wait for the answer.</param>
    /// <exception cref="StaleFencingTokenException">The database has seen a higher token. The transaction has not run.</exception>
    public ValueTask<T> TransactAsync<T>(long token, string what, Func<T> transaction, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return new(Call(
            token, what, accepted => accepted ? transaction() : throw new StaleFencingTokenException(Name, token, Fenced.Highest.Value),
            cancellationToken));
    }

    /// <inheritdoc cref="TransactAsync{T}"/>
    public ValueTask TransactAsync(long token, string what, Action transaction, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return new(TransactAsync(token, what, Run, cancellationToken).AsTask());

        bool Run()
        {
            transaction();
            return true;
        }
    }
}
