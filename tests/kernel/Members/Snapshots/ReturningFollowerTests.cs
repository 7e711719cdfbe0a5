using Quorate.Kernel;
using Quorate.Tests.Kits;
using Quorate.Tests.Storage;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that a follower (member 3) that returns within the same term serves no stale data. It already has the no-op entry of the current
/// leader, so it may look up to date although it lacks later entries.
/// </summary>
public class ReturningFollowerTests
{
    private readonly ServerWorld _world = new(3, 0, ReconfigHelpers.Settings, new(), static (_, _) => { }, static _ => { });

    public ReturningFollowerTests()
    {
        _world.Elect(1);
        _world.Connect("operator", 1, isOperator: true);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_returning_follower_serves_only_after_applying_the_commits_it_missed(bool restarts, bool hearsHeartbeatFirst)
    {
        _world.Isolate(3);
        Write();
        _world.Run(3 * _world.Settings.ElectionTimeout);
        var committed = _world[1].Server.Raft.Committed;
        if (restarts)
        {
            _world.End(3, keeps: null);
            Restart(hearsHeartbeatFirst);
        }
        _world.Heal();

        RunUntilItServes();

        Assert.Equal(ServerState.Serving, _world[3].Server.State);
        Assert.InRange(_world[3].Server.Raft.Applied.Value, committed.Value, ulong.MaxValue);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_follower_restarted_on_its_old_disk_after_a_replacement_never_serves(bool isWritten, bool hearsHeartbeatFirst)
    {
        var former = ReplaceDisk(3);
        if (isWritten)
            Write();
        _world[3].Disk = former;
        Restart(hearsHeartbeatFirst);

        RunUntilItServes();

        Assert.Equal(ServerState.Looking, _world[3].Server.State);
    }

    [Fact]
    public void A_former_leader_restarted_on_its_old_disk_after_a_replacement_does_not_commit_stale_entries()
    {
        _world.Connect("client", 3);
        _world[1].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [3]);
        _world.Run(_world.Settings.HeartbeatInterval);
        var committed = _world[3].Server.Raft.Committed;
        _world.Isolate(3);
        _world.Client("client").Create("/lost", "");
        _world.Settle();
        Assert.True(_world[3].Server.LogEnd > committed);
        var former = ReplaceDisk(3);
        _world[3].Disk = former;
        Restart(hearsHeartbeatFirst: true);

        RunUntilItServes();

        Assert.InRange(_world[3].Server.Raft.Committed.Value, 0ul, committed.Value);
    }

    private void Write()
    {
        _world.Client("operator").Create("/written", "");
        _world.Settle();
    }

    /// <summary>Gives the member an empty disk, readmits it with a reconfig, and then kills it. Returns its old disk.</summary>
    private CrashingDisk ReplaceDisk(int id)
    {
        _world.End(id, keeps: null);
        _world.Heal();
        var former = _world[id].Disk;
        _world[id].Disk = new();
        _world.Restart(id);
        _world.Run(3 * _world.Settings.ElectionTimeout);
        _world.Connect("operator", 1, isOperator: true);
        _world.Client("operator").Reconfig($"server.{id}=", null);
        _world.Run(5 * _world.Settings.ElectionTimeout);
        Assert.Equal(ServerState.Serving, _world[id].Server.State);
        _world.End(id, keeps: null);
        return former;
    }

    /// <summary>
    /// Restarts member 3. If <paramref name="hearsHeartbeatFirst"/> is true, the leader's initial log probe is dropped, so the member
    /// receives a heartbeat before its log has been compared with the leader's.
    /// </summary>
    private void Restart(bool hearsHeartbeatFirst)
    {
        _world.Heal();
        _world.Restart(3);
        if (hearsHeartbeatFirst)
            _world.Flights.RemoveAll(static flight => flight.To.Value == 3);
        while (_world[3].Disk.Waiting > 0)
            _world[3].FinishDisk();
        _world.Wait(_world.Settings.HeartbeatInterval);
    }

    private void RunUntilItServes()
    {
        bool Serves() => _world[3].Server.State is ServerState.Serving;
        for (var beats = 0; beats < 50 && !Serves(); beats++)
        {
            _world.Wait(_world.Settings.HeartbeatInterval);
            _world.Settle(until: Serves);
        }
    }
}
