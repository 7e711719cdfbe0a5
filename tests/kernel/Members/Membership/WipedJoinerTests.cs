using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that the leader records the correct disk id when member 3 is removed, wiped and added again, even though the leader still has a
/// connection to the old process and receives delayed frames from it.
/// </summary>
public class WipedJoinerTests
{
    private readonly ServerWorld _world = new(3, 0, ReconfigHelpers.Settings, new(), static (_, _) => { }, static _ => { });

    public WipedJoinerTests()
    {
        _world.Elect(1);
        _world.Connect("operator", 1, isOperator: true);
        _world.Client("operator").Reconfig(null, "3");
        _world.Run(_world.Settings.ElectionTimeout);
    }

    [Theory]
    [InlineData("participant", 0)]
    [InlineData("participant", 1)]
    [InlineData("observer", 1)]
    // After this long, the server is added before its disk id is known. A local operator may do that only for an observer.
    [InlineData("observer", 10)]
    public void A_wiped_server_is_readded_with_its_new_disk_id_despite_stale_frames(string role, int electionTimeoutsOfLateFrames)
    {
        _world.Wait(_world.Settings.HeartbeatInterval);
        _world.Settle(until: () => _world.Flights.Exists(static flight => flight.From.Value == 3));
        var late = _world.Flights.First(static flight => flight.From.Value == 3);
        _world.End(3, keeps: static () => false);
        foreach (var (kind, number) in _world[3].Disk.Files)
            _world[3].Disk.Remove(kind, number);

        _world.Client("operator").Reconfig(ReconfigHelpers.Line(3, role), null);
        _world.Settle();
        for (var i = 0; i < electionTimeoutsOfLateFrames; i++)
        {
            _world.Deliver(late);
            _world.Client("operator").Create($"/{i}", "");
            _world.Run(_world.Settings.ElectionTimeout);
        }
        _world.Restart(3);

        // Allow time for two Hello exchanges: the first gives the leader the new disk id, and in the second the server learns that the
        // membership contains that id.
        _world.Run(3 * _world.Settings.ElectionTimeout);
        AssertMemberServes();
    }

    [Fact]
    public void A_removed_server_that_kept_its_disk_is_added_again_without_delay()
    {
        _world.Client("operator").Reconfig(ReconfigHelpers.Line(3), null);
        _world.Settle();
        AssertMemberServes();
    }

    [Fact]
    public void A_server_added_while_down_has_its_disk_id_recorded_when_it_restarts()
    {
        _world.End(3, keeps: null);
        _world.Client("operator").Reconfig(ReconfigHelpers.Line(3, "observer"), null);
        _world.Run(5 * _world.Settings.ElectionTimeout);
        Assert.Equal(0ul, _world[1].Server.Membership.Find(new(3))!.DiskId);

        _world.Restart(3);

        _world.Run(2 * _world.Settings.ElectionTimeout);
        AssertMemberServes();
    }

    private void AssertMemberServes()
    {
        Assert.Equal(_world[3].Server.Identity.DiskId, _world[1].Server.Membership.Find(new(3))!.DiskId);
        _world.Connect("client", 3);
    }
}
