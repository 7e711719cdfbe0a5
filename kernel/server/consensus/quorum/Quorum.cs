namespace Quorate.Kernel.Consensus;

/// <summary>The vote of one voter in an election.</summary>
internal enum Vote : byte
{
    /// <summary>No response yet.</summary>
    Missing,
    /// <summary>The vote was granted.</summary>
    Granted,
    /// <summary>The vote was refused.</summary>
    Refused,
}

/// <summary>The state of an election.</summary>
internal enum VoteOutcome : byte
{
    /// <summary>The outcome depends on votes that have not arrived yet.</summary>
    Pending,
    /// <summary>A majority has granted its vote.</summary>
    Won,
    /// <summary>A majority cannot be reached any more.</summary>
    Lost,
}

/// <summary>Stateless majority calculations for the voters of one configuration.</summary>
/// <remarks>
/// An index is committed once a majority holds it, so the commit index is the median of the voters' match indexes (Raft thesis §3.6). By
/// convention, an empty configuration commits everything and elects any candidate, so a joint quorum without outgoing voters needs no
/// special case.
/// </remarks>
internal static class Quorum
{
    /// <summary>The largest number of voters in a configuration.</summary>
    public const int VotersMax = 32;

    /// <summary>Returns the smallest number of voters such that any two groups of that size share a voter.</summary>
    public static int Majority(int voters) => voters / 2 + 1;

    /// <summary>Returns the highest value that a majority has reached, such as a match index, a confirmed round or a time.</summary>
    /// <param name="values">The value of each voter, in any order.</param>
    public static ulong ReachedByMajority(ReadOnlySpan<ulong> values)
    {
        Invariant.Holds(values.Length <= VotersMax);
        if (values.IsEmpty)
            return ulong.MaxValue;

        Span<ulong> ascending = stackalloc ulong[values.Length];
        for (var count = 0; count < values.Length; count++)
        {
            // Use insertion sort, which is faster than a general-purpose sort for so few values.
            var place = count;
            for (; place > 0 && ascending[place - 1] > values[count]; place--)
                ascending[place] = ascending[place - 1];
            ascending[place] = values[count];
        }
        return ascending[^Majority(values.Length)];
    }

    /// <summary>Returns the state of an election.</summary>
    /// <param name="votes">The vote of each voter, in any order.</param>
    public static VoteOutcome Outcome(ReadOnlySpan<Vote> votes)
    {
        Invariant.Holds(votes.Length <= VotersMax);
        if (votes.IsEmpty)
            return VoteOutcome.Won;

        var majority = Majority(votes.Length);
        if (votes.Count(Vote.Granted) >= majority)
            return VoteOutcome.Won;
        return votes.Length - votes.Count(Vote.Refused) >= majority ? VoteOutcome.Pending : VoteOutcome.Lost;
    }
}
