using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Notifies the components that must resend messages when the leader, or the link to it, changes.</summary>
internal sealed class LeaderTracker(
    ServerContext context, ServingRules servingRules, ReadIndex readIndex, ProposalParts proposals, NonMembers nonMembers)
{
    private readonly Raft _raft = context.Raft;
    private Instant _leaderlessSince = Instant.Never;

    /// <summary>
    /// The leader that accepts proposals; the default if there is none. A leader accepts none before it has applied its no-op entry. A
    /// follower that has applied this entry knows that the leader has, too.
    /// </summary>
    private ServerId EstablishedLeader =>
        _raft.IsEstablishedLeader ? context.Settings.Id
        : servingRules.FollowsEstablishedLeader ? _raft.Leader
        : default;

    /// <summary>Handles a new leader or a new term. Proposals that may be lost are forwarded again, and touch reports start anew.</summary>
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

    /// <summary>Processes a link to another server that was established or lost. What was sent to the leader may be lost.</summary>
    public void LinkChanged(ServerId peer)
    {
        if (peer != _raft.Leader)
            return;
        proposals.Forwarder.Resend();
        context.Front.TouchReports.GiveUp();
    }
}
