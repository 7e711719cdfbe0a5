using Quorate.Kernel.Frontend;

namespace Quorate.Kernel.Members;

/// <summary>
/// Disconnects clients when the leader does not answer this member's touch reports (docs/design/sessions.md#unanswered-touch-reports). A
/// ZooKeeper client treats any reply as a sign of life, so it would otherwise keep reading here while its session expires.
/// </summary>
/// <remarks>
/// The timer keeps running across link, leader and term changes, because under a one-way partition a member can receive from a leader that
/// never receives its reports.
/// </remarks>
internal sealed class UnansweredReports(ServerContext context, Lifecycle lifecycle)
{
    private readonly Settings _settings = context.Settings;
    // How far incoming frames are known to have been read. After a process pause, the leader's response may still be unread in the socket,
    // so the pause does not count as waiting time yet.
    private ReadHorizon _horizon = new(Instant.Origin);
    private Instant _waitsSince = Instant.Never;
    private Instant _countedThrough;
    private TimeSpan _grace, _waitedWithLeader;
    private Instant _checkAt = Instant.Origin;

    /// <summary>
    /// Whether this member is waiting for the leader to answer a touch report. If so, it keeps sending reports even when it has no clients,
    /// to find out when the leader is reachable again.
    /// </summary>
    public bool IsWaiting => _waitsSince != Instant.Never;

    /// <summary>
    /// Whether new clients are rejected because the leader has left touch reports unanswered for too long. False while there is no leader,
    /// so that clients can wait out an election.
    /// </summary>
    public bool RejectsNewClients { get; private set; }

    /// <summary>Resets the timer for unanswered touch reports, because the leader has responded or no response is needed.</summary>
    public void EndWait()
    {
        _waitsSince = Instant.Never;
        _waitedWithLeader = TimeSpan.Zero;
        RejectsNewClients = false;
    }

    /// <summary>
    /// Records a process pause. <paramref name="ranAt"/> is the last time that the process is known to have been running.
    /// </summary>
    public void RecordHostPause(TimeSpan lateness, Instant ranAt) =>
        _horizon.Late(lateness, Expiry.DrainTimeAfter(lateness), ranAt, context.Now.Instant);

    /// <summary>
    /// Disconnects clients whose sessions have gone unconfirmed for too long, so that they try another member. It needs no timer, because a
    /// member runs a step at least once per heartbeat interval.
    /// </summary>
    public void Advance(Effects effects)
    {
        var needsReports = !context.Raft.IsEstablishedLeader && !context.Raft.IsAlone;
        if (!needsReports || !lifecycle.AcceptsRequests || !lifecycle.ProcessesRequests)
        {
            EndWait();
            return;
        }
        var now = context.Now.Instant;
        if (!IsWaiting)
        {
            if (context.Front.TouchReports is { HasHeard: true } or { Outstanding: > 0 })
                BeginWait(now);
            return;
        }
        CountWait(through: Instant.Later(_countedThrough, _horizon.Advance(now)));
        var isOverdue = _countedThrough - _waitsSince >= _grace;
        if (!isOverdue || now < _checkAt)
            return;
        _checkAt = now + _settings.HeartbeatInterval;
        Disconnect(effects);
    }

    private void BeginWait(Instant now)
    {
        _waitsSince = now;
        _countedThrough = now;
        // Allow for a normal election: up to two election timeouts and a few flushes. Compute the grace period once, now, because the
        // adaptive election timeout grows during an outage.
        _grace = 2 * context.Raft.ElectionTimeout + _settings.ElectionTimeout;
        if (_grace > _settings.LeaderlessTimeoutMax)
            _grace = _settings.LeaderlessTimeoutMax;
    }

    private void CountWait(Instant through)
    {
        if (lifecycle.IsServing)
            _waitedWithLeader += through - _countedThrough;
        _countedThrough = through;
        var rejects = lifecycle.IsServing && _waitedWithLeader >= _grace;
        if (rejects && !RejectsNewClients)
            context.Trace.Log(LogSeverity.Warning, 0,
                $"No leader has confirmed this member's sessions for {(through - _waitsSince).TotalSeconds:0.#} s: rejecting new clients, "
                + $"and disconnecting the others before their sessions expire. Check the network path to member {context.Raft.Leader}.");
        RejectsNewClients = rejects;
    }

    private void Disconnect(Effects effects)
    {
        var connections = context.Front.Connections;
        for (var slot = 0; slot < connections.Slots; slot++)
        {
            connections.Work.Visit();
            if (connections[slot] is { } connection && MustMove(connection))
                connections.Refuse(connection, "no leader has confirmed its session, so it must move to another member", effects);
        }
    }

    private bool MustMove(Connection connection) => connection.State switch
    {
        ConnectionState.Connecting => RejectsNewClients,
        // A client that uses confirmed pongs notices by itself that they have stopped, and reconnects elsewhere.
        _ when connection.AsksForConfirmedPongs => false,
        ConnectionState.Established => context.Now.Instant - connection.Touch.ConfirmedAt >= connection.Timeout * 2 / 3,
        _ => false,
    };
}
