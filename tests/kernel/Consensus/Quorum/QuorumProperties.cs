using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests the quorum calculations against naive reference implementations that count members or enumerate all possible votes.
/// </summary>
public class QuorumProperties
{
    private static readonly Gen<ulong[]> Matches = Gen.ULong[0, 12].Array[0, Quorum.VotersMax];

    /// <summary>
    /// Joint consensus configurations over five servers. The incoming and outgoing voter sets are bit masks with one bit per server.
    /// </summary>
    private static readonly (int Incoming, int Outgoing)[] Pairs =
        [(0b00111, 0b11100), (0b00111, 0b01111), (0b11111, 0b00001), (0b00011, 0b11000)];

    [Theory]
    [InlineData("", "max")]
    [InlineData("12", "12")]
    [InlineData("12 7", "7")]
    [InlineData("12 7 7", "7")]
    [InlineData("0 5 9", "5")]
    [InlineData("1 2 3 4", "2")]
    [InlineData("3 1 4 1 5", "3")]
    public void The_commit_index_is_the_median_of_the_match_indexes(string matches, string committed) =>
        Assert.Equal(committed == "max" ? LogIndex.Max : new(ulong.Parse(committed)),
            Reached(matches.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(ulong.Parse).ToArray()));

    [Fact]
    public void The_commit_index_of_up_to_five_voters_matches_a_naive_count()
    {
        foreach (var matches in Enumerable.Range(0, 6).SelectMany(voters => Words(voters, 5)))
            Assert.Equal(Committed(matches), Reached(matches));
    }

    [Fact]
    public void The_commit_index_of_any_number_of_voters_matches_a_naive_count() =>
        Matches.Sample(matches => Assert.Equal(Committed(matches), Reached(matches)));

    [Fact]
    public void The_committed_index_never_decreases_while_voters_advance() =>
        Gen.Select(Matches, Gen.Int[0, Quorum.VotersMax - 1], Gen.ULong[0, 5]).Sample((matches, voter, step) =>
        {
            var before = Reached(matches);
            if (voter < matches.Length)
                matches[voter] += step;
            Assert.True(Reached(matches) >= before);
        });

    [Fact]
    public void The_election_outcome_of_up_to_seven_voters_matches_a_naive_count()
    {
        foreach (var word in Enumerable.Range(0, 8).SelectMany(voters => Words(voters, 3)))
        {
            var votes = word.Select(vote => (Vote)vote).ToArray();
            Assert.Equal(Outcome(votes, ids => IsWon(ids, Enumerable.Range(0, votes.Length))), Quorum.Outcome(votes));
        }
    }

    [Fact]
    public void Two_majorities_always_share_a_voter()
    {
        for (var voters = 1; voters <= Quorum.VotersMax; voters++)
        {
            Assert.True(2 * Quorum.Majority(voters) > voters);
            Assert.True(2 * (Quorum.Majority(voters) - 1) <= voters);
        }
    }

    [Fact]
    public void A_joint_quorum_with_no_outgoing_voters_behaves_like_a_simple_majority() =>
        Gen.Select(Matches, Gen.Int[0, 2].Array[0, Quorum.VotersMax]).Sample((matches, word) =>
        {
            var votes = word.Select(vote => (Vote)vote).ToArray();
            Assert.Equal(Reached(matches), new(JointQuorum.ReachedByMajority(matches, [])));
            Assert.Equal(Quorum.Outcome(votes), JointQuorum.Outcome(votes, []));
        });

    [Fact]
    public void An_index_committed_jointly_is_committed_in_each_configuration() =>
        Gen.Select(Gen.ULong[0, 9].Array[7], Gen.Int[1, 127], Gen.Int[1, 127]).Sample((matches, incoming, outgoing) =>
        {
            var (byNew, byOld) = (Of(matches, incoming), Of(matches, outgoing));
            var committed = new LogIndex(JointQuorum.ReachedByMajority(byNew, byOld));
            Assert.Equal(Committed(byNew) < Committed(byOld) ? Committed(byNew) : Committed(byOld), committed);
        });

    [Fact]
    public void The_election_outcome_of_a_joint_configuration_matches_a_naive_count()
    {
        const int servers = 5;
        foreach (var word in Words(servers, 3))
        {
            var votes = word.Select(vote => (Vote)vote).ToArray();
            foreach (var (incoming, outgoing) in Pairs)
            {
                bool WonByBoth(Vote[] all) => IsWon(all, Ids(incoming)) && IsWon(all, Ids(outgoing));
                Assert.Equal(Outcome(votes, WonByBoth), JointQuorum.Outcome(Of(votes, incoming), Of(votes, outgoing)));
            }
        }
    }

    [Fact]
    public void Quorum_calculations_allocate_no_memory()
    {
        ulong[] matches = [5, 3, 9, 1, 7];
        Vote[] votes = [Vote.Granted, Vote.Missing, Vote.Refused];
        JointQuorum.ReachedByMajority(matches, matches);
        JointQuorum.Outcome(votes, votes);
        Assert.Equal(0, Allocated.By(() =>
        {
            for (var i = 0; i < 1000; i++)
            {
                JointQuorum.ReachedByMajority(matches, matches);
                JointQuorum.Outcome(votes, votes);
            }
        }));
    }

    /// <summary>Returns the highest index that more than half of the voters have.</summary>
    private static LogIndex Committed(ulong[] matches)
    {
        if (matches.Length == 0)
            return LogIndex.Max;
        var committed = 0ul;
        while (2 * matches.Count(match => match > committed) > matches.Length)
            committed++;
        return new(committed);
    }

    /// <summary>Computes the election outcome by brute force, trying every way in which the missing votes could be cast.</summary>
    private static VoteOutcome Outcome(Vote[] votes, Func<Vote[], bool> isWon)
    {
        var missing = Enumerable.Range(0, votes.Length).Where(voter => votes[voter] == Vote.Missing).ToArray();
        var ends = Words(missing.Length, 2).Select(word =>
        {
            var all = votes.ToArray();
            for (var i = 0; i < missing.Length; i++)
                all[missing[i]] = word[i] == 0 ? Vote.Granted : Vote.Refused;
            return isWon(all);
        }).ToList();
        return ends.TrueForAll(won => won) ? VoteOutcome.Won : ends.Contains(true) ? VoteOutcome.Pending : VoteOutcome.Lost;
    }

    private static bool IsWon(Vote[] all, IEnumerable<int> voters)
    {
        var ids = voters.ToList();
        return ids.Count == 0 || 2 * ids.Count(id => all[id] == Vote.Granted) > ids.Count;
    }

    /// <summary>Returns all sequences of the given length whose elements are less than <paramref name="letters"/>.</summary>
    private static IEnumerable<ulong[]> Words(int length, ulong letters) =>
        length == 0 ? [[]] : Words(length - 1, letters).SelectMany(word => Letters(letters).Select(letter => (ulong[])[.. word, letter]));

    private static IEnumerable<ulong> Letters(ulong count) => Enumerable.Range(0, (int)count).Select(letter => (ulong)letter);

    private static IEnumerable<int> Ids(int set) => Enumerable.Range(0, 32).Where(id => (set >> id & 1) != 0);

    private static T[] Of<T>(T[] all, int set) => Ids(set).Where(id => id < all.Length).Select(id => all[id]).ToArray();

    private static LogIndex Reached(ulong[] matches) => new(Quorum.ReachedByMajority(matches));
}
