using System.Text;
using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// Tests reading old entries from the journal while it is being written, as a leader does for a lagging follower
/// (kernel/docs/design/snapshots.md#catching-up).
/// </summary>
public class JournalReaderTests
{
    /// <summary>
    /// Simulates a follower that catches up from the leader's journal. Each read starts after the last entry that the follower accepted.
    /// </summary>
    private sealed class Follower
    {
        private readonly StorageHarness _folder;
        private readonly JournalReader _reader;

        public Follower(StorageHarness folder, bool isOnly = true)
        {
            _folder = folder;
            _reader = new(folder.Journal, folder.Tickets);
            if (isOnly)
                folder.Others = (ticket, outcome, bytes) => Assert.True(Completed(ticket, outcome, bytes));
        }

        public LogIndex Next { get; set; } = new(1);
        public int Room { get; set; } = int.MaxValue;   // the maximum number of entries accepted per read
        public List<(LogPosition At, string Body)> Portion { get; } = [];
        public List<string> Bodies { get; } = [];
        public JournalReadResult Reading { get; private set; }
        public string? Problem => _reader.Problem;
        public bool IsReading => _reader.IsReading;

        public bool Read()
        {
            Portion.Clear();
            return _reader.Read(Next, _folder.Effects);
        }

        /// <summary>Reads all available entries.</summary>
        public Follower ReadAll()
        {
            while (Read())
            {
                _folder.Settle();
                if (Reading != JournalReadResult.Ready)
                    break;
            }
            return this;
        }

        public bool Completed(DiskTicket ticket, DiskOutcome outcome, byte[] bytes)
        {
            var reading = _reader.Completed(ticket, outcome, bytes, _folder.Effects, out var portion);
            if (reading == JournalReadResult.NotMine)
                return false;
            Reading = reading;
            Assert.Equal(reading == JournalReadResult.NeedsMore, _reader.IsReading);
            if (reading == JournalReadResult.Ready)
                Assert.Equal(Next.Previous, _reader.Previous.Index);
            while (portion.TryNext(out var entry, out var body) && Portion.Count < Room)
            {
                Assert.Equal(Next, entry.Index);
                Next = entry.Index.Next;
                Portion.Add((new(entry.Index, entry.Term, entry.Chain), Encoding.UTF8.GetString(body)));
            }
            Assert.Equal(reading == JournalReadResult.Ready, Portion.Count > 0);
            Bodies.AddRange(Portion.Select(entry => entry.Body));
            return true;
        }
    }

