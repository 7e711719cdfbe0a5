namespace Quorate.Kernel.Members;

/// <summary>
/// The reconfig that the leader has yet to decide. It waits while servers that are to join connect and catch up, as long as they progress.
/// Then it waits for the responses to a confirmation round.
/// </summary>
internal sealed class PendingReconfig(Settings settings)
{
    /// <summary>The number of election timeouts without progress after which the leader no longer waits for a joining server.</summary>
    private const int JoinElectionTimeouts = 4;

    private ulong _joinersProgress;   // the sum of the joining servers' log ends when last checked
    private Instant _waitsUntil = Instant.Never, _roundUntil;

    /// <summary>The command; null if there is none.</summary>
    public byte[]? Command { get; private set; }

    /// <summary>Whether nothing else is appended until the log is applied, because the decision must follow all earlier entries.</summary>
    public bool StopsProposals { get; private set; }

    /// <summary>Whether the leader has yet to check the servers named in the request.</summary>
    public bool IsNew { get; private set; }

    /// <summary>The confirmation round that the voters must respond to before the change begins; 0 until it is requested.</summary>
    public ulong Round { get; private set; }

    /// <summary>Returns when the present wait ends; never if that has passed.</summary>
    public Instant Deadline(Instant now)
    {
        var end = Round == 0 ? _waitsUntil : _roundUntil;
        return Command is not null && end > now ? end : Instant.Never;
    }

    /// <summary>Begins to wait for a decision.</summary>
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

    /// <summary>Discards the round when the reconfig must wait for something else, because its responses would be stale by then.</summary>
    public void ForgetRound() => Round = 0;

    /// <summary>Returns whether the time for the responses to the round is over.</summary>
    public bool IsRoundOverdue(Instant now) => Round != 0 && now >= _roundUntil;

    public void End() => Command = null;

    /// <summary>Prolongs the wait for joining servers if their logs have grown.</summary>
    /// <param name="progress">The sum of the log ends of the servers that are behind.</param>
    /// <param name="now">The time.</param>
    public void RecordProgress(ulong progress, Instant now)
    {
        if (progress > _joinersProgress)
            _waitsUntil = now + JoinTimeout;
        _joinersProgress = progress;
    }

    /// <summary>Returns whether the time for the joining servers is over.</summary>
    public bool IsJoinOverdue(Instant now) => now >= _waitsUntil;

    private TimeSpan JoinTimeout => JoinElectionTimeouts * settings.ElectionTimeout;
}
