namespace Quorate.Kernel.Consensus;

/// <summary>A leader's view of the repair of a follower that may have lost entries which it had acknowledged.</summary>
internal sealed class RepairState
{
    private (LogIndex Index, ulong Round) _goal;

    /// <summary>The follower's <see cref="AppendResponse.RepairToken"/>; 0 if it needs no repair.</summary>
    public ulong Token { get; private set; }

    /// <summary>The last entry that the follower has acknowledged with this token. It may have acknowledged more before.</summary>
    public LogIndex Match { get; set; }

    public bool IsUnderWay => Token != 0;

    /// <summary>Begins a repair. It is complete when the follower has the log up to an index, and a round is confirmed.</summary>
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
