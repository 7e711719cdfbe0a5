using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests fairness while clients keep the leader's in-memory log full. Waiting clients are served round-robin, and the leader's own entries,
/// such as session expiries, go ahead of them.
/// </summary>
public class FullLogTests
{
    private const int Ring = 16, Flood = 500;

    private static readonly Limits Small = new() { LogRingBytes = 8 << 20, LogRingEntries = Ring };

    private readonly List<string> _answers = [];

    [Fact]
    public void Session_expiry_goes_ahead_of_client_writes_that_wait_for_log_space()
    {
        var world = SoloWorld.Serving(limits: Small);
        var (writer, dead) = (world.Client(timeout: 40_000), world.Client(timeout: 4000));
        dead.Ephemeral("/e").SendAll().Expect("create /e");
        writer.Exists("/e", watch: true).SendAll().Expect("exists v0");
        world.SlowDisk = true;
        Write(writer);
        world.Wait(4.1);
        world.SlowDisk = false;
        world.Finish();
        Assert.InRange(Array.IndexOf(writer.Take(), "! NodeDeleted /e"), 0, 2 * Ring);
    }

    [Fact]
    public void A_new_session_is_not_starved_by_a_client_that_keeps_the_log_full()
    {
        var world = SoloWorld.Serving(limits: Small);
        var writer = world.Client(timeout: 40_000);
        world.SlowDisk = true;
        Write(writer);
        var newcomer = world.Open().Handshake(0, new byte[16], 8000).Create("/newcomer").SendAll();
        var writesBefore = 0;
        world.Replied = id => writesBefore = id == newcomer.Id ? writer.Count : writesBefore;
        world.SlowDisk = false;
        world.Finish();
        newcomer.Expect("granted", "create /newcomer");
        Assert.InRange(writesBefore, 1, 4 * Ring);
    }

    [Theory]
    [InlineData(1, 2)]    // the clients of the leader keep the log full
    [InlineData(2, 1)]    // the clients of a follower keep the log full
    [InlineData(2, 3)]
    [InlineData(2, 2)]
    public void A_client_that_keeps_the_log_full_does_not_starve_the_clients_of_any_member(int busy, int calm)
    {
        var world = new ServerWorld(3, 0, new(), Small, (_, _) => { }, _answers.Add);
        world.Elect(1);
        world.Connect("busy", busy);
        foreach (var member in world.All)
            member.IsDiskSlow = true;
        for (var i = 0; i < Flood; i++)
            world.Client("busy").Set("/n", "");
        world.Settle();
        var late = new ServerClient("late", world[calm], _answers.Add);    // must first open a session, which also needs log space
        late.Create("/a", "");
        late.Create("/b", "");
        world.Settle();
        foreach (var member in world.All)
            member.IsDiskSlow = false;
        world.Run(TimeSpan.FromSeconds(10));
        Assert.Equal(Flood + 2, _answers.Count);
        Assert.InRange(_answers.FindIndex(answer => answer.StartsWith("late <- create /b Ok", StringComparison.Ordinal)), 1, 8 * Ring);
    }

    [Fact]
    public void Leaving_a_joint_membership_waits_for_space_in_the_log()
    {
        var world = new ServerWorld(4, 0, ReconfigHelpers.Settings, Small, (_, _) => { }, _answers.Add);
        world.Elect(1);
        world.Connect("operator", 1, isOperator: true);
        var (leader, raft) = (world[1], world[1].Server.Raft);
        leader.IsDiskSlow = true;   // unflushed entries cannot be evicted from memory, so the log can be filled up
        world.Client("operator").Reconfig(null, "4");
        world.Settle(until: () => raft.Membership.IsJoint);
        while (raft.TryMakeRoomForNoOp(CommandCodec.HeaderLength))
        {
            CommandCodec.Write(raft.BeginEntry(CommandCodec.HeaderLength, leader.Now), new() { Kind = CommandKind.NoOp }, default);
            raft.Log.Seal();
        }
        world.Settle(until: () => raft.MustLeaveJoint);
        Assert.True(raft.MustLeaveJoint);
        leader.IsDiskSlow = false;
        world.Run(world.Settings.ElectionTimeout);
        Assert.Contains(" Ok ", Assert.Single(_answers), StringComparison.Ordinal);
        Assert.Equal("1 2 3", raft.Membership.ToString());
    }

    private static void Write(WorldClient writer)
    {
        for (var i = 0; i < Flood; i++)
            writer.Delete("/n");
        writer.SendAll();
    }
}
