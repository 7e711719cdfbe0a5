using Quorate.Kernel.Frontend;

namespace Quorate.Kernel.Members;

/// <summary>
/// Disconnects clients when the leader does not answer this member's touch reports (docs/design/sessions.md#unanswered-touch-reports). A
/// ZooKeeper client treats any reply as a sign of life, so it would otherwise keep reading here while its session expires.
/// </summary>
/// <remarks>A new link, leader or term does not end the wait, because a member may hear a leader that never hears it.</remarks>
internal sealed class UnansweredReports(ServerContext context, Lifecycle lifecycle)
{
    private readonly Settings _settings = context.Settings;
    private ReadHorizon _horizon = new(Instant.Origin);   // after a pause of this host, the response may wait in its socket
    private Instant _waitsSince = Instant.Never;
    private Instant _countedThrough;
    private TimeSpan _grace, _waitedWithLeader;
    private Instant _checkAt = Instant.Origin;

    /// <summary>Whether the member waits for a response. It must then send reports even without clients, to get one.</summary>
    public bool IsWaiting => _waitsSince != Instant.Never;

    /// <summary>Whether the member has followed a leader for too long without a response. Without a leader, new clients may wait.</summary>
    public bool RejectsNewClients { get; private set; }

    /// <summary>Ends the wait, because the leader has responded or no response is needed.</summary>
    public void EndWait()
    {
        _waitsSince = Instant.Never;
        _waitedWithLeader = TimeSpan.Zero;
        RejectsNewClients = false;
    }

    /// <summary>Records a pause of the host, which is known to have run at <paramref name="ranAt"/>.</summary>
    public void RecordHostPause(TimeSpan lateness, Instant ranAt) =>
        _horizon.Late(lateness, Expiry.DrainTimeAfter(lateness), ranAt, context.Now.Instant);

    /// <summary>Disconnects the clients that must move. A member runs in each heartbeat interval, so this needs no deadline.</summary>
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
        // A normal election takes up to two timeouts and a few flushes. Fix the grace period now, since the outage raises the timeout.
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
        _ when connection.AsksForConfirmedPongs => false,   // such a client knows what is confirmed, and applies the same rule itself
        ConnectionState.Established => context.Now.Instant - connection.Touch.ConfirmedAt >= connection.Timeout * 2 / 3,
        _ => false,
    };
}
