namespace Quorate;

/// <summary>
/// Represents a barrier that lets a fixed number of clients start and finish work together. Each client waits for all the others to enter,
/// and later for all of them to leave. The barrier can be reused for subsequent rounds.
/// </summary>
/// <remarks>
/// Each client that has entered owns an ephemeral znode under the path. A sibling znode named <c>ready</c> marks a round in progress. A
/// client proceeds only after a server confirms that <c>ready</c> exists or has been deleted, never on a watch event alone
/// (simulation/docs/incidents.md#s-54-barrier-passed-on-an-unrelated-event). A client that arrives during a round waits for the next one.
/// </remarks>
/// <param name="client">The session to use. If it expires or is closed, this client leaves the barrier.</param>
/// <param name="path">The path of the barrier znode.</param>
/// <param name="participants">The number of clients that start together.</param>
/// <param name="name">A unique name for this client. By default, one is generated.</param>
public sealed class DistributedDoubleBarrier(QuorateSession client, string path, int participants, string? name = null)
{
    private const string Ready = "ready";

    private readonly string _own = ZnodePath.Child(path, Checked(name) ?? $"party-{client.NewSeed():x16}");
    private readonly string _ready = ZnodePath.Child(ZnodePath.Checked(path), Ready);
    private readonly int _participants = participants > 0
        ? participants
        : throw new ArgumentOutOfRangeException(nameof(participants), participants, "A barrier needs at least one party.");
    private Zxid? _round;   // the zxid that began the current round

    /// <summary>
    /// Enters the barrier and waits for all clients to enter. If the call is cancelled, this client does not remain in the barrier.
    /// </summary>
    /// <exception cref="NodeExistsException">Another session has entered under the same name.</exception>
    /// <exception cref="SessionExpiredException">The session has expired or been closed.</exception>
    public async ValueTask EnterAsync(CancellationToken cancellationToken = default)
    {
        if (_round is not null)
            throw new InvalidOperationException($"This party has already entered {path}. Leave before entering again.");
        using var watches = new WatchScope();
        try
        {
            while (_round is null)
            {
                await UntilOver(round: null, watches, cancellationToken).ConfigureAwait(IsSimulated);
                var own = await client.CreateOwn(_own, cancellationToken).ConfigureAwait(IsSimulated);
                _round = await UntilReady(own, watches, cancellationToken).ConfigureAwait(IsSimulated);
            }
        }
        catch
        {
            _ = client.Abandon(_own);
            throw;
        }
    }

    /// <summary>Leaves the barrier and waits for all clients to leave. This client leaves even if the wait is cancelled.</summary>
    /// <exception cref="SessionExpiredException">The session has expired or been closed.</exception>
    public async ValueTask LeaveAsync(CancellationToken cancellationToken = default)
    {
        var round = _round ?? throw new InvalidOperationException($"This party has not entered {path}, so it cannot leave.");
        _round = null;
        try
        {
            await client.Remove(_own, cancellationToken).ConfigureAwait(IsSimulated);
        }
        catch (OperationCanceledException)
        {
            _ = client.Abandon(_own);
            throw;
        }
        using var watches = new WatchScope();
        await UntilOver(round, watches, cancellationToken).ConfigureAwait(IsSimulated);
    }

    /// <summary>
    /// Waits until a round has ended; if <paramref name="round"/> is null, the current one. The first client to see that all have left ends
    /// the round.
    /// </summary>
    private async Task UntilOver(Zxid? round, WatchScope watches, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (ready, ended) = await Watch(Ready, watches, cancellationToken).ConfigureAwait(IsSimulated);
            if (ready is not { } on || (round is { } ours && on.Czxid != ours))
                return;
            var (inside, version) = await Parties(cancellationToken).ConfigureAwait(IsSimulated);
            if (inside.Count == 0)
                await End(version, cancellationToken).ConfigureAwait(IsSimulated);
            else if (await Watch(inside[0], watches, cancellationToken).ConfigureAwait(IsSimulated) is { Value: not null } first)
                await TaskWaits.WaitForEitherChange(ended, first.Changed, cancellationToken).ConfigureAwait(IsSimulated);
        }
    }

    private Task<Watched<Stat?>> Watch(string child, WatchScope watches, CancellationToken cancellationToken) =>
        RecipeRetries.Retry(() => client.WatchExists(ZnodePath.Child(path, child), watches, cancellationToken));

    /// <summary>
    /// Waits until a round begins that includes this client. Returns null, after leaving again, if the round began before this client had
    /// entered.
    /// </summary>
    private async Task<Zxid?> UntilReady(Stat own, WatchScope watches, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (ready, changed) = await Watch(Ready, watches, cancellationToken).ConfigureAwait(IsSimulated);
            if (ready is { } on && on.Czxid > own.Czxid)
                return on.Czxid;
            if (ready is not null)
            {
                await client.Remove(_own, cancellationToken).ConfigureAwait(IsSimulated);
                return null;
            }
            if ((await Parties(cancellationToken).ConfigureAwait(IsSimulated)).Names.Count >= _participants)
                await Begin(cancellationToken).ConfigureAwait(IsSimulated);
            else
                await changed.WaitForChange(cancellationToken).ConfigureAwait(IsSimulated);
        }
    }

    /// <summary>
    /// Begins a round. The last client to enter sees the znodes of all others, since its own was created last. The version of the path
    /// counts the rounds.
    /// </summary>
    private Task Begin(CancellationToken cancellationToken) =>
        Try(client.Transaction().SetData(path, default).Create(_ready), cancellationToken);

    /// <summary>Ends a round that all clients have left, unless another has begun since.</summary>
    private Task End(int version, CancellationToken cancellationToken) =>
        Try(client.Transaction().Check(path, version).Delete(_ready), cancellationToken);

    private static async Task Try(QuorateTransaction transaction, CancellationToken cancellationToken)
    {
        try
        {
            await CallTime.WithoutTimeout(() => transaction.CommitAsync(cancellationToken)).ConfigureAwait(IsSimulated);
        }
        catch (Exception known) when (known is TransactionFailedException or ConnectionLossException or UnknownOutcomeException)
        {
            // Another client was first, or the outcome is unknown. The caller reads the current state in any case.
        }
    }

    /// <summary>Returns the names of the clients inside, in ordinal order, and the version of the path.</summary>
    private async Task<(List<string> Names, int Version)> Parties(CancellationToken cancellationToken)
    {
        var (children, stat) = await RecipeRetries.Retry(() => client.GetChildrenAsync(path, cancellationToken))
            .ConfigureAwait(IsSimulated);
        return ([.. children.Where(static name => name != Ready).Order(StringComparer.Ordinal)], stat.Version);
    }

    private static string? Checked(string? name)
    {
        var fault = name is null ? null : name == Ready ? "is reserved for the znode that starts a round" : ZnodePath.NameFault(name);
        return fault is null ? name : throw new ArgumentException($"'{name}' is not a valid party name: it {fault}.", nameof(name));
    }
}
