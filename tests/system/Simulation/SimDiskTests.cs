using CsCheck;
using Quorate.Kernel;
using Quorate.Simulation;
using Quorate.Simulation.Disks;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests the simulated disk: flushed data survives a crash, each unflushed sector may be lost, and the requests for one file complete in
/// order.
/// </summary>
public class SimDiskTests
{
    private static readonly DiskFile File = new(DiskFileKind.Journal, 1);

    private enum Operation { Write, Flush, Settle, Crash, Kill }

    private static readonly Gen<(Operation Deed, int Offset, int Length, byte Fill, CrashMode Mode)> GenDeed = Gen.Select(
        Gen.Frequency((6, Gen.Const(Operation.Write)), (3, Gen.Const(Operation.Flush)), (3, Gen.Const(Operation.Settle)),
            (2, Gen.Const(Operation.Crash)), (1, Gen.Const(Operation.Kill))),
        Gen.Int[0, 4000], Gen.Int[1, 2000], Gen.Byte, Gen.Enum<CrashMode>());

    /// <summary>Compares the disk with a simple model: the possible values of each byte after a crash.</summary>
    [Fact]
    public void After_a_crash_each_sector_holds_its_last_flushed_or_last_written_data() => Gen.Select(GenDeed.Array[1, 60], Gen.ULong)
        .Sample((operations, seed) =>
    {
        var bench = new DiskHarness(seed);
        var (written, flushed) = (new byte[8192], new byte[8192]);
        var pending = new List<Action>();
        foreach (var (operation, offset, length, fill, mode) in operations)
            switch (operation)
            {
                case Operation.Write:
                    bench.Write(File, offset, Filled(length, fill));
                    pending.Add(() => written.AsSpan(offset, length).Fill(fill));
                    break;
                case Operation.Flush:
                    bench.Flush(File);
                    pending.Add(() => flushed = [.. written]);
                    break;
                case Operation.Settle:
                    bench.Settle();
                    pending.ForEach(static change => change());
                    pending.Clear();
                    Assert.Equal(written, bench.Contents(File));
                    break;
                case Operation.Crash or Operation.Kill:
                    bench.Settle();
                    pending.ForEach(static change => change());
                    pending.Clear();
                    if (operation == Operation.Kill)
                        bench.Disk.Kill();
                    else
                        bench.Disk.Crash(mode);
                    var left = bench.Contents(File);
                    for (var sector = 0; sector < left.Length; sector += SimFile.SectorBytes)
                    {
                        var isNew = left.AsSpan(sector, SimFile.SectorBytes).SequenceEqual(written.AsSpan(sector, SimFile.SectorBytes));
                        var isOld = left.AsSpan(sector, SimFile.SectorBytes).SequenceEqual(flushed.AsSpan(sector, SimFile.SectorBytes));
                        Assert.True(isNew || (isOld && operation == Operation.Crash && mode != CrashMode.Keep));
                        Assert.True(isOld || operation == Operation.Kill || mode != CrashMode.Lose);
                    }
                    (written, flushed) = (left, operation == Operation.Kill ? flushed : [.. left]);
                    break;
            }
    });

    [Fact]
    public void Requests_outstanding_at_a_crash_never_complete()
    {
        var bench = new DiskHarness(1);
        bench.Write(File, 0, Filled(100, 1));
        bench.Flush(File);
        bench.Disk.Crash(CrashMode.Tear);
        bench.Settle();
        Assert.Empty(bench.Done);
        Assert.Equal(0, bench.Disk.Waiting);
    }

    [Fact]
    public void Requests_on_one_file_complete_in_order()
    {
        var bench = new DiskHarness(3);
        for (var i = 0; i < 50; i++)
        {
            bench.Write(File, i * 100, Filled(1 + i % 7 * 300, (byte)i));
            bench.Flush(File);
        }
        bench.Settle();
        Assert.Equal(Enumerable.Range(1, 100).Select(static ticket => (ulong)ticket), bench.Done.Select(static done => done.Ticket.Value));
    }

