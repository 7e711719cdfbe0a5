namespace Quorate.Kernel.Clients;

/// <summary>
/// Decides when the client pings, when it switches servers, and when it must stop relying on its session. The last of these deadlines is
/// called the fence (docs/design.md#the-fence).
/// </summary>
/// <remarks>
/// All timers follow from the newest <em>confirmed</em> request: an answered attach, write, sync or ping, because these answers prove
/// contact with a leader. A read proves nothing, because any server answers it from its own memory. So a client that only reads still sends
/// pings (docs/design/client.md#pings). It leaves a server that answers reads but not pings, because that server has lost the leader.
/// <para>The client must reach its fence before any leader can expire its session (the design document has the proof, including clock
/// drift). So the fence counts from when the request was <em>sent</em>. Counting from the reply would allow two lock holders:</para>
/// <list type="number">
/// <item>A lock holder with a 10 s timeout pings at 0 s, and the leader restarts the session timer.</item>
/// <item>The pong is delayed until 3 s, and then the holder is partitioned. It sets its fence to 13 s.</item>
/// <item>At 10 s the session expires, and the next contender acquires the lock. Both act as the holder for 3 s.</item>
/// </list>
/// <para>Advancing the fence on reads fails in the same way, at a follower that is cut off from the leader. The simulator catches both
/// mistakes, as the planted bugs <c>FenceFromReceipt</c> and <c>ReadsMoveFence</c>.</para>
/// <para>Pongs of ZooKeeper servers prove nothing. With them, only the commit of a write proves that the leader still led. It does not
/// prove that the leader has recorded a touch by the same write: followers report touched sessions separately, every half tick, in order
/// with the requests that they forward. A request sent a quarter of the timeout earlier has been reported by then; that is at least half a
/// tick if the timeout is at least two ticks. So a confirmed write proves the touch of an earlier write only if the two were sent at least
/// a quarter of the timeout apart (see <c>WriteConfirmed</c>). An attach goes through the leader itself and is proved by any write.</para>
/// </remarks>
internal sealed class SessionTimers(int drift)
{
    private const int Million = 1_000_000;

    private TimeSpan _timeout;
    private Instant _confirmedSentAt;
    private Instant _pingSentAt = Instant.Never;   // when the outstanding ping was sent
    // With ZooKeeper servers: the send time of an attach or write that is not yet known to have restarted the leader's session timer. Once
    // a later write proves that it has, the fence counts from this time.
    private Instant _unprovedSentAt;
    private bool _isAttachUnproved, _isFenceUsed, _isFenceEnded;

    /// <summary>
    /// Whether the most recently connected server confirms pongs, as Quorate servers do. A confirmed pong proves that the leader has
    /// restarted the session's expiry timer.
    /// </summary>
    public bool ArePongsConfirmed { get; private set; }

    /// <summary>The fence: the instant from which the session may be over.</summary>
    public Instant FenceAt { get => _isFenceEnded ? Instant.Origin : field; private set; } = Instant.Origin;

    /// <summary>When to ping; never while a ping is outstanding.</summary>
    public Instant PingAt => _pingSentAt == Instant.Never ? _confirmedSentAt + _timeout / 3 : Instant.Never;

    /// <summary>When to send a write that advances the fence; never if pongs are confirmed or the fence is not used.</summary>
    public Instant FenceWriteAt { get; private set; } = Instant.Never;

    /// <summary>
    /// When to switch to another server: two thirds of the session timeout after the last reply that showed contact with a leader.
    /// </summary>
    public Instant DisconnectAt { get; private set; } = Instant.Never;

    private TimeSpan TouchReportInterval => _timeout / 4;

    /// <summary>
    /// Restarts the timers after a successful handshake. If the negotiated timeout is shorter than before, the fence may move back. This
    /// must happen now, because the server applies the shorter timeout as soon as it receives the client's next request
    /// (docs/design/sessions.md#shorter-timeouts).
    /// </summary>
    public void Attached(Instant sent, TimeSpan timeout, bool isNew, bool arePongsConfirmed, Instant now)
    {
        Invariant.Holds(sent <= now);
        ArePongsConfirmed = arePongsConfirmed;
        _timeout = timeout;
        _pingSentAt = Instant.Never;
        _confirmedSentAt = sent;
        // Creating a session is a replicated write, so it proves contact with a leader and advances the fence even with ZooKeeper servers.
        FenceAt = ArePongsConfirmed || isNew ? FenceAfter(sent) : Instant.Earlier(FenceAt, FenceAfter(sent));
        DisconnectAt = now + timeout * 2 / 3;
        _unprovedSentAt = sent;
        _isAttachUnproved = true;
        if (ArePongsConfirmed || !_isFenceUsed)
            FenceWriteAt = Instant.Never;
        else
            FenceWriteAt = isNew ? sent + TouchReportInterval : now;
    }

    /// <summary>
    /// Records that the caller relies on the fence. If the server does not confirm pongs, this starts the periodic no-op writes that
    /// advance the fence.
    /// </summary>
    public void UseFence(Instant now)
    {
        if (!_isFenceUsed && !ArePongsConfirmed)
            FenceWriteAt = now;
        _isFenceUsed = true;
    }

    /// <summary>
    /// Handles the reply to a write, sync or ping, which postpones the disconnect deadline. If the server confirms pongs, any such reply
    /// advances the fence. With a ZooKeeper server, only the reply to a write can.
    /// </summary>
    public void Confirmed(Instant sent, bool isWrite, Instant now)
    {
        Invariant.Holds(sent <= now);
        DisconnectAt = now + _timeout * 2 / 3;
        if (!ArePongsConfirmed && isWrite)
            WriteConfirmed(sent);
        if (sent <= _confirmedSentAt)
            return;
        _confirmedSentAt = sent;
        if (ArePongsConfirmed)
            FenceAt = FenceAfter(sent);
    }

    /// <summary>Records that a ping was sent.</summary>
    public void PingSent(Instant now) => _pingSentAt = now;

    /// <summary>Records that a write that advances the fence was sent.</summary>
    public void FenceWriteSent(Instant now) => FenceWriteAt = now + TouchReportInterval;

    /// <summary>Handles a pong. Returns false if no ping was outstanding.</summary>
    public bool TryPong(Instant now)
    {
        if (_pingSentAt == Instant.Never)
            return false;
        Confirmed(_pingSentAt, isWrite: false, now);
        _pingSentAt = Instant.Never;
        return true;
    }

    /// <summary>
    /// Moves the fence into the past, because the session is over or is being closed. This is permanent, so that late replies to earlier
    /// requests cannot advance the fence again.
    /// </summary>
    public void EndFence() => _isFenceEnded = true;

    private void WriteConfirmed(Instant sent)
    {
        if (!_isAttachUnproved && sent < _unprovedSentAt + TouchReportInterval)
            return;
        FenceAt = Instant.Later(FenceAt, FenceAfter(_unprovedSentAt));
        _unprovedSentAt = sent;
        _isAttachUnproved = false;
        FenceWriteAt = Instant.Later(FenceWriteAt, sent + TouchReportInterval);
    }

    private Instant FenceAfter(Instant sent) => sent + new TimeSpan((long)((Int128)_timeout.Ticks * (Million - drift) / (Million + drift)));
}
