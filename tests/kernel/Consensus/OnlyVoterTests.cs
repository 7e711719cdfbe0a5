using Quorate.Kernel;
using Quorate.Kernel.Consensus;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests that a membership entry that shrinks the cluster to one voter is never overwritten. This matters because the remaining voter
/// treats the entry as committed when it restarts.
/// </summary>
public class OnlyVoterTests
{
    /// <summary>Figure 8 of the Raft paper: the entry is on a majority, and a candidate without it has an entry of a later term.</summary>
    [Fact]
    public void A_candidate_with_a_later_term_cannot_overwrite_a_change_to_a_single_voter_membership()
    {
        var world = new RaftWorld(3);
        var (first, rival, last) = (world.Elect(1), world[2], world[3]);
        // Stall applying on the remaining voter. It does not start an election while the joint membership entry is unapplied.
        last.IsApplySlow = true;
        first.Propose(first.Raft.Membership.EnterJoint(new([RaftWorld.NewMember(3)], [])));
        for (var turns = 0; !last.Raft.IsAlone; turns++)
        {
            Assert.True(turns < 100);
            world.DeliverOnce();
            foreach (var member in world.All.Where(member => member.DiskWaiting > 0))
                member.FinishDisk();
        }
        world.Frames.Clear();
        var (term, entry) = (last.Raft.Term, last.Raft.Log.LastPosition);
        Assert.True(last.Raft.Committed < entry.Index);

        var body = new byte[VoteRequest.Bytes];
        new VoteRequest(term.Next.Next, entry.Index, term.Next, Forced: true).Write(body);
        last.Receive(rival.Id, RaftWorld.Frame(PeerKind.Vote, rival.Id, term.Next.Next, body));

        Assert.NotEqual(rival.Id, last.Raft.VotedFor);
        world.Stop(1);
        last.IsApplySlow = false;
        world.Run(4 * world.ElectionTimeout);
        Assert.Same(last, world.Leader);
        Assert.Contains(entry, world.CommittedEntries);
    }
}
