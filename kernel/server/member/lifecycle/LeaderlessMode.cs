using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Client connections of a member without a leader. An election ends soon, so the connections stay open and wait. A member that stays
/// without a leader closes them, because many clients try another address only then. If read-only mode is enabled, it serves reads to
/// clients that accept a read-only server.
/// </summary>
internal sealed class LeaderlessMode(ServerContext context)
{
    /// <summary>The number of election timeouts without a leader before read-only mode begins; longer than an election takes.</summary>
    private const int ReadOnlyElectionTimeouts = 4;

    /// <summary>
    /// The delay before a new connection is closed while this member has no leader. A C client reconnects each time its program repeats a
    /// request; without the delay, that is many times a second.
    /// </summary>
    private static readonly TimeSpan RefusalPause = TimeSpan.FromMilliseconds(100);

    private readonly Raft _raft = context.Raft;
    private readonly Settings _settings = context.Settings;
    private Instant _lostLeaderAt = Instant.Never;    // when this member began to look for a leader
    private Instant _leaderlessSince = Instant.Never;   // the same for read-only mode, which ends only when there is a leader
    private bool _isLeaderless;

    /// <summary>When client connections are closed next.</summary>
    public Instant Deadline { get; private set; } = Instant.Never;

    /// <summary>Whether client connections are closed because there is no leader.</summary>
    public bool RefusesClients { get; private set; }

    /// <summary>
    /// How long client connections stay open without a leader: the configured time, or up to two thirds longer if the election timeout has
    /// grown. A single failed election should not disconnect every client.
    /// </summary>
    private TimeSpan ConnectionTimeout
    {
        get
        {
            var (least, most) = (_settings.LeaderlessTimeout, _settings.LeaderlessTimeout * 5 / 3);
            var wanted = 2 * _raft.ElectionTimeout;
            return wanted < least ? least : wanted < most ? wanted : most;
        }
    }

    /// <summary>
    /// Starts or ends read-only mode. The election timeouts of a member without a leader call this regularly, so it needs no deadline of
    /// its own.
    /// </summary>
    public void ReviewReadOnly(Effects effects)
    {
        if (!_settings.ReadOnlyMode)
            return;
        // Before the end of a takeover, the state may lack the newest transactions, or differ from the other members' states.
        var hasAgreedState = context.IsInEnsemble && !context.IsTakingOver;
        var looks = hasAgreedState && !context.IsNonMember && context.State is ServerState.Looking;
        if (!looks || (_raft.Leader != default && !context.IsReadOnly))
            _leaderlessSince = Instant.Never;
        else if (_leaderlessSince == Instant.Never)
            _leaderlessSince = context.Now.Instant;
        var isReadOnly = looks && _leaderlessSince != Instant.Never
            && (context.Now.Instant - _leaderlessSince >= ReadOnlyElectionTimeouts * _raft.ElectionTimeout
                || context.Now.Instant - _leaderlessSince >= ConnectionTimeout);   // before clients that accept it are disconnected
        if (isReadOnly == context.IsReadOnly)
            return;
        context.IsReadOnly = isReadOnly;
        context.Trace.Log(LogSeverity.Information, 0, isReadOnly
            ? $"There is no leader. Serving reads as of zxid {context.Machine.Zxid} to clients that accept a read-only server."
            : "Read-only mode has ended. Closing the connections of read-only clients, so that they reconnect.");
        context.Front.SetReadOnlyMode(isReadOnly, context.Now, effects);
    }

    /// <summary>Closes client connections when this member has had no leader for too long.</summary>
    public void CloseConnections(Effects effects)
    {
        if (context.State is not ServerState.Looking || context.IsNonMember)   // a non-member refuses clients for that reason
        {
            (_isLeaderless, RefusesClients, Deadline) = (false, false, Instant.Never);
            return;
        }
        var now = context.Now.Instant;
        if (!_isLeaderless)
            (_isLeaderless, _lostLeaderAt, Deadline) = (true, now, now + ConnectionTimeout);
        else if (Deadline == Instant.Never && context.Front.Connections.Count > 0)
            Deadline = now + RefusalPause;
        if (now < Deadline)
            return;
        if (!RefusesClients)
            context.Trace.Log(LogSeverity.Warning, 0,
                $"No leader for {(now - _lostLeaderAt).TotalSeconds:0.#} s: closing all client connections until there is a leader.");
        (RefusesClients, Deadline) = (true, Instant.Never);
        context.Front.CloseAll(effects, exceptLeaderless: true);
    }
}
