using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Notifies the components that must resend messages when the leader, or the link to it, changes.</summary>
internal sealed class LeaderTracker(
    ServerContext context, ServingRules servingRules, ReadIndex readIndex, ProposalParts proposals, NonMembers nonMembers)
{
    private readonly Raft _raft = context.Raft;
    private Instant _leaderlessSince = Instant.Never;

    /// <summary>
    /// The leader that is ready to accept proposals, or the default id if there is none. A new leader is ready once it has applied its
    /// term's no-op entry. A follower treats it as ready once the follower has applied that entry itself.
    /// </summary>
    private ServerId EstablishedLeader =>
        _raft.IsEstablishedLeader ? context.Settings.Id
        : servingRules.FollowsEstablishedLeader ? _raft.Leader
        : default;

    /// <summary>
    /// Detects a change of leader or term. Pending proposals are then forwarded again, since the old leader may have lost them, and session
    /// touch reports start over.
    /// </summary>
    public void Update()
    {
        var leader = EstablishedLeader;
        if (leader == default && _leaderlessSince == Instant.Never)
        {
            _leaderlessSince = context.Now.Instant;
            context.Front.Statistics.LeadersLost += _raft.IsAlone ? 0 : 1;
        }
        if (context.Leader.Is(leader, _raft.Term))
            return;
        if (leader != default)
            CountElection();
        context.Leader.Follow(leader, _raft.Term, context.Now.Instant);
        readIndex.Restart();
        proposals.Proposer.Restart();
        context.Front.TouchReports.GiveUp();
        if (_raft.IsEstablishedLeader)
            context.Front.TouchReports.DropUnreported();
        proposals.Forwarder.Restart();
        nonMembers.Recheck();
        if (leader != default)
            context.Front.Touches.LeaderChanged(context.Now);
    }

    private void CountElection()
    {
        var now = context.Now.Instant;
        if (!_raft.IsAlone)
            context.Front.Statistics.Elections.Add(_leaderlessSince == Instant.Never ? TimeSpan.Zero : now - _leaderlessSince);
        _leaderlessSince = Instant.Never;
    }

    /// <summary>
    /// Handles a peer link going up or down. If the peer is the leader, frames in flight may have been lost, so pending proposals are
    /// resent and the outstanding touch report is abandoned.
    /// </summary>
    public void LinkChanged(ServerId peer)
    {
        proposals.Forwarder.LinkChanged(peer);
        if (peer == _raft.Leader)
            context.Front.TouchReports.GiveUp();
    }
}
