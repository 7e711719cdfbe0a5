namespace Quorate.Simulation;

/// <summary>
/// Represents a database whose transactions begin with <see cref="SqlFence.GuardAsync"/>. It does not run SQL; its data is held in your
/// test's variables, which survive machine crashes.
/// </summary>
public sealed class ChaosDatabase : ChaosResource
{
    private readonly ChaosRun _run;

    internal ChaosDatabase(ChaosRun run, string name, bool comparesTokens, ChaosDatabase? parent = null)
        : base(run, name, comparesTokens, parent) => _run = run;

    private protected override bool MayBeSlow => !_run.IsCalm;

    /// <summary>
    /// Returns the part of the database for the given key, such as one order or partition, which tracks its own highest fencing token. The
    /// parent database's recorded actions and requirements include all of its keys.
    /// </summary>
    /// <param name="key">The resource name that your code passes to <see cref="SqlFence.GuardAsync"/>.</param>
    public ChaosDatabase Key(string key)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        var name = $"{Name}/{key}";
        return _run.ResourceOf(name, () => new ChaosDatabase(_run, name, Fenced.ComparesTokens, this));
    }

    /// <summary>
    /// Sends a transaction with a fencing token. It reaches the database within milliseconds, or up to 30 seconds later while faults are
    /// being injected, even if the sender has crashed or cancelled in the meantime.
    /// </summary>
    /// <param name="token">The sender's fencing token.</param>
    /// <param name="what">A description for reports, such as "add invoice 7".</param>
    /// <param name="transaction">
    /// A function that atomically reads and modifies the data if the token is accepted. Exceptions propagate to the sender.
    /// </param>
    /// <param name="cancellationToken">A token to cancel waiting for the response.</param>
    /// <exception cref="StaleFencingTokenException">The database has seen a higher token. The transaction did not run.</exception>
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
    /// Sends a transaction without a fencing token. It is delayed like a fenced transaction, but is never rejected. Your own invariants are
    /// checked after it runs, but the database's built-in requirements, such as <c>NeverTwoActors</c>, ignore it.
    /// </summary>
    /// <param name="what">A description for reports, such as "count the invoices".</param>
    /// <param name="transaction">A function that atomically reads and modifies the data. Exceptions propagate to the sender.</param>
    /// <param name="cancellationToken">A token to cancel waiting for the response.</param>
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
