namespace Quorate;

/// <summary>
/// Represents a barrier that lets a fixed number of clients start and finish work together. Each client waits for all the others to enter,
/// and later for all of them to leave. The barrier can be reused for subsequent rounds. Create one with
/// <see cref="QuorateConnection.DoubleBarrier"/>.
/// </summary>
/// <remarks>
/// Each client that has entered owns an ephemeral znode under the path. A sibling znode named <c>ready</c> marks a round in progress. A
/// client proceeds only after a server confirms that <c>ready</c> exists or has been deleted, never on a watch event alone
/// (simulation/docs/incidents.md#s-54-barrier-passed-on-an-unrelated-event). A client that arrives during a round waits for the next one.
/// </remarks>
public sealed class DistributedDoubleBarrier
{
    private const string Ready = "ready";

    private readonly SessionSource _sessions;
    private readonly string _path, _ready;
    private readonly int _participants;
    private string? _name;   // if no name was given, one is generated from the first session's random seed
    private (QuorateSession Session, Zxid Round)? _entered;   // a round is identified by the czxid of its ready znode

    internal DistributedDoubleBarrier(SessionSource sessions, string path, int participants, string? name)
    {
        if (participants <= 0)
            throw new ArgumentOutOfRangeException(nameof(participants), participants, "A barrier needs at least one party.");
        _sessions = sessions;
        _path = ZnodePath.Checked(path);
        _ready = ZnodePath.Child(path, Ready);
        _participants = participants;
        _name = Checked(name);
    }

    private string Own => ZnodePath.Child(_path, _name!);

    /// <summary>
    /// Enters the barrier and waits for all clients to enter. If the call fails or is cancelled, this client does not remain in the
    /// barrier.
    /// </summary>
    /// <exception cref="NoAuthException">The barrier's ACL does not let this client read, write, create and delete.</exception>
    /// <exception cref="NodeExistsException">Another session has entered under the same name.</exception>
    /// <exception cref="SessionExpiredException">
    /// The session has expired or been closed. A round may have begun without this client. Enter again to join the next round.
    /// </exception>
    public async ValueTask EnterAsync(CancellationToken cancellationToken = default)
    {
        if (_entered is not null)
            throw new InvalidOperationException($"This party has already entered {_path}. Leave before entering again.");

        // Do not retry in a new session: the other participants may have finished the round, and this one would wait forever.
        var session = await _sessions.Run(Task.FromResult, cancellationToken).ConfigureAwait(IsSimulated);
        _name ??= $"party-{session.NewSeed():x16}";
        using var watches = new WatchScope();
        try
        {
            while (_entered is null)
            {
                await UntilOver(session, round: null, watches, cancellationToken).ConfigureAwait(IsSimulated);
                var own = await session.CreateOwn(Own, cancellationToken).ConfigureAwait(IsSimulated);
                if (await UntilReady(session, own, watches, cancellationToken).ConfigureAwait(IsSimulated) is { } round)
                    _entered = (session, round);
            }
        }
        catch
        {
            _ = session.Abandon(Own);
            throw;
        }
    }

    /// <summary>Leaves the barrier and waits for all clients to leave. This client leaves even if the wait is cancelled.</summary>
    /// <exception cref="SessionExpiredException">
    /// The session in which this client entered has expired or been closed, so the others no longer wait for it.
    /// </exception>
    public async ValueTask LeaveAsync(CancellationToken cancellationToken = default)
    {
        var (session, round) = _entered ?? throw new InvalidOperationException($"This party has not entered {_path}, so it cannot leave.");
        _entered = null;
        try
        {
            await session.Remove(Own, cancellationToken).ConfigureAwait(IsSimulated);
        }
        catch
        {
            _ = session.Abandon(Own);
            throw;
        }
        using var watches = new WatchScope();
        await UntilOver(session, round, watches, cancellationToken).ConfigureAwait(IsSimulated);
    }

