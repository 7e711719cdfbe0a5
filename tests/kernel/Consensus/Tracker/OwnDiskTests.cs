namespace Quorate.Tests.Consensus;

/// <summary>Tests that a member recognizes itself by both its server id and its disk id.</summary>
public class OwnDiskTests
{
    [Fact]
    public void A_member_does_not_count_its_own_log_for_another_disk_with_its_server_id()
    {
        var leader = new RaftWorld(3).Elect(1).Raft;
        var self = RaftWorld.NewMember(1);
        Assert.True(leader.HasFlushed(self, leader.Committed));
        Assert.False(leader.HasFlushed(self with { DiskId = 77 }, leader.Committed));
    }
}
