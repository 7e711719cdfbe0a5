namespace Quorate.Kernel.Members;

/// <summary>
/// A reconfig request that the leader has not yet accepted or rejected. The leader first waits for joining servers to connect and catch up,
/// as long as they make progress. It then runs a confirmation round to check that enough voters are alive.
/// </summary>
internal sealed class PendingReconfig(Settings settings)
{
    /// <summary>The number of election timeouts without progress after which the leader no longer waits for a joining server.</summary>
    private const int JoinElectionTimeouts = 4;

    private ulong _joinersProgress;   // the sum of the joining servers' match indexes at the last check
    private Instant _waitsUntil = Instant.Never, _roundUntil;

    /// <summary>The encoded reconfig command; null if no reconfig is pending.</summary>
    public byte[]? Command { get; private set; }

    /// <summary>
    /// Whether other proposals are paused so that the log can drain. The leader can decide a reconfig only after all earlier entries are
    /// applied.
    /// </summary>
    public bool StopsProposals { get; private set; }

    /// <summary>Whether the leader has yet to check the servers named in the request.</summary>
    public bool IsNew { get; private set; }

    /// <summary>The confirmation round that the voters must respond to before the change begins; 0 until it is requested.</summary>
    public ulong Round { get; private set; }

    /// <summary>
    /// Returns when the wait for joining servers or for the confirmation round times out; <c>Never</c> if no reconfig is pending or that
    /// time has passed.
    /// </summary>
    public Instant Deadline(Instant now)
    {
        var end = Round == 0 ? _waitsUntil : _roundUntil;
        return Command is not null && end > now ? end : Instant.Never;
    }

    /// <summary>Stores a new reconfig command, and starts the timeout for its joining servers.</summary>
    public void Begin(ReadOnlySpan<byte> command, Instant now)
    {
        Command = command.ToArray();
        IsNew = true;
        Round = 0;
        _joinersProgress = 0;
        _waitsUntil = now + JoinTimeout;
    }

    /// <summary>Records that the leader has checked the servers named in the request.</summary>
    public void MarkSeen() => IsNew = false;

    public void StopProposals() => StopsProposals = true;

    public void ResumeProposals() => StopsProposals = false;

    /// <summary>Begins to wait for the responses to a confirmation round.</summary>
    public void AwaitRound(ulong round, Instant until)
    {
        Round = round;
        _roundUntil = until;
    }

    /// <summary>
    /// Discards the confirmation round when the reconfig must wait for something else. After that wait, the responses would no longer prove
    /// that the voters are alive.
    /// </summary>
    public void ForgetRound() => Round = 0;

    /// <summary>Returns whether the confirmation round has timed out.</summary>
    public bool IsRoundOverdue(Instant now) => Round != 0 && now >= _roundUntil;

    public void End() => Command = null;

    /// <summary>Extends the timeout for joining servers if they have replicated more entries since the last call.</summary>
    /// <param name="progress">The sum of the match indexes of the joining servers that are still catching up.</param>
    /// <param name="now">The time.</param>
    public void RecordProgress(ulong progress, Instant now)
    {
        if (progress > _joinersProgress)
            _waitsUntil = now + JoinTimeout;
        _joinersProgress = progress;
    }

    /// <summary>Returns whether the wait for joining servers to catch up has timed out.</summary>
    public bool IsJoinOverdue(Instant now) => now >= _waitsUntil;

    private TimeSpan JoinTimeout => JoinElectionTimeouts * settings.ElectionTimeout;
}
