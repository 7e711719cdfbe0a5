namespace Quorate.Kernel.Consensus;

/// <summary>Majority arithmetic for a joint configuration: each decision needs a majority of both configurations.</summary>
/// <remarks>
/// A majority of all voters together is not enough. From {1, 2, 3} to {3, 4, 5}: 1, 2 and 3 can still elect a leader by the old
/// configuration alone, and 3, 4 and 5 by the new one. Either group is a majority of the five. With a majority of each, every decision
/// shares a voter with every decision of either configuration alone, before and after. Raft thesis §4.3.
/// </remarks>
internal static class JointQuorum
{
    /// <summary>Returns the highest value that a majority of each configuration has reached.</summary>
    /// <param name="incoming">The value of each voter of the new configuration.</param>
    /// <param name="outgoing">The value of each voter of the old configuration; empty if only one is in force.</param>
    public static ulong ReachedByMajority(ReadOnlySpan<ulong> incoming, ReadOnlySpan<ulong> outgoing) =>
        Math.Min(Quorum.ReachedByMajority(incoming), Quorum.ReachedByMajority(outgoing));

    /// <summary>Returns the state of an election. Both configurations must win it; it is lost if one loses.</summary>
    /// <param name="incoming">The vote of each voter of the new configuration.</param>
    /// <param name="outgoing">The vote of each voter of the old configuration; empty if only one is in force.</param>
    public static VoteOutcome Outcome(ReadOnlySpan<Vote> incoming, ReadOnlySpan<Vote> outgoing)
    {
        var (byNew, byOld) = (Quorum.Outcome(incoming), Quorum.Outcome(outgoing));
        if (byNew == byOld)
            return byNew;
        return byNew == VoteOutcome.Lost || byOld == VoteOutcome.Lost ? VoteOutcome.Lost : VoteOutcome.Pending;
    }
}
