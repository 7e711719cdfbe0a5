using Quorate.Kernel.Consensus;

namespace Quorate.Tests.Consensus;

/// <summary>Tests when a follower rejects a pre-vote because it has a live leader.</summary>
public class PreVoteTests
{
    private readonly RaftWorld _world = new(3);

    [Fact]
    public void A_follower_that_hears_its_leader_grants_a_pre_vote_only_to_that_leader()
    {
        var leader = _world.Elect(1);
        Assert.False(Grants(_world[3], candidate: _world[2]));
        Assert.True(Grants(_world[3], candidate: leader));
    }

    [Fact]
    public void A_restarted_follower_rejects_pre_votes_after_an_append_even_before_the_first_heartbeat()
    {
        var leader = _world.Elect(1);
        var follower = _world.Start(3);
        Assert.True(leader.Propose("entry"));
        _world.DeliverOnce();
        Assert.False(Grants(follower, candidate: _world[2]));
    }

    private bool Grants(RaftMember voter, RaftMember candidate)
    {
        var last = candidate.Raft.Log.LastPosition;
        var body = new byte[VoteRequest.Bytes];
        new VoteRequest(candidate.Raft.Term.Next, last.Index, last.Term, Forced: false).Write(body);
        _world.Frames.Clear();
        voter.Receive(candidate.Id, RaftWorld.Frame(PeerKind.PreVote, candidate.Id, candidate.Raft.Term, body));
        Assert.True(PeerCodec.TryRead(Assert.Single(_world.Frames).Frame, out var response));
        return VoteResponse.Read(response.Body).Granted;
    }
}