    /// <summary>The write takes 10 ms at full speed, and so 10 s on the slow disk.</summary>
    [Theory]
    [InlineData(1, 5), InlineData(100, 500)]
    public void A_write_does_its_remaining_work_at_the_new_speed_when_the_disk_gets_faster(int slowness, int remainingMilliseconds)
    {
        var bench = new DiskHarness(1, new() { Access = default, Flush = default, Tail = default, Stalls = 0, BytesPerSecond = 100_000 });
        bench.Disk.SetSlowness(1000);
        bench.Write(File, 0, Filled(1000, 1));
        bench.Flush(File);
        bench.Pass(5000);
        bench.Disk.SetSlowness(slowness);
        bench.Flush(File);
        bench.Pass(remainingMilliseconds - 1);
        Assert.Empty(bench.Done);
        bench.Pass(1);
        Assert.Equal([1UL, 2, 3], bench.Done.Select(static done => done.Ticket.Value));
        bench.Settle();
        Assert.Equal(3, bench.Done.Count);
    }

    [Fact]
    public void A_slow_write_of_a_killed_process_does_not_block_its_file_after_the_fault()
    {
        var bench = new DiskHarness(1, new() { Stalls = 0, BytesPerSecond = 100_000 });
        bench.Disk.SetSlowness(1000);
        bench.Write(File, 0, Filled(1000, 1));
        bench.Disk.Kill();
        bench.Disk.SetSlowness(1);
        bench.Flush(File);
        bench.Pass(100);
        Assert.Single(bench.Done);
    }

    [Fact]
    public void The_end_of_a_slowdown_does_not_end_a_stall()
    {
        var bench = new DiskHarness(1, new() { Stalls = 0, Flush = TimeSpan.FromMilliseconds(10) });
        bench.Disk.SetSlowness(1000);
        bench.Disk.StallUntil(TrueTime.Start + TimeSpan.FromSeconds(1));
        bench.Flush(File);
        bench.Disk.SetSlowness(1);
        bench.Pass(1000);
        Assert.Empty(bench.Done);
        bench.Pass(100);
        Assert.Single(bench.Done);
    }

    [Fact]
    public void A_full_disk_accepts_writes_that_do_not_grow_a_file()
    {
        var bench = new DiskHarness(4);
        bench.Write(File, 0, Filled(1000, 1));
        bench.Settle();
        bench.Disk.IsFull = true;
        bench.Write(File, 500, Filled(500, 2));
        bench.Write(File, 900, Filled(101, 3));
        bench.Settle();
        Assert.Equal([DiskOutcome.Done, DiskOutcome.Done, DiskOutcome.Full], bench.Done.Select(static done => done.Outcome));
    }

    [Fact]
    public void Data_lost_by_a_failed_flush_is_not_made_durable_by_a_later_one()
    {
        var bench = new DiskHarness(6);
        bench.Write(File, 0, Filled(8_000, 1));
        bench.Disk.FailingFlushes = 1_000_000;
        bench.Flush(File);
        bench.Settle();
        bench.Disk.FailingFlushes = 0;
        bench.Flush(File);
        bench.Settle();
        Assert.Equal([DiskOutcome.Done, DiskOutcome.Failed, DiskOutcome.Done], bench.Done.Select(static done => done.Outcome));
        Assert.DoesNotContain(bench.Contents(File)[..8_000], static value => value != 1);
        bench.Disk.Crash(CrashMode.Keep);
        Assert.Contains(bench.Contents(File)[..8_000], static value => value == 0);
    }

