namespace Quorate.Kernel.Members;

/// <summary>
/// The reconfig that the leader has yet to decide. It waits while servers that are to join connect and catch up, as long as they progress.
/// Then it waits for the answers to a confirmation round.
/// </summary>
internal sealed class PendingReconfig(Settings settings)
{
    /// <summary>The number of election timeouts without progress after which the leader no longer waits for a joining server.</summary>
    private const int JoinElectionTimeouts = 4;

    private ulong _joinersHold;   // the sum of the joining servers' log ends when last checked
    private Instant _waitsUntil = Instant.Never, _roundUntil;

    /// <summary>The command; null if there is none.</summary>
    public byte[]? Command { get; private set; }

    /// <summary>Whether nothing else is appended until the log is applied, because the decision must follow all earlier entries.</summary>
    public bool StopsProposals { get; set; }

    /// <summary>Whether the leader has not looked at the servers of the request yet.</summary>
    public bool IsNew { get; set; }

    /// <summary>The confirmation round that the voters must answer before the change begins; 0 until the leader has requested it.</summary>
    public ulong Round { get; private set; }

    /// <summary>Returns when the present wait ends; never if that has passed.</summary>
    public Instant Deadline(Instant now) =>
        Command is not null && (Round == 0 ? _waitsUntil : _roundUntil) is var until && until > now ? until : Instant.Never;

    /// <summary>Begins to wait for a decision.</summary>
    public void Begin(ReadOnlySpan<byte> command, Instant now) =>
        (Command, IsNew, Round, _joinersHold, _waitsUntil) = (command.ToArray(), true, 0, 0, now + JoinTimeout);

    /// <summary>Begins to wait for the answers to a confirmation round.</summary>
    public void AwaitRound(ulong round, Instant until) => (Round, _roundUntil) = (round, until);

    /// <summary>Discards the round, because its answers would be old at the end of another wait.</summary>
    public void ForgetRound() => Round = 0;

    /// <summary>Returns whether the time for the answers to the round is over.</summary>
    public bool IsRoundOverdue(Instant now) => Round != 0 && now >= _roundUntil;

    public void End() => Command = null;

    /// <summary>Returns whether the leader continues to wait for joining servers.</summary>
    /// <param name="joinersHold">The sum of the log ends of the servers that are behind. If it has grown, the wait is prolonged.</param>
    /// <param name="now">The time.</param>
    public bool MayWait(ulong joinersHold, Instant now)
    {
        if (joinersHold > _joinersHold)
            _waitsUntil = now + JoinTimeout;
        _joinersHold = joinersHold;
        return now < _waitsUntil;
    }

    private TimeSpan JoinTimeout => JoinElectionTimeouts * settings.ElectionTimeout;
}