    /// <summary>
    /// Waits until a round has ended; if <paramref name="round"/> is null, the current one. The first client to see that all have left ends
    /// the round.
    /// </summary>
    private async Task UntilOver(QuorateSession session, Zxid? round, WatchScope watches, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (ready, ended) = await Watch(session, Ready, watches, cancellationToken).ConfigureAwait(IsSimulated);
            if (ready is not { } on || (round is { } ours && on.Czxid != ours))
                return;
            if (await PartiesIfAny(session, cancellationToken).ConfigureAwait(IsSimulated) is not var (inside, version))
                return;
            if (inside.Count == 0)
                await End(session, version, on.Version, cancellationToken).ConfigureAwait(IsSimulated);
            else if (await Watch(session, inside[0], watches, cancellationToken).ConfigureAwait(IsSimulated) is { Value: not null } first)
                await TaskWaits.WaitForEitherChange(ended, first.Changed, cancellationToken).ConfigureAwait(IsSimulated);
        }
    }

    private Task<Watched<Stat?>> Watch(QuorateSession session, string child, WatchScope watches, CancellationToken cancellationToken) =>
        RecipeRetries.Retry(() => session.WatchExists(ZnodePath.Child(_path, child), watches, cancellationToken));

    /// <summary>
    /// Waits until a round begins that includes this client. Returns null, after leaving again, if the round began before this client had
    /// entered.
    /// </summary>
    private async Task<Zxid?> UntilReady(QuorateSession session, Stat own, WatchScope watches, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (ready, changed) = await Watch(session, Ready, watches, cancellationToken).ConfigureAwait(IsSimulated);
            if (ready is { } on && on.Czxid > own.Czxid)
                return on.Czxid;
            if (ready is not null)
            {
                await session.Remove(Own, cancellationToken).ConfigureAwait(IsSimulated);
                return null;
            }
            var (inside, _) = await Parties(session, cancellationToken).ConfigureAwait(IsSimulated);
            if (inside.Count >= _participants && inside.Contains(_name!))
                await Begin(session, cancellationToken).ConfigureAwait(IsSimulated);
            else
                await changed.WaitForChange(cancellationToken).ConfigureAwait(IsSimulated);
        }
    }

    /// <summary>
    /// Begins a round. The last client to enter sees the znodes of all others, since its own was created last. The version of the path
    /// counts the rounds, so its data is written back unchanged.
    /// </summary>
    private async Task Begin(QuorateSession session, CancellationToken cancellationToken)
    {
        var (data, stat) = await RecipeRetries.Retry(() => session.GetDataAsync(_path, cancellationToken)).ConfigureAwait(IsSimulated);
        // This client's znode shows that the path has not been deleted and created again, with other data at the same version.
        var beginning = session.Transaction().Check(Own).SetData(_path, data, stat.Version).Create(_ready);
        await Try(beginning, cancellationToken).ConfigureAwait(IsSimulated);
    }

    /// <summary>Takes the next step to end a round that all clients have left, unless another has begun since.</summary>
    /// <remarks>
    /// The path's version starts again when its empty container is deleted, so a delayed request can match a later round. Therefore the
    /// first step only writes to <c>ready</c>, which is harmless in any round. The second deletes it at that new version, which a round in
    /// progress does not have.
    /// </remarks>
    private async Task End(QuorateSession session, int pathVersion, int readyVersion, CancellationToken cancellationToken)
    {
        if (readyVersion == 0)
            try
            {
                var marking = session.Transaction().Check(_path, pathVersion).SetData(_ready, default, readyVersion);
                await Try(marking, cancellationToken).ConfigureAwait(IsSimulated);
                return;
            }
            catch (NoAuthException)
            {
                // A participant with another identity began the round, and lets only itself write to its znodes.
            }
        var ending = session.Transaction().Check(_path, pathVersion).Delete(_ready, readyVersion);
        await Try(ending, cancellationToken).ConfigureAwait(IsSimulated);
    }

    private static async Task Try(QuorateTransaction transaction, CancellationToken cancellationToken)
    {
        try
        {
            await CallTime.WithoutTimeout(() => transaction.CommitAsync(cancellationToken)).ConfigureAwait(IsSimulated);
        }
        catch (TransactionFailedException failed) when (failed.Error is not (NodeExistsException or NoNodeException or BadVersionException))
        {
            throw failed.Error;   // no race between clients explains it, so a retry would fail too
        }
        catch (Exception known) when (known is TransactionFailedException or ConnectionLossException or UnknownOutcomeException)
        {
            // Another client was first, or the outcome is unknown. The caller reads the current state in any case.
        }
    }

    /// <summary>Returns the names of the clients inside, in ordinal order, and the version of the path.</summary>
    private async Task<(List<string> Names, int Version)> Parties(QuorateSession session, CancellationToken cancellationToken)
    {
        var (children, stat) = await RecipeRetries.Retry(() => session.GetChildrenAsync(_path, cancellationToken))
            .ConfigureAwait(IsSimulated);
        return ([.. children.Where(static name => name != Ready).Order(StringComparer.Ordinal)], stat.Version);
    }

    /// <summary>Returns null if the last round has ended, and the servers have deleted the empty container.</summary>
    private async Task<(List<string> Names, int Version)?> PartiesIfAny(QuorateSession session, CancellationToken cancellationToken)
    {
        try
        {
            return await Parties(session, cancellationToken).ConfigureAwait(IsSimulated);
        }
        catch (NoNodeException)
        {
            return null;
        }
    }

    private static string? Checked(string? name)
    {
        var fault = name is null ? null : name == Ready ? "is reserved for the znode that starts a round" : ZnodePath.NameFault(name);
        return fault is null ? name : throw new ArgumentException($"'{name}' is not a valid party name: it {fault}.", nameof(name));
    }
}
