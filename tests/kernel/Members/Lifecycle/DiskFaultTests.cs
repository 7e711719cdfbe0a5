using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that a standalone server never silently loses an acknowledged write when its disk fails, fills up, returns corrupt data or loses
/// power (kernel/docs/design/storage.md#fault-model).
/// </summary>
public class DiskFaultTests
{
    private static readonly Settings Small = new() { SegmentBytes = 4096, SnapshotEveryEntries = 6, SnapshotsKept = 1 };
    private static readonly Limits Few = new() { SnapshotBytesInFlight = 1, LogRingBytes = 8 << 20 };

    /// <summary>
    /// Runs a workload that makes the server write several journal segments, tail marks and snapshots, and delete old files. Adds the
    /// replies that the client receives to <paramref name="answered"/>.
    /// </summary>
    private static WorldClient Work(SoloWorld world, List<string> answered)
    {
        var client = world.Open().Handshake(0, new byte[16], 40_000).SendAll();
        client.Take();
        for (var i = 0; i < 24 && !client.IsGone && world.Server.State == ServerState.Serving; i++)
        {
            answered.AddRange(client.Create($"/n{i}", new string('d', 300)).Set("/n0", $"{i}").SendAll().Take());
            world.Wait(0.02);
        }
        return client;
    }

    private static int RequestsOfWork()
    {
        var world = new SoloWorld(Small, Few);
        var requests = 0;
        world.Disk.OutcomeOf = _ =>
        {
            requests++;
            return DiskOutcome.Done;
        };
        world.Start();
        Work(world, []);
        return requests;
    }

