using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests whether the leader or a follower must halt when their state digests differ after the same log entry
/// (kernel/docs/design/consensus.md#contradicting-members).
/// </summary>
public class DivergenceTests
{
    private static readonly ServerId Leader = new(1);

    private readonly Divergence _divergence = new();

    [Fact]
    public void A_digest_mismatch_between_only_two_members_halts_neither()
    {
        Compare(2, 64, isSame: false);
        Assert.Equal(DivergedSide.Unknown, Judge(2, voters: 3));
        Assert.Equal(DivergedSide.Unknown, Judge(2, voters: 2));
    }

    [Fact]
    public void A_follower_whose_digest_differs_from_the_majority_is_judged_diverged()
    {
        Compare(3, 64, isSame: true);
        Compare(2, 128, isSame: false);
        // There is no majority yet, because member 3 has confirmed the leader's digest only up to entry 64.
        Assert.Equal(DivergedSide.Unknown, Judge(2, voters: 3));
        Compare(3, 128, isSame: true);
        Assert.Equal(DivergedSide.Member, Judge(2, voters: 3));
        Compare(2, 192, isSame: false);
        // The verdict stands, because it rests on the first mismatch, at entry 128.
        Assert.Equal(DivergedSide.Member, Judge(2, voters: 3));
    }

    [Fact]
    public void A_leader_whose_digest_differs_from_the_majority_is_judged_diverged()
    {
        Compare(2, 64, isSame: false);
        Compare(4, 64, isSame: true);
        Compare(3, 128, isSame: false);
        // There is no majority yet, because member 2's digest at entry 128 might differ from both the leader's and member 3's.
        Assert.Equal(DivergedSide.Unknown, Judge(3, voters: 3));
        Compare(2, 128, isSame: false);
        Compare(2, 192, isSame: false);
        Assert.Equal(DivergedSide.Leader, Judge(3, voters: 3));
        Assert.Equal(DivergedSide.Unknown, Judge(3, voters: 5));
        Compare(5, 128, isSame: false);
        Assert.Equal(DivergedSide.Leader, Judge(5, voters: 5));
    }

    [Fact]
    public void Followers_that_differ_from_each_other_do_not_outvote_the_leader()
    {
        foreach (var member in (byte[])[2, 3, 3])
            _divergence.Compared(new(member), new(1), new(64), leaders: new(1), members: new(member));
        Assert.Equal(DivergedSide.Unknown, Judge(2, voters: 3));
        Assert.Equal(DivergedSide.Unknown, Judge(3, voters: 3));
    }

    [Fact]
    public void Observers_are_checked_for_divergence_but_do_not_count_toward_the_majority()
    {
        Compare(4, 64, isSame: false);
        Compare(5, 64, isSame: true);
        Assert.Equal(DivergedSide.Unknown, Judge(4, voters: 3));
        Compare(2, 64, isSame: true);
        Assert.Equal(DivergedSide.Member, Judge(4, voters: 3));
    }

    [Fact]
    public void A_digest_match_from_an_earlier_term_does_not_count_toward_the_majority()
    {
        Compare(3, 64, isSame: true);
        Compare(2, 64, isSame: false, term: 2);
        Assert.Equal(DivergedSide.Unknown, Judge(2, voters: 3));
    }

    [Fact]
    public void A_new_term_discards_earlier_digest_mismatches()
    {
        Compare(2, 64, isSame: false);
        Compare(3, 64, isSame: false, term: 2);
        Assert.Equal(DivergedSide.Unknown, Judge(3, voters: 3));
    }

    [Fact]
    public void A_member_offers_no_digest_for_comparison_at_an_entry_that_it_has_not_applied()
    {
        IReplica replica = SoloWorld.Serving().Server;
        Assert.Null(replica.StateAt(new(1 << 20)));
    }

    private void Compare(int member, ulong index, bool isSame, uint term = 1) =>
        _divergence.Compared(new((byte)member), new(term), new(index), leaders: new(index), members: new(isSame ? index : index + 1));

    private DivergedSide Judge(int member, int voters) =>
        _divergence.FindDiverged(new((byte)member), Leader, new(RaftWorld.Members(1, voters), RaftWorld.Members(voters + 1, 2)));
}
