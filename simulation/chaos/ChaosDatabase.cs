namespace Quorate.Simulation;

/// <summary>
/// A database whose transactions begin with <see cref="SqlFence.GuardAsync"/>. It runs no SQL: its data are variables of your test, which
/// outlive the crashes of computers.
/// </summary>
public sealed class ChaosDatabase : ChaosResource
{
    private readonly ChaosRun _run;

    internal ChaosDatabase(ChaosRun run, string name, bool comparesTokens, ChaosDatabase? parent = null)
        : base(run, name, comparesTokens, parent) => _run = run;

    private protected override bool MayBeSlow => !_run.IsCalm;

    /// <summary>
    /// Returns the part of the database that has its own highest token, such as an order or a partition. The actions and requirements of
    /// the database include those of all its keys.
    /// </summary>
    /// <param name="key">The name that your code passes to <see cref="SqlFence.GuardAsync"/> as the resource.</param>
    public ChaosDatabase Key(string key)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        var name = $"{Name}/{key}";
        return _run.ResourceOf(name, () => new ChaosDatabase(_run, name, Fenced.ComparesTokens, this));
    }

    /// <summary>
    /// Sends a transaction. It arrives even if its sender has crashed or cancelled: within milliseconds, or in a storm after up to 30 s.
    /// </summary>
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

    /// <inheritdoc cref="TransactAsync{T}(long, string, Func{T}, CancellationToken)"/>
    public ValueTask TransactAsync(long token, string what, Action transaction, CancellationToken cancellationToken = default) =>
        new(TransactAsync(token, what, WithResult(transaction), cancellationToken).AsTask());

    /// <summary>
    /// Sends a transaction without a fencing token. It is delayed like the others, and never refused. Your own invariants are checked after
    /// it, but it counts for none of the database's requirements.
    /// </summary>
    /// <param name="what">A description for reports, such as "count the invoices".</param>
    /// <param name="transaction">Reads and changes the data in one step. Its exceptions go to the sender.</param>
    /// <param name="cancellationToken">Cancels the wait for the answer.</param>
    public ValueTask<T> TransactAsync<T>(string what, Func<T> transaction, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return new(Call(token: null, what, _ => transaction(), cancellationToken));
    }

    /// <inheritdoc cref="TransactAsync{T}(string, Func{T}, CancellationToken)"/>
    public ValueTask TransactAsync(string what, Action transaction, CancellationToken cancellationToken = default) =>
        new(TransactAsync(what, WithResult(transaction), cancellationToken).AsTask());

    private static Func<bool> WithResult(Action transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return () =>
        {
            transaction();
            return true;
        };
    }
}
