using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that the cluster detects and rejects a member whose disk was rolled back to an older copy, because that member has lost writes
/// that it acknowledged.
/// </summary>
public class OutdatedDiskTests
{
    private static void Write(MemoryTrio trio, MemoryMember through, string prefix)
    {
        var client = trio.Connect(through);
        for (var i = 0; i < 20; i++)
            Assert.Equal(0, client.Await(client.BeginCreate($"/{prefix}-{i}")).Error);
        trio.Advance(TimeSpan.FromMilliseconds(200));   // let a heartbeat tell the followers that the writes are committed
    }

    private static void IsRefused(MemoryTrio trio, MemoryMember member)
    {
        trio.Until(() => member.State is ServerState.Failed);
        Assert.Contains("older copy", member.Failure, StringComparison.Ordinal);
        Assert.Contains("quorate members replace", member.Failure, StringComparison.Ordinal);
        member.Restart();
        trio.Until(() => member.State is ServerState.Failed);
    }

    [Fact]
    public void A_follower_with_a_rolled_back_disk_shuts_down_and_does_so_again_after_a_restart()
    {
        using var trio = new MemoryTrio();
        var outdated = trio.Follower;
        var copy = outdated.CopyDisk();
        Write(trio, trio.Leader, "a");
        outdated.RestartOn(copy);
        IsRefused(trio, outdated);
        Write(trio, trio.Leader, "b");
    }

    [Fact]
    public void A_forged_claim_that_its_disk_is_outdated_does_not_stop_a_restarted_member()
    {
        using var trio = new MemoryTrio();
        var (leader, behind, forger) = (trio.Leader, trio.Follower, trio.OtherFollower);
        behind.Kill();
        Write(trio, leader, "a");
        leader.Pause();
        forger.Pause();
        behind.Restart();
        trio.Advance(TimeSpan.FromMilliseconds(100));
        var newest = leader.Server.Machine;
        Assert.True(behind.Server.Machine.AppliedIndex < newest.AppliedIndex);
        var body = new byte[OutdatedNotice.Bytes];
        new OutdatedNotice(behind.Server.Identity.DiskId, new(newest.AppliedIndex, newest.AppliedTerm, Tag: 1)).Write(body);
        var effects = new Effects();
        var frame = PeerCodec.Write(effects, PeerKind.Outdated, forger.Server.Identity, leader.Server.Term, body);
        behind.Deliver(InputKind.PeerFrame, forger.Id.Value, effects.Arena[frame]);
        trio.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Null(behind.Failure);
        leader.Resume();
        forger.Resume();
        trio.Until(trio.Agree);
    }

    [Fact]
    public void A_member_with_a_rolled_back_disk_cannot_help_elect_a_leader_that_lacks_acknowledged_writes()
    {
        using var trio = new MemoryTrio();
        var (knows, outdated, behind) = (trio.Leader, trio.Follower, trio.OtherFollower);
        var copy = outdated.CopyDisk();
        behind.Kill();
        Write(trio, knows, "a");
        outdated.RestartOn(copy);
        IsRefused(trio, outdated);
        knows.Kill();
        behind.Restart();
        trio.Advance(TimeSpan.FromSeconds(10));
        // only the killed leader has the acknowledged writes, so no other member may be elected
        Assert.Null(trio.Ensemble.Leader);
        knows.Restart();
        trio.Until(() => trio.Ensemble.Leader is not null);
        var client = trio.Connect(trio.Leader);
        Assert.Equal(0, client.Await(client.BeginGet("/a-19")).Error);
    }

    [Fact]
    public void A_leader_restarted_on_a_rolled_back_disk_is_rejected_by_its_former_followers()
    {
        using var trio = new MemoryTrio();
        var outdated = trio.Leader;
        var copy = outdated.CopyDisk();
        Write(trio, outdated, "a");
        outdated.RestartOn(copy);
        IsRefused(trio, outdated);
        trio.Until(() => trio.Ensemble.Leader is not null);
        Write(trio, trio.Leader, "b");
    }

    [Fact]
    public void A_former_leader_detects_a_rolled_back_disk_that_the_current_leader_cannot()
    {
        using var trio = new MemoryTrio();
        var (first, outdated, third) = (trio.Leader, trio.Follower, trio.OtherFollower);
        var copy = outdated.CopyDisk();
        Write(trio, first, "a");
        outdated.Kill();
        trio.Advance(TimeSpan.FromMilliseconds(200));
        first.Ask(OperatorRequest.TransferLeadership);
        // The new leader has never had an acknowledgement from the killed member, so it cannot detect the rollback by itself.
        trio.Until(() => third.Leads);
        outdated.RestartOn(copy);
        IsRefused(trio, outdated);
    }

    [Fact]
    public void A_member_with_a_rolled_back_disk_rejoins_after_being_wiped_removed_and_added_again()
    {
        using var trio = new MemoryTrio(settings: ReconfigHelpers.Settings);
        var outdated = trio.Follower;
        var copy = outdated.CopyDisk();
        Write(trio, trio.Leader, "a");
        outdated.RestartOn(copy);
        trio.Until(() => outdated.State is ServerState.Failed);
        outdated.Kill();
        outdated.Wipe();
        outdated.Restart();
        var client = trio.Operator(trio.Leader);
        Assert.Equal(0, client.Await(client.BeginReconfig(leaving: $"{outdated.Id}")).Error);
        Assert.Equal(0, client.Await(client.BeginReconfig(ReconfigHelpers.Line(outdated.Id.Value))).Error);
        trio.Until(trio.Agree);
    }

    [Fact]
    public void With_FlushBeforeReply_off_a_member_with_a_rolled_back_disk_may_rejoin()
    {
        using var trio = new MemoryTrio(settings: new() { FlushBeforeReply = false });
        var member = trio.Follower;
        var copy = member.CopyDisk();
        Write(trio, trio.Leader, "a");
        member.RestartOn(copy);
        trio.Until(trio.Agree);
    }

    [Fact]
    public void A_power_failure_is_not_mistaken_for_a_disk_rollback()
    {
        using var trio = new MemoryTrio();
        foreach (var member in trio.Members)
        {
            Write(trio, trio.Leader, $"{member.Id}");
            member.Kill(power: true);
            trio.Until(() => trio.Ensemble.Leader is not null);
            member.Restart();
            trio.Until(trio.Agree);
        }
    }
}