    [Fact]
    public void After_a_failed_flush_a_restarted_server_reads_only_the_data_that_reached_the_disk()
    {
        var bench = new DiskHarness(6);
        bench.Write(File, 0, Filled(8_000, 1));
        bench.Flush(File);
        bench.Settle();
        bench.Write(File, 0, Filled(8_000, 2));
        bench.Disk.FailingFlushes = 1_000_000;
        bench.Flush(File);
        bench.Settle();
        Assert.True(bench.Disk.HasFailed);

        bench.Disk.Kill();
        bench.Disk.DropGivenUp();
        Assert.False(bench.Disk.HasFailed);
        var found = bench.Contents(File)[..8_000];
        Assert.Equal<byte>([1, 2], found.Distinct().Order());
        Assert.Equal(found, Assert.Single(bench.Disk.Flushed()).Bytes);
    }

    [Fact]
    public void A_crash_after_a_lying_flush_loses_data_and_counts_as_undetectable_corruption()
    {
        var bench = new DiskHarness(5);
        bench.Disk.Corruption.IsLying = true;
        bench.Write(File, 0, Filled(600, 1));
        bench.Flush(File);
        bench.Settle();
        Assert.Equal(DiskOutcome.Done, bench.Done[^1].Outcome);
        bench.Disk.Crash(CrashMode.Lose);
        Assert.DoesNotContain(bench.Contents(File), static value => value == 1);
        Assert.True(bench.Disk.Corruption.IsUndetectable);
    }

    [Fact]
    public void Bit_rot_changes_one_bit_of_flushed_data()
    {
        var bench = new DiskHarness(6);
        bench.Write(File, 0, Filled(2048, 0));
        bench.Flush(File);
        bench.Settle();
        bench.Disk.Corruption.Rot(bench.Disk.Files, DiskFileKind.Journal);
        Assert.Equal(1, bench.Contents(File).Sum(static value => System.Numerics.BitOperations.PopCount(value)));
        Assert.Equal(1, bench.Counts[FaultClass.BitRot]);
    }

    private static byte[] Filled(int length, byte value)
    {
        var bytes = new byte[length];
        bytes.AsSpan().Fill(value);
        return bytes;
    }

    private sealed class DiskHarness : IDiskOwner
    {
        private readonly EventQueue _events = new();
        private readonly BytePool _pool = new();
        private readonly Effects _effects = new();
        private ulong _tickets;

        public DiskHarness(ulong seed, DiskPlan? plan = null)
        {
            var corruption = new DiskCorruption(_events, Counts, new(seed, "corruption"));
            Disk = new(_events, _pool, plan ?? new(), Counts, corruption, new(seed, "timing"), new(seed, "fate"), this);
        }

        public SimDisk Disk { get; }

        public FaultCounts Counts { get; } = new();

        public List<(DiskTicket Ticket, DiskOutcome Outcome)> Done { get; } = [];

        public void DiskStalls(TimeSpan duration) { }

        public void DiskDone(DiskTicket ticket, DiskOutcome outcome, PooledBytes found)
        {
            Done.Add((ticket, outcome));
            _pool.Return(found);
        }

        public void Write(DiskFile file, long offset, byte[] bytes)
        {
            _effects.DiskWrite(new(++_tickets), file, offset, bytes);
            Take();
        }

        public void Flush(DiskFile file)
        {
            _effects.DiskFlush(new(++_tickets), file);
            Take();
        }

        public void Settle()
        {
            while (_events.Next(_events.Now + TimeSpan.FromSeconds(100)))
            {
            }
        }

        public void Pass(int milliseconds)
        {
            var end = _events.Now + TimeSpan.FromMilliseconds(milliseconds);
            while (_events.Next(end))
            {
            }
        }

        public byte[] Contents(DiskFile name)
        {
            var contents = new byte[8192];
            foreach (var file in Disk.Files)
                if (file.Name == name)
                    file.Read(0, contents.Length).Span.CopyTo(contents);
            return contents;
        }

        private void Take()
        {
            Disk.Take(_effects[0], _effects.Bytes(_effects[0]));
            _effects.Clear();
        }
    }
}
