using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Consensus;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests touch reports, in which a follower tells the leader which sessions are active. A client that keeps pinging must keep its session
/// even if reports or their responses are lost or delayed.
/// </summary>
public class TouchReportTests
{
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(30);    // the session timeout of ServerWorld clients

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static readonly Settings SlowElections =
        new() { HeartbeatInterval = Second, ElectionTimeout = 60 * Second, LeaderlessTimeout = 120 * Second };

    private readonly List<string> _answers = [];

    [Fact]
    public void A_lost_touch_report_is_resent_before_sessions_expire_even_with_a_long_election_timeout()
    {
        var world = World(SlowElections with { MinSessionTimeout = SessionTimeout });
        world.Elect(1);
        world.Connect("client", 2);
        world.Run(Second);
        world.Client("client").Ping();
        Assert.NotEqual(0, world.Flights.RemoveAll(static flight => flight.From.Value == 2));
        for (var waited = TimeSpan.Zero; waited < SessionTimeout + 10 * Second; waited += Second)
        {
            world.Run(Second);
            world.Client("client").Ping();
        }
        Assert.True(IsOpen(world, "client"));
    }

    [Fact]
    public void A_read_at_a_follower_renews_the_session_even_if_the_connection_closes_before_the_leader_is_told()
    {
        var world = World(new());
        world.Elect(1);
        world.Connect("client", 2);
        world.Connect("other", 2);
        world.Run(SessionTimeout / 3);
        // This read triggers a touch report now, so the read below cannot be reported until one heartbeat interval later.
        world.Client("other").Get("/");
        world.Client("client").Get("/");
        world.Client("client").Close();
        world.Run(SessionTimeout - Second);
        Assert.True(IsOpen(world, "client"));
        world.Run(2 * Second);
        Assert.False(IsOpen(world, "client"));
    }

    [Fact]
    public void A_follower_keeps_reporting_active_sessions_even_if_all_responses_from_the_leader_are_lost()
    {
        var world = World(SlowElections with { MinSessionTimeout = SessionTimeout });
        world.Elect(1);
        world.Connect("first", 2);
        world.Connect("later", 2);
        world.Client("first").Ping();
        for (var end = world.Now + 4 * SessionTimeout; world.Now < end; world.Wait(Second))
        {
            world.Client("later").Ping();
            while (world.Flights.Find(static flight => PeerCodec.KindOf(flight.Frame) != PeerKind.Confirmed) is { } flight)
                world.Deliver(flight);
            while (world.All.FirstOrDefault(static member => member.Disk.Waiting > 0) is { } member)
                member.FinishDisk();
        }
        Assert.True(IsOpen(world, "later"));
        Assert.Empty(_answers);
    }

    [Fact]
    public void Touch_reports_are_confirmed_even_if_the_round_trip_exceeds_the_first_retry_interval()
    {
        var world = World(SlowElections with { MinSessionTimeout = 6 * Second });
        world.Elect(1);
        world.Connect("client", 2);
        world.Client("client").Ping();
        var sent = new Dictionary<FrameInFlight, Instant>();
        for (var end = world.Now + 20 * Second; world.Now < end; world.Wait(world.Settings.HeartbeatInterval))
            foreach (var flight in world.Flights.ToList())
                if (!sent.TryAdd(flight, world.Now) && world.Now - sent[flight] >= Second)
                    world.Deliver(flight);
        Assert.Single(_answers);
    }

    /// <summary>
    /// The leader cannot answer a touch report, because the log has no space for the entries that mark its silent sessions as active again.
    /// The leader must still renew every session in the report, including one that needs no such entry.
    /// </summary>
    [Fact]
    public void A_touch_report_whose_response_waits_for_log_space_still_renews_all_its_sessions()
    {
        var world = World(new() { ElectionTimeout = 4 * Second, LeaderlessTimeout = 8 * Second, SegmentBytes = 64 << 20 },
            new() { LogRingEntries = 1000 });
        world.Elect(1);
        for (var i = 0; i < 300; i++)
            world.Connect($"silent-{i}", 1);
        foreach (var name in (string[])["before", "lively", "after"])
            world.Connect(name, 2);
        world.Run(14 * Second);
        world.Client("lively").Ping();
        world.Run(6 * Second);                     // by now every session except "lively" is recorded as silent in the log
        world.Connect("flood", 1);
        foreach (var member in world.All)
            member.IsDiskSlow = true;
        for (var i = 0; i < 999; i++)
            world.Client("flood").Set("/n", "");
        for (var i = 0; i < 300; i++)
            world.Client($"silent-{i}").Ping();
        foreach (var name in (string[])["before", "lively", "after"])
            world.Client(name).Ping();
        world.Run(2 * Second);
        world.Isolate(2);                          // so that no later touch report can renew the sessions
        foreach (var member in world.All)
            member.IsDiskSlow = false;
        world.Run(25 * Second);
        // 33 s have passed since this session's first ping, so it is still open only if the second ping renewed it.
        Assert.True(IsOpen(world, "lively"));
        Assert.True(IsOpen(world, "before"));
        world.Run(6 * Second);
        Assert.False(IsOpen(world, "lively"));
    }

    private ServerWorld World(Settings settings, Limits? limits = null) =>
        new(3, 0, settings, limits ?? new(), static (_, _) => { }, _answers.Add);

    private static bool IsOpen(ServerWorld world, string client) =>
        world[1].Server.Machine.Sessions.Find(world.Client(client).Session) >= 0;
}
