namespace Quorate.Kernel.Consensus;

/// <summary>Majority arithmetic for a joint configuration: each decision needs a majority of both configurations.</summary>
/// <remarks>
/// A majority of the union of all voters is not enough. In a change from {1, 2, 3} to {3, 4, 5}, the voters {3, 4, 5} are a majority of the
/// five, yet {1, 2} could still elect another leader under the old configuration. Requiring a majority of each configuration makes every
/// joint quorum overlap every quorum of the old and of the new one (Raft thesis §4.3).
/// </remarks>
internal static class JointQuorum
{
    /// <summary>Returns the highest value that a majority of each configuration has reached.</summary>
    /// <param name="incoming">The value of each voter of the new configuration.</param>
    /// <param name="outgoing">The value of each voter of the old configuration; empty if only one is in force.</param>
    public static ulong ReachedByMajority(ReadOnlySpan<ulong> incoming, ReadOnlySpan<ulong> outgoing) =>
        Math.Min(Quorum.ReachedByMajority(incoming), Quorum.ReachedByMajority(outgoing));

    /// <summary>
    /// Returns the outcome of an election: won if the candidate has a majority in both configurations, and lost if it has lost in either.
    /// </summary>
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
