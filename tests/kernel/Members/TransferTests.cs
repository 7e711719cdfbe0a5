using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests leadership transfers and shutdowns that overlap with a membership change.</summary>
public class TransferTests
{
    private static readonly Limits s_small = new()
    {
        FrameBytes = 1024,
        IdentityBytes = 256,
        LogRingBytes = 64 << 10,
        LogRingEntries = 256,
        PeerFrameBytes = 64 << 10,
    };

    private readonly List<string> _output = [];

    private ServerWorld World(int voters, int observers = 0)
    {
        var settings = new Settings { SegmentBytes = 1 << 20, ReconfigEnabled = true, StandaloneEnabled = false, SkipAcl = true };
        return new(voters, observers, settings, s_small, (id, text) => _output.Add($"{id} {text}"), _output.Add);
    }

    /// <summary>
    /// Starts the given reconfig, which takes away member 2's vote, and stalls the followers' disks so that it cannot commit. Then sends
    /// the leader <paramref name="request"/>, which makes it try to transfer leadership.
    /// </summary>
    private static ServerWorld Transferring(ServerWorld world, string? joining, string? leaving, OperatorRequest request)
    {
        world.Elect(1);
        world.Connect("c", 1);
        for (var id = 2; id <= world.All.Count(); id++)
            world[id].IsDiskSlow = true;
        world.Client("c").Reconfig(joining, leaving);
        world.Settle();
        world[1].Step(InputKind.Operator, (ulong)request, default);
        for (var id = 2; id <= world.All.Count(); id++)
            world[id].IsDiskSlow = false;
        return world;
    }

    [Theory]
    [InlineData(null, "2")]
    [InlineData("server.2=member-2:2888:3888:observer;2181", null)]
    public void A_leader_that_becomes_the_only_voter_during_a_transfer_accepts_writes_again(string? joining, string? leaving)
    {
        var world = Transferring(World(voters: 2), joining, leaving, OperatorRequest.TransferLeadership);
        world.Settle();
        world.Client("c").Create("/a", "x");
        world.Settle();
        Assert.True(world[1].Server.Leads);
        Assert.Contains(_output, line => line.StartsWith("c <- create /a Ok", StringComparison.Ordinal));
        Assert.True(world[1].NextDeadline > world.Now, "the leader asks to be called at once although there is nothing to do");
    }

    [Fact]
    public void A_leader_that_becomes_the_only_voter_during_its_shutdown_completes_the_shutdown()
    {
        var world = Transferring(World(voters: 2), joining: null, leaving: "2", OperatorRequest.Stop);
        world.Settle();
        Assert.Equal(ServerState.Stopped, world[1].Server.State);
    }

    [Fact]
    public void A_follower_that_becomes_the_only_member_shuts_down_without_waiting_for_an_election()
    {
        var world = World(voters: 2);
        world.Elect(1);
        world.Connect("c", 1);
        world[2].IsDiskSlow = true;
        world.Client("c").Reconfig(null, "1");
        for (world.Settle(); !world[2].Server.Raft.IsAlone; world.Settle())
            world[2].FinishDisk();
        world.Cut(1, 2);
        world[2].IsDiskSlow = false;
        world[2].Step(InputKind.Operator, (ulong)OperatorRequest.Stop, default);
        world.Run(world.Settings.ElectionTimeout / 2);
        Assert.Equal(ServerState.Stopped, world[2].Server.State);
    }

    [Fact]
    public void Leadership_is_not_transferred_to_a_member_that_is_being_removed()
    {
        var world = Transferring(World(voters: 3), joining: null, leaving: "2", OperatorRequest.TransferLeadership);
        world.Settle();
        Assert.True(world[3].Server.Leads);
        Assert.Equal("1 3", world[3].Server.Membership.ToString());
    }

    /// <summary>
    /// A sole voter that has an observer still runs Raft timers. If an expired timer stayed due while the voter waits for its disk, the
    /// host would deliver ticks in a busy loop.
    /// </summary>
    [Fact]
    public void A_sole_voter_does_not_spin_while_it_waits_for_its_disk()
    {
        var world = World(voters: 1, observers: 1);
        world.Elect(1);
        world.End(1, keeps: null);
        world.Restart(1);
        while (world[1].Server.State is ServerState.Recovering)
            world[1].FinishDisk();
        world[1].IsDiskSlow = true;
        for (var turns = 0; turns < 10; turns++)
            world.Wait(world.Settings.ElectionTimeout);
        Assert.True(world[1].NextDeadline > world.Now);
        world[1].IsDiskSlow = false;
        world.Run(world.Settings.ElectionTimeout);
        Assert.True(world[1].Server.Leads);
    }
}
