namespace Quorate.Kernel.Consensus;

/// <summary>A leader's view of the repair of a follower that may have lost entries which it had acknowledged.</summary>
internal sealed class RepairState
{
    private (LogIndex Index, ulong Round) _goal;

    /// <summary>The follower's <see cref="AppendResponse.RepairToken"/>; 0 if it needs no repair.</summary>
    public ulong Token { get; private set; }

    /// <summary>
    /// The last entry that the follower has acknowledged since this repair began. Earlier acknowledgements do not count, because it may
    /// have lost those entries.
    /// </summary>
    public LogIndex Match { get; set; }

    public bool IsUnderWay => Token != 0;

    /// <summary>
    /// Starts tracking a repair. It is complete once the follower has acknowledged the log up to <paramref name="index"/>, and a quorum has
    /// confirmed this leader in <paramref name="round"/>.
    /// </summary>
    public void Begin(ulong token, LogIndex index, ulong round)
    {
        Token = token;
        Match = LogIndex.Zero;
        _goal = (index, round);
    }

    public void End() => Begin(token: 0, LogIndex.Zero, round: 0);

    /// <summary>Returns whether the repair is complete, given the newest round to which a quorum has responded.</summary>
    public bool IsComplete(ulong quorumRound) => quorumRound >= _goal.Round && Match >= _goal.Index;
}