    [Fact]
    public void Appended_records_are_read_from_all_segments()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8704);
        var bodies = Enumerable.Range(0, 40).Select(i => new string((char)('a' + i % 26), i * 37 % 400)).ToArray();
        folder.Append(3, bodies).Settle();
        Assert.Equal(bodies, new Follower(folder).ReadAll().Bodies);
        Assert.Equal(bodies[29..], new Follower(folder) { Next = new(30) }.ReadAll().Bodies);
        Assert.False(new Follower(folder) { Next = new(41) }.Read());
    }

    [Fact]
    public void A_segment_is_read_completely_even_if_it_or_one_of_its_records_exceeds_the_read_size()
    {
        var folder = StorageHarness.Founded(segmentBytes: 64 << 20);
        var bodies = Enumerable.Range(0, 12).Select(i => new string((char)('a' + i), i % 4 == 3 ? 3 << 20 : 400_000)).ToArray();
        folder.Append(1, bodies).Settle();
        Assert.Equal(bodies, new Follower(folder).ReadAll().Bodies);
        Assert.Equal(bodies[10..], new Follower(folder) { Next = new(11) }.ReadAll().Bodies);
    }

    [Fact]
    public void The_journal_reader_returns_records_written_both_before_and_after_a_restart()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8704).Append(1, "a", new string('b', 500), "c").Settle().Restarted();
        folder.Append(2, "d").Settle();
        Assert.Equal(["a", new string('b', 500), "c", "d"], new Follower(folder).ReadAll().Bodies);
    }

    [Fact]
    public void The_journal_reader_returns_only_flushed_records_and_rereads_those_that_the_follower_did_not_accept()
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b", "c").Settle().Append(1, "d").Submit();
        folder.PerformOne();   // written, but not flushed
        var follower = new Follower(folder);
        Assert.True(follower.Read());
        folder.Disk.Take(folder.Effects);
        folder.Disk.PostponeOldest(1);   // delays the flush
        folder.PerformOne();
        Assert.Equal(["a", "b", "c"], follower.Bodies);
        folder.Settle();
        Assert.Equal(["a", "b", "c", "d"], follower.ReadAll().Bodies);
        Assert.Equal(["a", "b", "c", "d"], new Follower(folder) { Room = 1 }.ReadAll().Bodies);
    }

    [Fact]
    public void A_segment_deleted_during_a_read_is_reported_as_gone_rather_than_corrupt()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280);
        folder.FlushEach(1, "a", "b", "c");
        var follower = new Follower(folder);
        Assert.True(follower.Read());
        folder.Journal.DropBelow(new(3), pinned: LogIndex.Max, bytes: 0, folder.Effects);
        folder.Settle();
        Assert.Equal(JournalReadResult.Gone, follower.Reading);
        Assert.False(follower.Read());
        Assert.True(folder.Journal.Holds(new(3)) && !folder.Journal.Holds(new(2)));
        Assert.Equal(["c"], new Follower(folder) { Next = new(3) }.ReadAll().Bodies);
    }

    [Fact]
    public void Records_truncated_during_a_read_are_not_delivered()
    {
        var folder = StorageHarness.Founded().Append(4, "a", "b").Settle();
        var kept = folder.Last;
        folder.Append(4, "c", "d").Settle();
        var follower = new Follower(folder);
        Assert.True(follower.Read());
        folder.Disk.Take(folder.Effects);
        folder.TruncateAfter(kept);
        folder.PerformOne();
        Assert.Equal(["a", "b"], follower.Bodies);
        folder.Append(5, "C").Settle();
        Assert.Equal(["a", "b", "C"], follower.ReadAll().Bodies);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(JournalRecord.HeaderBytes)]
    public void A_corrupt_record_is_reported_with_its_offset_and_earlier_records_are_delivered(int at)
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b", "c").Settle();
        folder.Disk[DiskFileKind.Journal, 1][SegmentHeader.RecordsAt + 72 + at] ^= 1;
        var follower = new Follower(folder).ReadAll();
        Assert.Equal(["a"], follower.Bodies);
        Assert.Equal(JournalReadResult.Corrupt, follower.Reading);
        Assert.Contains("journal segment 1, offset 8264: the record for entry 2", follower.Problem);
    }

    [Theory]
    [InlineData(DiskOutcome.Failed)]
    [InlineData(DiskOutcome.Missing)]
    public void An_unreadable_or_truncated_segment_is_reported_as_corrupt(DiskOutcome outcome)
    {
        var folder = StorageHarness.Founded().Append(1, "a", "b").Settle();
        folder.Disk.OutcomeOf = effect => effect.Kind == EffectKind.DiskRead ? outcome : DiskOutcome.Done;
        Assert.Equal(JournalReadResult.Corrupt, new Follower(folder).ReadAll().Reading);
        folder.Disk.OutcomeOf = _ => DiskOutcome.Done;
        folder.Disk[DiskFileKind.Journal, 1] = folder.Disk[DiskFileKind.Journal, 1][..4150];
        Assert.Equal(JournalReadResult.Corrupt, new Follower(folder).ReadAll().Reading);
    }

    [Fact]
    public void Segments_needed_by_a_lagging_follower_are_kept_up_to_a_limit()
    {
        var folder = StorageHarness.Founded(segmentBytes: 8280);
        for (var i = 0; i < 10; i++)
            folder.Append(1, "entry" + i).Settle();
        folder.Journal.DropBelow(new(9), pinned: new(4), bytes: 1 << 20, folder.Effects);
        folder.Settle();
        Assert.True(folder.Journal.Holds(new(4)) && !folder.Journal.Holds(new(3)));
        folder.Journal.DropBelow(new(9), pinned: new(4), bytes: 3 * 8280, folder.Effects);
        folder.Settle();
        Assert.True(folder.Journal.Holds(new(8)) && !folder.Journal.Holds(new(7)));
        Assert.InRange(folder.Journal.Bytes, 1, 3 * 8280);
        folder.Journal.DropBelow(new(9), pinned: LogIndex.Max, bytes: 0, folder.Effects);
        folder.Settle();
        Assert.False(folder.Journal.Holds(new(8)));
    }

    [Fact]
    public void Reading_allocates_nothing_after_warm_up()
    {
        var folder = StorageHarness.Founded(segmentBytes: 64 << 10);
        for (var i = 0; i < 50; i++)
            folder.Append(1, new string('x', 4000)).Settle();
        var effects = new Effects();
        var portions = new byte[64][];
        var reader = new JournalReader(folder.Journal, folder.Tickets);
        Assert.Equal(50, Pass());
        var entries = 0;
        Assert.Equal(0, Allocated.By(() => entries = Pass()));
        Assert.Equal(50, entries);

        int Pass()
        {
            var (entries, portion) = (0, 0);
            for (var next = new LogIndex(1); reader.Read(next, effects); portion++)
            {
                var ticket = effects[0].Ticket;
                if (portions[portion] is null)
                {
                    folder.Disk.Take(effects);
                    portions[portion] = folder.Disk.Perform().Bytes;
                }
                effects.Clear();
                reader.Completed(ticket, DiskOutcome.Done, portions[portion], effects, out var read);
                for (; read.TryNext(out var entry, out _); entries++)
                    next = entry.Index.Next;
            }
            return entries;
        }
    }

    private enum Operation { Append, Settle, Perform, Truncate, Drop, Read, Restart }

    private static readonly Gen<(Operation Deed, int Size)> GenDeed = Gen.Select(Gen.Frequency(
        (6, Gen.Const(Operation.Append)), (3, Gen.Const(Operation.Settle)), (6, Gen.Const(Operation.Perform)),
        (2, Gen.Const(Operation.Truncate)),
        (1, Gen.Const(Operation.Drop)), (6, Gen.Const(Operation.Read)), (1, Gen.Const(Operation.Restart))), Gen.Int[0, 900]);

    [Fact]
    public void Concurrent_journal_readers_return_the_correct_entries_despite_appends_truncations_and_deletions()
    {
        Gen.Select(Gen.OneOf(Gen.Const(8280L), Gen.Const(10096L), Gen.Const(1L << 20)), Gen.ULong, GenDeed.Array[1, 60]).Sample(
            (segmentBytes, seed, operations) =>
            {
                var random = new SeededRandom(seed);
                var folder = StorageHarness.Founded(segmentBytes);
                var log = new List<(LogPosition At, string Body)>();
                var term = 1u;
                Follower[] followers = [];
                Hire();
                foreach (var (operation, size) in operations)
                {
                    Do(operation, size);
                    foreach (var follower in followers)
                        Check(follower);
                }
                folder.Settle();
                foreach (var follower in followers)
                {
                    if (!folder.Journal.Holds(follower.Next))
                        follower.Next = Oldest();
                    var from = (int)follower.Next.Value - 1;
                    follower.Bodies.Clear();
                    Assert.Equal(log.Skip(from).Select(entry => entry.Body), follower.ReadAll().Bodies);
                }

                void Hire()
                {
                    followers = [new(folder, false), new(folder, false), new(folder, false)];
                    folder.Others = (ticket, outcome, bytes) =>
                        Assert.Single(followers, follower => follower.Completed(ticket, outcome, bytes));
                }

                LogIndex Oldest()
                {
                    var oldest = folder.Journal.FlushedIndex.Next;
                    while (oldest.Value > 1 && folder.Journal.Holds(oldest.Previous))
                        oldest = oldest.Previous;
                    return oldest;
                }

                void Check(Follower follower)
                {
                    foreach (var (at, body) in follower.Portion)
                        if (at.Index <= folder.Journal.FlushedIndex && log[(int)at.Index.Value - 1].At == at)
                            Assert.Equal(log[(int)at.Index.Value - 1].Body, body);
                    Assert.NotEqual(JournalReadResult.Corrupt, follower.Reading);
                }

                void Do(Operation operation, int size)
                {
                    switch (operation)
                    {
                        case Operation.Append:
                            var body = $"{term}:{log.Count}:" + new string('x', size);
                            folder.Append(term, body);
                            log.Add((folder.Last, body));
                            break;
                        case Operation.Settle:
                            folder.Settle();
                            break;
                        case Operation.Perform:
                            folder.Submit();
                            for (var i = 0; i < size % 4 && folder.Disk.Waiting > 0; i++)
                            {
                                var seen = followers.Select(follower => follower.Portion.Count).ToArray();
                                folder.PerformOne();
                                // Delivered entries must match the log as it is when the read completes.
                                foreach (var (follower, before) in followers.Zip(seen))
                                    foreach (var entry in follower.Portion.Skip(before))
                                        Assert.Equal(log[(int)entry.At.Index.Value - 1], entry);
                            }
                            break;
                        case Operation.Truncate:
                            var least = (int)Oldest().Value - 1;
                            var keep = least + (int)random.Below((ulong)(log.Count - least + 1));
                            log = log[..keep];
                            folder.Last = keep == 0 ? LogPosition.Start : log[^1].At;
                            folder.Journal.TruncateAfter(folder.Last);
                            foreach (var follower in followers)
                                if (!follower.IsReading && follower.Next > folder.Last.Index.Next)
                                    follower.Next = folder.Last.Index.Next;
                            term++;
                            break;
                        case Operation.Drop when log.Count > 0:
                            folder.Settle();
                            folder.Journal.DropBelow(
                                new(1 + random.Below((ulong)log.Count)), pinned: LogIndex.Max, bytes: 0, folder.Effects);
                            break;
                        case Operation.Read:
                            var reader = followers[size % followers.Length];
                            if (reader.IsReading)
                                return;
                            if (size % 5 == 0)
                                reader.Next = new(1 + random.Below((ulong)log.Count + 1));
                            reader.Room = size % 7 == 0 ? 1 : int.MaxValue;
                            reader.Read();
                            folder.Disk.Take(folder.Effects);
                            break;
                        case Operation.Restart:
                            Do(Operation.Append, size);   // a truncation reaches the disk only with the next append
                            folder.Settle();
                            var oldest = Oldest();
                            if (oldest.Value > 1)
                                // Skip the restart. Old segments were deleted, so recovery would need a snapshot, and this test takes none.
                                return;
                            folder = folder.Restarted();
                            Hire();
                            break;
                    }
                }
            }, print: run =>
                $"{run.Item1} {run.Item2} " + string.Join(' ', run.Item3.Select(operation => $"{operation.Deed}({operation.Size})")));
    }
}
