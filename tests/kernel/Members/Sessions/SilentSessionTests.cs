using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests a session that is silent for most of its timeout and then writes while the log is full. The client takes the reply as proof that
/// its session is alive, so the leader must renew the session for a full timeout.
/// </summary>
[Slow]
public class SilentSessionTests
{
    [Theory]
    [InlineData(31)]    // the write is the last one that fits in the log
    [InlineData(30)]
    [InlineData(20)]
    [InlineData(60)]    // the write must wait for log space
    public void An_acknowledged_write_renews_its_session_even_when_the_log_is_full(int writesBefore)
    {
        var world = SoloWorld.Serving(limits: new() { LogRingBytes = 8 << 20, LogRingEntries = 16 });
        var (flood, silent) = (world.Client(timeout: 40_000), world.Client(timeout: 4000));
        silent.Ping().SendAll().Expect("pong");
        world.Wait(3.9);
        world.SlowDisk = true;
        for (var i = 0; i < writesBefore; i++)
            flood.Delete("/n");
        flood.SendAll();
        silent.Create("/x").SendAll();
        world.SlowDisk = false;
        world.Finish();
        silent.Expect("create /x");       // the client relies on the session for 4 s from now on
        world.Wait(3.9);
        Assert.False(silent.IsClosedByServer);
        world.Wait(0.2);
        silent.ExpectClose();
    }

    [Theory]
    [InlineData(1000, 1)]
    [InlineData(1000, 2)]
    [InlineData(1 << 16, 1)]
    public void A_write_through_a_follower_renews_its_session_even_when_the_log_is_nearly_full(int ring, int slotsFree)
    {
        var world = new ServerWorld(3, 0, new() { SegmentBytes = 64 << 20 }, new() { LogRingEntries = ring }, (_, _) => { }, _ => { });
        world.Elect(1);
        world.Connect("silent", 2);       // the session timeout is 30 s
        world.Run(TimeSpan.FromSeconds(29.9));
        for (var i = 0; i * 999 < ring; i++)
            world.Connect($"flood-{i}", 1);
        foreach (var member in world.All)
            member.IsDiskSlow = true;
        var room = ring - slotsFree - (int)(world[1].Server.LogEnd.Value - world[1].Server.Machine.AppliedIndex.Value);
        for (var i = 0; i < room; i++)
            world.Client($"flood-{i / 999}").Set("/n", "");
        world.Client("silent").Create("/x", "");
        world.Settle();
        foreach (var member in world.All)
            member.IsDiskSlow = false;
        world.Settle();
        var session = world.Client("silent").Session;
        world.Run(TimeSpan.FromSeconds(29.9));
        Assert.NotEqual(-1, world[1].Server.Machine.Sessions.Find(session));
        world.Run(TimeSpan.FromSeconds(0.2));
        Assert.Equal(-1, world[1].Server.Machine.Sessions.Find(session));
    }

    [Fact]
    public void A_session_recorded_as_silent_gets_no_pong_until_the_entry_that_reactivates_it_commits()
    {
        var answers = new List<string>();
        var world = new ServerWorld(3, 0, new(), new(), (_, _) => { }, answers.Add);
        world.Elect(1);
        world.Connect("silent", 2);
        world.Run(TimeSpan.FromSeconds(20));       // over half the 30 s timeout, so the log records the session as silent
        foreach (var member in world.All)
            member.IsDiskSlow = true;
        world.Client("silent").Create("/x", "");
        world.Client("silent").Ping();
        world.Settle();
        Assert.Empty(answers);
        foreach (var member in world.All)
            member.IsDiskSlow = false;
        world.Settle();
        Assert.Equal(2, answers.Count);
    }
}
