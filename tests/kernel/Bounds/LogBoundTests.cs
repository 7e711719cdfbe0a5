using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Bounds;

/// <summary>Tests the limits on pending writes. Each limit applies backpressure to writing clients, and no request is lost.</summary>
public class LogBoundTests
{
    public static TheoryData<string, Limits> Bounds => new()
    {
        { "entries of the ring", new() { LogRingBytes = 8 << 20, LogRingEntries = 16 } },
        { "bytes of the ring", new() { FrameBytes = 1024, IdentityBytes = 100, LogRingBytes = 4096 } },
        { "uncommitted bytes", new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12, UncommittedBytes = 4096 } },
    };

    [Theory]
    [MemberData(nameof(Bounds))]
    public void A_full_log_buffer_delays_writes_but_not_reads_or_pings(string bound, Limits limits)
    {
        var world = SoloWorld.Serving(limits: limits);
        var writers = new[] { world.Client(timeout: 4000), world.Client(timeout: 4000), world.Client(timeout: 4000) };
        var reader = world.Client(timeout: 8000);
        world.SlowDisk = true;
        for (var i = 0; i < 30; i++)
            foreach (var writer in writers)
                writer.Create($"/w{writer.Session}-{i}", new string('d', 150)).SendAll();
        Assert.All(writers, writer => Assert.True(writer.IsThrottled, bound));
        Assert.All(writers, writer => Assert.True(writer.Unread > 0, bound));

        // A client that reads is served, a new client has to wait, and no waiting client loses its session.
        for (var i = 0; i < 3; i++)
        {
            reader.Get("/").Ping().Sync("/").SendAll().Expect("pong", "get ", "sync");
            world.Wait(3);
        }
        reader.Ping().SendAll().Expect("pong");
        var newcomer = world.Open().Handshake(0, new byte[16], 8000).Create("/newcomer").SendAll();
        newcomer.Expect();

        world.SlowDisk = false;
        world.Settle();
        Assert.All(writers, writer => Assert.False(writer.IsThrottled));
        foreach (var writer in writers)
            writer.Expect([.. Enumerable.Range(0, 30).Select(i => $"create /w{writer.Session}-{i}")]);
        newcomer.Expect("granted", "create /newcomer");
        world.CheckInvariants();
        Assert.Equal(5, world.Server.SessionCount);
    }

    /// <summary>Ten huge transactions are flushed together. At most two may be applied but unanswered at any time.</summary>
    [Fact]
    public void A_batch_applies_a_bounded_number_of_changes()
    {
        var world = SoloWorld.Serving(limits: new() { WriteWindowFloor = 1 << 20 });
        var client = world.Client();
        client.Create("/a").SendAll().Take();
        world.SlowDisk = true;
        for (var i = 0; i < 10; i++)
            client.Multi([.. Enumerable.Repeat(MultiOperations.Set("/a", ""), 9000)]);
        client.SendAll();
        var before = world.Applied.Count;
        var ahead = 0;
        world.Replied = _ => ahead = Math.Max(ahead, world.Applied.Count - before - client.Count);
        world.Finish();
        client.Expect([.. Enumerable.Repeat("multi", 10)]);
        Assert.InRange(ahead, 1, 2);
    }

    /// <summary>A hundred writes are flushed together. Each group of ten is answered before the next group is applied.</summary>
    [Fact]
    public void EntriesPerBatch_defers_further_entries_to_the_next_batch()
    {
        var world = SoloWorld.Serving(limits: new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12, EntriesPerBatch = 10 });
        var client = world.Client();
        world.SlowDisk = true;
        for (var i = 0; i < 100; i++)
            client.Create($"/{i}");
        client.SendAll();
        var before = world.Applied.Count;
        var ahead = 0;
        world.Replied = _ => ahead = Math.Max(ahead, world.Applied.Count - before - client.Count);
        world.Finish();
        Assert.Equal(100, client.Take().Length);
        Assert.Equal(10, ahead);
    }

    [Fact]
    public void UncommittedBytes_is_exceeded_by_at_most_one_entry()
    {
        var world = SoloWorld.Serving(limits: new() { LogRingBytes = 8 << 20, UncommittedBytes = 4096 });
        var client = world.Client();
        world.SlowDisk = true;
        for (var i = 0; i < 100; i++)
            client.Create($"/{i}", new string('d', 500)).SendAll();
        var proposed = 0L;
        world.Disk.OutcomeOf = request =>
        {
            proposed += request is { Kind: EffectKind.DiskWrite, Place.File.Kind: DiskFileKind.Journal } ? request.Place.Length : 0;
            return DiskOutcome.Done;
        };
        // The first two batches contain the writes that were accepted before the first commit.
        for (var i = 0; i < 100 && world.Disk.Waiting > 0 && client.Count == 0; i++)
            world.Finish(1);
        Assert.InRange(proposed, 500, 4096 + 2000);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Paused_writes_wait_until_the_pause_is_lifted_or_expires(bool isEnded)
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        world.Execute(OperatorRequest.PauseWrites, 10);
        client.Create("/held", "").SendAll();
        world.Wait(0.9);
        Assert.Equal(0, client.Count);
        if (isEnded)
            world.Execute(OperatorRequest.PauseWrites, 0);
        else
            world.Wait(0.1);
        Assert.Equal(1, client.Count);
    }

    [Fact]
    public void Snapshot_writing_waits_for_the_disk_when_it_reaches_SnapshotBytesInFlight()
    {
        const int InFlight = 200_000, Chunk = 64 << 10;
        var world = SoloWorld.Serving(limits: new() { LogRingBytes = 8 << 20, SnapshotBytesInFlight = InFlight });
        var client = world.Client(timeout: 40_000);
        client.Create("/n").SendAll();
        for (var i = 0; i < 3000; i++)
            client.Create($"/n/{i}", new string('d', 1000));
        client.SendAll().Take();
        world.SlowDisk = true;
        var (asked, ended) = (0L, 0L);
        world.DiskRequested = request => asked += LengthInSnapshot(request);
        world.Disk.OutcomeOf = request =>
        {
            ended += LengthInSnapshot(request);
            return DiskOutcome.Done;
        };
        world.Execute(OperatorRequest.Snapshot);
        world.Wait(5);
        // The snapshot writer has paused near the in-flight limit, instead of queuing the whole 3 MB snapshot.
        Assert.InRange(asked, InFlight / 2, InFlight + Chunk);
        var most = 0L;
        for (var turns = 0; world.Disk.Waiting > 0; turns++)
        {
            Assert.True(turns < 10_000);
            world.Finish(1);
            world.Wait(0.002);
            most = Math.Max(most, asked - ended);
        }
        Assert.InRange(most, 1, InFlight + 2 * Chunk);
        Assert.True(ended > 3_000_000);
        Assert.Contains(world.Log, note => note.Contains("Wrote snapshot 1", StringComparison.Ordinal));
    }

    [Fact]
    public void Inconsistent_limits_are_rejected_at_startup()
    {
        Limits[] contradictions =
        [
            new() { FrameBytes = 1000 },
            new() { LogRingBytes = 1 << 20 },
            new() { FrameBytes = 1024, LogRingBytes = 4096, IdentityBytes = 4096 },
            new() { LogRingEntries = 8 },
            new() { RequestBytesPerConnection = 1000 },
            new() { RequestsPerConnection = 0 },
            new() { RequestsOutstanding = 10 },
            new() { Connections = 0 },
            new() { Sessions = 0 },
            new() { Znodes = 1 },
            new() { ZxidCounter = 3 },
        ];
        Assert.All(contradictions, limits =>
        {
            var refusal = Assert.Throws<ArgumentException>(() => new SoloWorld(limits: limits).Start());
            Assert.StartsWith("Limits: ", refusal.Message, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void A_MinSessionTimeout_below_six_heartbeat_intervals_is_rejected_at_startup()
    {
        var shortest = 6 * new Settings().HeartbeatInterval;
        SoloWorld.Serving(new() { MinSessionTimeout = shortest });
        var world = new SoloWorld(new() { MinSessionTimeout = shortest - TimeSpan.FromMilliseconds(1) });
        var refusal = Assert.Throws<ArgumentException>(() => world.Start());
        Assert.Contains("a sixth of MinSessionTimeout", refusal.Message, StringComparison.Ordinal);
    }

    private static long LengthInSnapshot(in Effect request) =>
        request is { Kind: EffectKind.DiskWrite, Place.File.Kind: DiskFileKind.Snapshot } ? request.Place.Length : 0;
}
