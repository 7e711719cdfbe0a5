using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Frontend;

/// <summary>Tests that a server's counters and timings reflect what the server actually did.</summary>
public class StatisticsTests
{
    [Fact]
    public void Proposals_commits_and_expired_sessions_are_counted()
    {
        var world = SoloWorld.Serving();
        var statistics = world.Server.Admin.Statistics;
        var (proposals, commits) = (statistics.Proposals, statistics.Commits);
        var (client, silent) = (world.Client(timeout: 40_000), world.Client(timeout: 4000));
        client.Create("/a").Set("/a", "x").Get("/a").SendAll();
        world.Wait(5);
        Assert.True(silent.IsClosedByServer);
        // The six proposals are two session creations, two writes, one entry that records a session as silent, and one expiry. Reads are
        // not proposed.
        Assert.Equal((6, 6, 1), (statistics.Proposals - proposals, statistics.Commits - commits, statistics.SessionsExpired));
        var sizes = statistics.ProposalSize;
        Assert.True(sizes.Min > 0 && sizes.Min < sizes.Max);
    }

    [Fact]
    public void A_connection_that_closes_while_its_session_is_still_open_counts_as_lost()
    {
        var world = SoloWorld.Serving();
        var (closing, lost) = (world.Client(), world.Client());
        closing.CloseSession().SendAll();
        world.Wait(1);
        Assert.Equal(0, world.Server.Admin.Statistics.ConnectionsLost);
        world.Batch(() => world.Deliver(InputKind.ClientClosed, lost.Id.Value, []));
        Assert.Equal(1, world.Server.Admin.Statistics.ConnectionsLost);
    }

    [Fact]
    public void Flush_latency_is_measured_from_the_flush_request_to_its_completion()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        world.Wait(1);
        var flushes = world.Server.Admin.Statistics.Flushes;
        var before = flushes.Count;
        world.SlowDisk = true;
        client.Create("/a").SendAll();
        world.Sleep(0.25);
        world.SlowDisk = false;
        world.Finish();
        Assert.Equal((1, TimeSpan.FromMilliseconds(250)), (flushes.Count - before, flushes.Max));
    }

    [Theory]
    [InlineData(1, 119, 9), InlineData(240, 1, 0), InlineData(1, 240, 0)]
    public void Quantiles_cover_only_the_last_minutes_while_totals_are_cumulative(int steps, int secondsEach, int quantileSeconds)
    {
        var world = SoloWorld.Serving();
        world.Wait(100);
        var statistics = world.Server.Admin.Statistics;
        var all = typeof(ServerStatistics).GetFields().Select(one => one.GetValue(statistics)).OfType<Latencies>().ToList();
        all.ForEach(static latencies => latencies.Add(TimeSpan.FromSeconds(9)));
        var totals = all.ConvertAll(static latencies => (latencies.Count, latencies.Sum, latencies.Max));
        for (var step = 0; step < steps; step++)
        {
            world.Sleep(secondsEach);
            world.Tick();
        }
        Assert.All(all, latencies => Assert.Equal(TimeSpan.FromSeconds(quantileSeconds), latencies.Summary().P999));
        Assert.Equal(totals, all.ConvertAll(static latencies => (latencies.Count, latencies.Sum, latencies.Max)));
    }

    [Fact]
    public void Snapshots_are_counted_and_timed_and_the_reported_disk_usage_matches_the_file_sizes()
    {
        var world = SoloWorld.Serving(
            new() { SnapshotsKept = 1, SegmentBytes = 20_000 }, new() { SnapshotBytesInFlight = 1, LogRingBytes = 8 << 20 });
        var client = world.Client(timeout: 40_000);
        for (var round = 0; round < 3; round++)
        {
            for (var i = 0; i < 500; i++)
                client.Create($"/n{round}-{i}", new string('d', 100));
            client.SendAll();
            AssertBytes(world);
            world.SlowDisk = true;
            world.Execute(OperatorRequest.Snapshot);
            world.Sleep(0.1);
            world.SlowDisk = false;
            world.Finish();
            world.Wait(1);
            AssertBytes(world);
        }
        var statistics = world.Server.Admin.Statistics;
        Assert.Equal(3, statistics.SnapshotTimes.Count);
        Assert.True(statistics.SnapshotTimes.Min >= TimeSpan.FromMilliseconds(100));
        Assert.Single(world.Disk.Files, file => file.Kind == DiskFileKind.Snapshot);
        world.KillAndRestart();
        AssertBytes(world);
    }

    [Fact]
    public void Connections_that_the_host_rejects_are_counted()
    {
        var world = SoloWorld.Serving();
        world.Batch(() => world.Deliver(InputKind.ClientsRefused, 3, []));
        Assert.Equal(3, world.Server.Admin.Statistics.ConnectionsRejected);
    }

    [Fact]
    public void A_connection_without_a_handshake_is_counted_when_it_times_out()
    {
        var world = SoloWorld.Serving();
        var silent = world.Open();
        world.Wait(world.Settings.HandshakeTimeout);
        silent.ExpectClose();
        Assert.Equal(1, world.Server.Admin.Statistics.HandshakesExpired);
    }

    [Fact]
    public void The_size_of_a_read_reply_is_recorded()
    {
        const int DataBytes = 100, StatBytes = 68;
        var world = SoloWorld.Serving();
        world.Client().Create("/a", new('x', DataBytes)).Get("/a").SendAll();
        Assert.Equal(sizeof(int) + DataBytes + StatBytes, world.Server.Admin.Statistics.ResponseSize.Last);
    }

    [Fact]
    public void Uptime_counts_from_the_start_of_the_server()
    {
        var world = SoloWorld.Serving();
        world.Wait(5);
        Assert.Equal(TimeSpan.FromSeconds(5), world.Server.Admin.Uptime);
    }

    [Fact]
    public void Connection_statistics_record_the_xid_of_the_last_answered_request()
    {
        var world = new FrontWorld();
        var client = world.Client();
        client.Call(RequestFrames.Create(42, "/a"));
        Assert.Equal(42, world.Front.Connections.FindBySession(new(client.Session))!.Statistics.LastCxid);
    }

    private static void AssertBytes(SoloWorld world)
    {
        var (snapshots, journal) = world.Server.Admin.DiskBytes;
        Assert.Equal(Bytes(DiskFileKind.Snapshot), snapshots);
        Assert.Equal(Bytes(DiskFileKind.Journal), journal);

        long Bytes(DiskFileKind kind) =>
            world.Disk.Files.Where(file => file.Kind == kind).Sum(file => (long)world.Disk[kind, file.Number].Length);
    }
}
