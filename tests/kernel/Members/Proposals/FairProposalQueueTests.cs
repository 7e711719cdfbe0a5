using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.Members;

namespace Quorate.Tests.Members;

/// <summary>Tests the leader's queue of forwarded proposals that wait for log space, which serves the members round-robin.</summary>
public sealed class FairProposalQueueTests
{
    private static readonly ServerId Leader = new(1), Follower = new(2), Other = new(3);

    private readonly FairProposalQueue _turns = new(Leader, bytesMax: 8);

    [Fact]
    public void A_resent_proposal_is_queued_only_if_it_is_not_already_in_the_queue()
    {
        Assert.True(Keep(Follower, 2));
        Assert.True(Keep(Follower, 2));
        Assert.True(Keep(Follower, 1));
        Assert.Equal([2, 1], Taken());
        Assert.True(Keep(Follower, 2));
        Assert.Equal([2], Taken());
    }

    [Fact]
    public void Proposals_are_dequeued_round_robin_among_the_followers_and_the_leaders_own_clients()
    {
        for (byte ticket = 1; ticket <= 3; ticket++)
            Assert.True(Keep(Follower, ticket));
        _turns.EnqueueSelf();
        Assert.True(Keep(Other, 7));
        Assert.Equal([1, 0, 7, 2, 3], Taken());
    }

    [Fact]
    public void A_member_that_exceeds_its_queue_limit_is_rejected_without_affecting_other_members()
    {
        for (byte ticket = 1; ticket <= 8; ticket++)
            Assert.True(Keep(Follower, ticket));
        Assert.False(Keep(Follower, 9));
        Assert.True(Keep(Other, 9));
    }

    private bool Keep(ServerId from, byte ticket) => _turns.TryEnqueue(from, ticket, [ticket]);

    /// <summary>
    /// Drains the queue and returns the proposals' ticket numbers in order. A 0 marks a turn for the leader's own clients.
    /// </summary>
    private List<int> Taken()
    {
        var tickets = new List<int>();
        while (_turns.TryTake(out var command))
            tickets.Add(command.IsEmpty ? 0 : command[0]);
        return tickets;
    }
}