    private static void AssertNothingAcknowledgedIsLost(SoloWorld world, WorldClient client, List<string> answered)
    {
        Assert.Equal(ServerState.Serving, world.Server.State);
        world.CheckInvariants();
        var again = client.Session == 0 ? world.Client() : client.Reattach();
        Assert.Equal(client.Session == 0 ? [] : ["granted"], again.Take());
        foreach (var path in answered.Where(a => a.StartsWith("create /", StringComparison.Ordinal)).Select(a => a["create ".Length..]))
            again.Exists(path);
        again.SendAll();
        Assert.DoesNotContain("exists NoNode", again.Take());
        var sets = answered.Count(a => a.StartsWith("set v", StringComparison.Ordinal));
        if (sets > 0)
            Assert.True(int.Parse(again.Exists("/n0").Call()["exists v".Length..], null) >= sets);
        Assert.StartsWith("create /after", again.Create("/after").Call(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(DiskOutcome.Failed)]
    [InlineData(DiskOutcome.Full)]
    public void Any_disk_request_may_fail_without_losing_an_acknowledged_write(DiskOutcome outcome)
    {
        var (stopped, wentOn) = (0, 0);
        for (var failing = RequestsOfWork() - 1; failing >= 0; failing--)
        {
            var world = new SoloWorld(Small, Few);
            var (requests, failed) = (0, default(Effect));
            world.Disk.OutcomeOf = effect =>
            {
                if (requests++ != failing)
                    return DiskOutcome.Done;
                failed = effect;
                return outcome;
            };
            var answered = new List<string>();
            world.Start();
            var client = Work(world, answered);
            world.Wait(0.1);

            // If writing a snapshot fails, the server abandons that snapshot and keeps serving. Any other disk error stops the server with
            // an error message.
            var ofSnapshot = failed.Kind != EffectKind.DiskRead && failed.Place.File.Kind == DiskFileKind.Snapshot;
            Assert.Equal(ofSnapshot ? ServerState.Serving : ServerState.Failed, world.Server.State);
            Assert.Equal(ofSnapshot, world.Server.Failure is null);
            Assert.Equal(ofSnapshot, !client.IsGone);
            (stopped, wentOn) = ofSnapshot ? (stopped, wentOn + 1) : (stopped + 1, wentOn);

            world.Disk.OutcomeOf = _ => DiskOutcome.Done;
            world.CrashAndRestart(() => false);
            AssertNothingAcknowledgedIsLost(world, client, answered);
        }
        Assert.True(stopped > 50 && wentOn > 10, $"{stopped} stopped, {wentOn} went on");
    }

    [Fact]
    public void After_a_snapshot_fails_on_a_full_disk_the_server_logs_why_and_later_writes_another()
    {
        var world = SoloWorld.Serving(Small, Few);
        world.Disk.OutcomeOf =
            effect => effect.Place.File is { Kind: DiskFileKind.Snapshot, Number: 1 } ? DiskOutcome.Full : DiskOutcome.Done;
        Work(world, []);
        var reason = Assert.Single(world.Log, note => note.Contains("Writing a snapshot failed", StringComparison.Ordinal));
        Assert.Contains("no space", reason, StringComparison.Ordinal);
        Assert.Contains(world.Log, note => note.Contains("Wrote snapshot 2", StringComparison.Ordinal));
    }

    [Fact]
    public void A_server_does_not_hang_if_its_disk_fails_while_a_committed_write_waits_for_an_earlier_read()
    {
        // A single batch both commits two writes with a read between them and reports a disk error. The failed server will never answer the
        // read, so it must not keep waiting for that read in order to apply the second write.
        var world = SoloWorld.Serving();
        var client = world.Client();
        client.Create("/a", "0").SendAll().Take();
        world.Wait(1);
        world.SlowDisk = true;
        client.Set("/a", "1").SendAll();
        world.Finish();
        world.Disk.OutcomeOf = effect => effect.Place.File.Kind == DiskFileKind.TailMark ? DiskOutcome.Failed : DiskOutcome.Done;
        // long enough for the idle server to start writing the tail mark, which will fail
        world.Wait(0.011);
        client.Set("/a", "2").Get("/a").Set("/a", "3").SendAll();
        world.Disk.PostponeOldest(2);
        world.Finish();
        Assert.Equal(ServerState.Failed, world.Server.State);
        client.ExpectClose();
    }

    [Fact]
    public void A_power_failure_between_any_two_disk_requests_loses_no_acknowledged_write()
    {
        var total = RequestsOfWork();
        for (var performed = 0; performed < total; performed++)
        {
            var random = new SeededRandom((ulong)performed);
            var world = new SoloWorld(Small, Few);
            var requests = 0;
            var answered = new List<string>();
            // After the chosen number of requests, the disk hangs until the power fails.
            world.Disk.OutcomeOf = _ =>
            {
                world.SlowDisk = ++requests >= performed;
                return DiskOutcome.Done;
            };
            world.Start();
            var client = world.Server.State == ServerState.Serving ? Work(world, answered) : null;
            world.Disk.OutcomeOf = _ => DiskOutcome.Done;
            world.SlowDisk = false;
            world.CrashAndRestart(() => random.Below(2) == 0);
            if (client is null)
                Assert.Equal(ServerState.Serving, world.Server.State);
            else
                AssertNothingAcknowledgedIsLost(world, client, answered);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Corruption_of_one_superblock_copy_does_not_roll_back_the_term(int slot)
    {
        for (var starts = 1; starts <= 3; starts++)
        {
            var world = SoloWorld.Serving();
            for (var i = 1; i < starts; i++)
                world.KillAndRestart();
            Assert.Equal((uint)starts, world.Server.Machine.Zxid.Epoch.Value);
            world.Disk.Flip(DiskFileKind.Superblock, 0, slot * SuperblockImage.SlotBytes / Storage.CrashingDisk.SectorBytes);
            world.KillAndRestart();
            Assert.Equal(ServerState.Serving, world.Server.State);
            // The epoch advanced, so the server did not forget its term and vote in it a second time.
            Assert.Equal((uint)starts + 1, world.Server.Machine.Zxid.Epoch.Value);

            // That restart also repaired the corrupt copy, so the server now survives corruption of the other copy.
            world.Disk.Flip(DiskFileKind.Superblock, 0, (1 - slot) * SuperblockImage.SlotBytes / Storage.CrashingDisk.SectorBytes);
            world.KillAndRestart();
            Assert.Equal((uint)starts + 2, world.Server.Machine.Zxid.Epoch.Value);
        }
    }

    [Fact]
    public void Startup_fails_with_an_error_message_if_both_superblock_copies_are_corrupt()
    {
        var world = SoloWorld.Serving();
        world.Disk.Flip(DiskFileKind.Superblock, 0, 0);
        world.Disk.Flip(DiskFileKind.Superblock, 0, SuperblockImage.SlotBytes / Storage.CrashingDisk.SectorBytes);
        world.KillAndRestart();
        Assert.Equal(ServerState.Failed, world.Server.State);
        Assert.Contains("superblock", world.Server.Failure, StringComparison.Ordinal);
    }

    [Fact]
    public void A_bad_sector_in_the_last_batch_before_an_idle_period_is_corruption_and_not_a_torn_tail()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        client.Create("/a", new string('x', 4000)).SendAll().Expect("create /a");
        world.Wait(3600);
        var segment = world.Disk.Files.Last(file => file.Kind == DiskFileKind.Journal);
        var last = world.Disk[segment.Kind, segment.Number].Length / Storage.CrashingDisk.SectorBytes - 1;
        world.Disk.Flip(segment.Kind, segment.Number, last);
        world.KillAndRestart();
        Assert.Equal(ServerState.Failed, world.Server.State);
        Assert.Contains("segment", world.Server.Failure, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public void Torn_journal_writes_from_repeated_power_failures_are_not_mistaken_for_corruption()
    {
        for (ulong seed = 0; seed < 40; seed++)
        {
            var random = new SeededRandom(seed);
            var world = SoloWorld.Serving();
            var client = world.Client(timeout: 40_000);
            client.Create("/a").SendAll().Expect("create /a");
            for (var round = 0; round < 5; round++)
            {
                world.SlowDisk = true;
                for (var i = 0; i < 5; i++)
                    client.Create($"/r{round}-{i}", new string('x', (int)random.Below(2000)));
                client.SendAll();
                world.Finish((int)random.Below(2));      // the journal write may complete, but its flush never does
                world.SlowDisk = false;
                world.CrashAndRestart(() => random.Below(2) == 0);
                Assert.Equal(ServerState.Serving, world.Server.State);
                client = client.Reattach();
                client.Exists("/a").SendAll().Expect("granted", "exists v0");
            }
        }
    }
}
