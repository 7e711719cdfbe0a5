using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Manages client connections while there is no leader. Elections are usually short, so connections stay open at first. If the outage
/// persists they are closed, because many clients try another address only then. In read-only mode, the member keeps serving reads to
/// clients that accept a read-only server.
/// </summary>
internal sealed partial class LeaderlessMode(ServerContext context, Lifecycle lifecycle, AccessPolicy access)
{
    /// <summary>The number of election timeouts without a leader before read-only mode begins; longer than an election takes.</summary>
    private const int ReadOnlyElectionTimeouts = 4;

    /// <summary>
    /// The delay before a new connection is closed while this member has no leader. ZooKeeper's C client reconnects whenever the
    /// application retries a request, so without the delay it would reconnect many times a second.
    /// </summary>
    private static readonly TimeSpan RefusalPause = TimeSpan.FromMilliseconds(100);

    private readonly Raft _raft = context.Raft;
    private readonly Settings _settings = context.Settings;
    private Instant _lostLeaderAt = Instant.Never;    // when this member began to look for a leader
    private Instant _leaderlessSince = Instant.Never;   // start of the countdown to read-only mode; Never if it is not running
    private bool _isLeaderless;

    /// <summary>When to next close client connections because there is no leader.</summary>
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
            var shortest = _settings.LeaderlessTimeout;
            var longest = _settings.LeaderlessTimeoutMax;
            var wanted = 2 * _raft.ElectionTimeout;
            return new(Math.Clamp(wanted.Ticks, shortest.Ticks, longest.Ticks));
        }
    }

    /// <summary>
    /// Whether this member has been leaderless long enough to enter read-only mode. That happens no later than the connection timeout, so
    /// that clients that accept a read-only server are not disconnected first.
    /// </summary>
    private bool IsReadOnlyDue
    {
        get
        {
            if (_leaderlessSince == Instant.Never)
                return false;
            var waited = context.Now.Instant - _leaderlessSince;
            return waited >= ReadOnlyElectionTimeouts * _raft.ElectionTimeout || waited >= ConnectionTimeout;
        }
    }

    /// <summary>
    /// Enters or leaves read-only mode. It needs no timer, because a leaderless member runs a step, and so this method, at every election
    /// timeout.
    /// </summary>
    public void UpdateReadOnly(Effects effects)
    {
        if (!_settings.ReadOnlyMode)
            return;
        UpdateLeaderlessSince();
        var isReadOnly = IsReadOnlyDue;
        if (isReadOnly == lifecycle.IsReadOnly)
            return;
        context.Trace.Log(LogSeverity.Information, 0, isReadOnly
            ? $"There is no leader. Serving reads as of zxid {context.Machine.Zxid} to clients that accept a read-only server."
            : "Read-only mode has ended. Disconnecting read-only clients so that they reconnect.");
        lifecycle.SetReadOnly(isReadOnly, effects);
    }

    private void UpdateLeaderlessSince()
    {
        // Serve no reads during a takeover from ZooKeeper: the imported state may be incomplete, or differ between members.
        var hasAgreedState = lifecycle.IsInEnsemble && !lifecycle.IsTakingOver;
        var isVettedMember = lifecycle.Standing is Standing.Member && !access.IsUnvetted;
        var mayBeReadOnly = hasAgreedState && isVettedMember && lifecycle.State is ServerState.Looking;
        var hasFoundLeaderInTime = _raft.Leader != default && !lifecycle.IsReadOnly;
        if (!mayBeReadOnly || hasFoundLeaderInTime)
            _leaderlessSince = Instant.Never;
        else if (_leaderlessSince == Instant.Never)
            _leaderlessSince = context.Now.Instant;
    }

    /// <summary>Closes client connections when this member has had no leader for too long.</summary>
    public void CloseConnections(Effects effects)
    {
        // A server that is excluded from the cluster already rejects clients, whether or not there is a leader.
        if (lifecycle.State is not ServerState.Looking || lifecycle.IsExcluded)
        {
            _isLeaderless = false;
            RefusesClients = false;
            Deadline = Instant.Never;
            return;
        }
        var now = context.Now.Instant;
        if (!_isLeaderless)
        {
            _isLeaderless = true;
            _lostLeaderAt = now;
            Deadline = now + ConnectionTimeout;
        }
        else if (Deadline == Instant.Never && context.Front.Connections.Count > 0)
            Deadline = now + RefusalPause;
        if (now < Deadline)
            return;
        if (!RefusesClients)
            context.Trace.Log(LogSeverity.Warning, 0,
                $"No leader for {(now - _lostLeaderAt).TotalSeconds:0.#} s: closing all client connections until there is a leader.");
        RefusesClients = true;
        Deadline = Instant.Never;
        context.Front.CloseAll(effects, exceptLeaderless: true);
    }
}
