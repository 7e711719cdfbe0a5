using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>The leader that this member follows. Its changes decide whether the member serves, and what is sent again.</summary>
internal sealed class LeaderTracker(
    ServerContext context, ReadIndex readIndex, Proposer proposer, ProposalForwarder forwarder, NonMembers nonMembers)
{
    private readonly Raft _raft = context.Raft;
    private Instant _leaderlessSince = Instant.Never;

    /// <summary>
    /// Starts or stops serving as a follower. A follower serves while it knows a leader, has applied the first entry of the leader's
    /// term, and has caught up. So a rolling restart that waits for readiness stops no member while another is far behind.
    /// </summary>
    public void ServeAsFollower()
    {
        if (context.IsTakingOver)
            return;
        var serves = _raft.IsEstablishedLeader || (FollowsEstablishedLeader && _raft.IsMember && _raft.Applied >= _raft.CatchUpTarget);
        if (context.State is ServerState.Serving && !serves && !_raft.IsAlone)
            context.State = ServerState.Looking;
        else if (context.State is ServerState.Looking && serves)
        {
            context.State = ServerState.Serving;
            context.Trace.Log(LogSeverity.Information, 0,
                $"Serving: follows member {_raft.Leader} in term {_raft.Term} with {context.Machine.Tree.Count} znodes and "
                + $"{context.Machine.Sessions.Count} sessions.");
        }
    }

    /// <summary>Handles a new leader or a new term. Proposals that may be lost are forwarded again, and touch reports start anew.</summary>
    public void Review()
    {
        // A leader accepts no proposals before the first entry of its term is applied. A follower that has applied this entry knows that
        // the leader has, too.
        var leader = _raft.IsEstablishedLeader ? context.Settings.Id : FollowsEstablishedLeader ? _raft.Leader : default;
        if (leader == default && _leaderlessSince == Instant.Never)
        {
            _leaderlessSince = context.Now.Instant;
            context.Front.Statistics.LeadersLost += _raft.IsAlone ? 0 : 1;
        }
        if (context.Followed == (leader, _raft.Term))
            return;
        if (leader != default)
            CountElection();
        context.Followed = (leader, _raft.Term);
        readIndex.Restart();
        proposer.Restart();
        context.Front.TouchReports.GiveUp();
        forwarder.Restart();
        nonMembers.Recheck();
        if (leader != default)
            context.Front.Touches.LeaderChanged(context.Now);
    }

    private void CountElection()
    {
        var now = context.Now.Instant;
        if (!_raft.IsAlone)
            context.Front.Statistics.Elections.Add(_leaderlessSince == Instant.Never ? TimeSpan.Zero : now - _leaderlessSince);
        (_leaderlessSince, context.FollowedSince) = (Instant.Never, now);
    }

    /// <summary>Processes a link to another server that was established or lost. What was sent to the leader may be lost.</summary>
    public void LinkChanged(ServerId peer)
    {
        if (peer != _raft.Leader)
            return;
        forwarder.Resend();
        context.Front.TouchReports.GiveUp();
    }

    /// <summary>Whether this member follows an established leader, and has applied all that was acknowledged before the election.</summary>
    private bool FollowsEstablishedLeader =>
        _raft.Role == Role.Follower && _raft.Leader != default && context.Machine.AppliedTerm == _raft.Term && !context.IsTakingOver;
}
