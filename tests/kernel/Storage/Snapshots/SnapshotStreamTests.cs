using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>Tests the transfer of a snapshot from one member to another when messages are lost, duplicated or corrupted.</summary>
public class SnapshotStreamTests
{
    private static readonly string[] Records = [.. Enumerable.Range(0, 900).Select(i => $"record {i} {new string('x', i % 700)}")];

    /// <summary>A snapshot sender and receiver. The test carries the data between them.</summary>
    private sealed class Transfer
    {
        public const int ChunkBytesMax = 4 << 20;

        private byte[]? _portion;
        private SnapshotSourceResult _how;

        public Transfer(params string[] records)
        {
            From = StorageHarness.Founded().Append(3, "a", "b").Rest();
            Theirs = From.TakeSnapshot(1, records);
            Records = records;
            Source = new(Theirs, From.SnapshotFiles.BytesOf(Theirs.Number), From.Tickets);
            From.Others = (ticket, outcome, bytes) =>
            {
                _how = Source.Completed(ticket, outcome, bytes);
                Assert.NotEqual(SnapshotSourceResult.NotMine, _how);
                _portion = _how == SnapshotSourceResult.Ready ? bytes[..Source.Length] : null;
            };
            // Give the receiver a snapshot of its own, so that it stores the received one under a different file number than the sender
            // does.
            To = StorageHarness.Founded().Append(1, "z").Rest();
            To.TakeSnapshot(1, "z");
            Receiver = new(1 << 20, ChunkBytesMax, To.Tickets);
            To.Others = (ticket, outcome, _) => Assert.True(Receiver.Completed(ticket, outcome, To.Effects));
        }

        public StorageHarness From { get; }
        public StorageHarness To { get; }
        public string[] Records { get; }
        public SnapshotPointer Theirs { get; }
        public SnapshotSource Source { get; }
        public SnapshotReceiver Receiver { get; }
        public RecordingSink Content { get; private set; } = new();

        public void Begin()
        {
            Content = new();
            Receiver.Begin(new(To.SnapshotFiles.Begin(), Theirs.Position), Theirs.Number, Content);
        }

        public SnapshotSourceResult Read(long offset, int length, out byte[]? portion)
        {
            portion = null;
            if (!Source.Read(offset, length, From.Effects))
                return SnapshotSourceResult.Misplaced;
            From.Settle();
            portion = _portion;
            return _how;
        }

        public SnapshotReceiveResult Take(long offset, byte[] portion)
        {
            var result = Receiver.Take(offset, portion, To.Effects);
            To.Settle();
            return result;
        }

        /// <summary>
        /// Sends the rest of the snapshot without injecting faults, starting at the first chunk that the receiver has not completed.
        /// </summary>
        public void Finish(int length)
        {
            var next = Receiver.Bytes;
            for (var i = 0; Receiver.Progress == SnapshotProgress.Writing; i++)
            {
                Assert.True(i < 100_000);
                Assert.Equal(SnapshotSourceResult.Ready, Read(next, length, out var portion));
                var isNews = Source.End > Receiver.Wanted;
                var result = Take(Source.Offset, portion!);
                next = result == SnapshotReceiveResult.Corrupted ? Receiver.Bytes : Source.End;
                if (result != SnapshotReceiveResult.Corrupted)
                    Assert.Equal(isNews ? SnapshotReceiveResult.Taken : SnapshotReceiveResult.NotNext, result);
            }
        }

        public void AssertReceived()
        {
            Assert.Equal(SnapshotProgress.Finished, Receiver.Progress);
            Assert.Equal(["header state", .. Records, "trailer sum"], Content.Snapshot);
            Assert.Equal(Source.Bytes, Receiver.Bytes);
            var state = To.Superblock.State;
            To.SnapshotFiles.Add(Receiver.Pointer.Number, Receiver.Bytes);
            To.Superblock.Write(state.Installed(Receiver.Pointer, To.Journal.NextSegment, [7]), To.Effects);
            To.Settle();
            To.Journal.Restart(Receiver.Pointer.Position);
            To.SnapshotFiles.KeepOnly(To.Superblock.State, To.Effects);
            To.Settle();
            var next = To.Restarted();
            Assert.Equal(["header state", .. Records, "trailer sum"], next.Sink.Snapshot);
            Assert.Empty(next.Bodies);
            Assert.Empty(next.Recovery.Folder!.Notes);
            Assert.Equal(Theirs.Position, next.Last);
        }
    }

    [Theory]
    [InlineData(SnapshotChunk.HeaderBytes)]
    [InlineData(1000)]
    [InlineData(300_000)]
    [InlineData(2 << 20)]
    public void A_snapshot_sent_in_pieces_of_any_size_is_received_completely_and_survives_a_restart(int length)
    {
        var transfer = new Transfer(length < 1000 ? Records[..20] : [.. Records, new string('L', 3 << 20), "last"]);
        transfer.Begin();
        transfer.Finish(length);
        transfer.AssertReceived();
    }

    [Fact]
    public void Installing_a_snapshot_discards_the_old_journal_and_snapshots_with_a_single_superblock_write()
    {
        var transfer = new Transfer("one");
        var to = transfer.To.Append(1, "y", "x").Rest();
        var segment = to.Journal.NextSegment;
        transfer.Begin();
        transfer.Finish(1000);
        transfer.AssertReceived();
        Assert.Equal((2U, segment), (to.Superblock.State.Starts, to.Superblock.State.FirstSegment));
        Assert.Equal([7], to.Superblock.State.Membership);
        Assert.Empty(to.Superblock.State.OlderSnapshots);
        Assert.Equal([(DiskFileKind.Superblock, 0), (DiskFileKind.TailMark, 0), (DiskFileKind.Snapshot, transfer.Receiver.Pointer.Number)],
            to.Disk.Files);
        to.Last = transfer.Theirs.Position;
        to.Append(3, "c").Rest();
        Assert.Equal(segment + 1, to.Journal.NextSegment);
        Assert.Equal(["c"], to.Restarted().Bodies);
    }

    [Fact]
    public void A_crash_during_a_snapshot_install_leaves_either_the_old_state_or_the_new_one()
    {
        for (var requests = 0; requests < 14; requests++)
            for (var keeps = 0; keeps < 2; keeps++)
            {
                var transfer = new Transfer("one");
                var to = transfer.To.Append(1, "y", "x").Rest();
                transfer.Begin();
                transfer.Finish(1000);
                to.SnapshotFiles.Add(transfer.Receiver.Pointer.Number, transfer.Receiver.Bytes);
                var installed = to.Superblock.Write(
                    to.Superblock.State.Installed(transfer.Receiver.Pointer, to.Journal.NextSegment, []), to.Effects);
                to.Disk.Take(to.Effects);
                var isDurable = false;
                for (var i = 0; i < requests && to.Disk.Waiting > 0; i++)
                {
                    to.PerformOne();
                    if (isDurable || to.Superblock.DurableGeneration < installed)
                        continue;
                    isDurable = true;
                    to.Journal.Restart(transfer.Theirs.Position);
                    to.SnapshotFiles.KeepOnly(to.Superblock.State, to.Effects);
                    to.Submit();
                }
                to.Disk.Crash(() => keeps == 1);
                var next = to.Restarted();
                var isNew = next.Superblock.State.Snapshot == transfer.Receiver.Pointer;
                Assert.True(isNew || !isDurable);
                Assert.Equal(isNew ? [] : ["y", "x"], next.Bodies);
                Assert.Equal(isNew ? ["header state", "one", "trailer sum"] : ["header state", "z", "trailer sum"], next.Sink.Snapshot);
                Assert.Single(next.Disk.Files, file => file.Kind == DiskFileKind.Snapshot);
            }
    }

    [Fact]
    public void Resetting_the_journal_to_a_snapshot_ignores_a_flush_in_flight_and_deletes_the_old_segment()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Settle().Append(1, "b").Submit();
        var position = new LogPosition(new(10), new(2), 77);
        folder.Journal.Restart(position);
        folder.Last = position;
        Assert.Equal(position, folder.Journal.Flushed);
        Assert.False(folder.Journal.Holds(new(1)));
        folder.Settle();
        Assert.Equal(position, folder.Journal.Flushed);
        Assert.False(folder.Disk.Has(DiskFileKind.Journal, 1));
        folder.Append(2, "k").Rest();
        Assert.Equal(new(11), folder.Journal.FlushedIndex);
        Assert.True(folder.Journal.Holds(new(11)) && folder.Disk.Has(DiskFileKind.Journal, 2));
    }

    [Fact]
    public void A_journal_reset_to_a_snapshot_right_after_a_truncation_still_flushes_new_entries()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        var kept = folder.Last;
        folder.Append(1, "b").Rest().Journal.TruncateAfter(kept);
        folder.Journal.Restart(folder.Last = new(new(10), new(2), 77));
        folder.Append(2, "k").Submit();
        Assert.Equal(3ul, folder.Journal.NextSegment);
        Assert.Equal(new(11), folder.Rest().Journal.FlushedIndex);
    }

    [Fact]
    public void A_pinned_snapshot_is_not_deleted_until_its_last_reader_unpins_it()
    {
        var folder = StorageHarness.Founded().Append(1, "a").Rest();
        var old = folder.TakeSnapshot(1, "old").Number;
        folder.SnapshotFiles.Pin(old);
        folder.SnapshotFiles.Pin(old);
        folder.Append(1, "b").Settle();
        folder.TakeSnapshot(1, "new");
        folder.SnapshotFiles.Unpin(old, folder.Effects);
        folder.Settle();
        Assert.True(folder.Disk.Has(DiskFileKind.Snapshot, old));
        folder.SnapshotFiles.Unpin(old, folder.Effects);
        folder.Settle();
        Assert.False(folder.Disk.Has(DiskFileKind.Snapshot, old));
        Assert.Equal(0, folder.SnapshotFiles.BytesOf(old));
        folder.SnapshotFiles.Pin(2);
        folder.SnapshotFiles.Unpin(2, folder.Effects);
        folder.Settle();
        Assert.True(folder.Disk.Has(DiskFileKind.Snapshot, 2));
    }

    [Fact]
    public void The_snapshot_sender_detects_any_corrupt_sector_before_the_transfer_completes()
    {
        var transfer = new Transfer(Records[..60]);
        for (var sector = 0; sector * CrashingDisk.SectorBytes < transfer.Source.Bytes; sector++)
        {
            var source = new SnapshotSource(transfer.Theirs, transfer.Source.Bytes, transfer.From.Tickets);
            transfer.From.Disk.Flip(DiskFileKind.Snapshot, transfer.Theirs.Number, sector);
            var how = SnapshotSourceResult.Ready;
            transfer.From.Others = (ticket, outcome, bytes) => how = source.Completed(ticket, outcome, bytes);
            transfer.Begin();
            while (how == SnapshotSourceResult.Ready && source.Read(source.Offset + source.Length, 5000, transfer.From.Effects))
            {
                transfer.From.Settle();
                if (how == SnapshotSourceResult.Ready)
                    transfer.Take(source.Offset, transfer.From.Disk[DiskFileKind.Snapshot, transfer.Theirs.Number]
                        [(int)source.Offset..(int)(source.Offset + source.Length)]);
            }
            Assert.Equal(SnapshotSourceResult.Corrupt, how);
            Assert.Contains("snapshot 1, offset ", source.Problem);
            Assert.Equal(SnapshotProgress.Writing, transfer.Receiver.Progress);
            transfer.Receiver.Abandon("the source is corrupt", transfer.To.Effects);
            transfer.To.Settle();
            transfer.From.Disk.Flip(DiskFileKind.Snapshot, transfer.Theirs.Number, sector);
        }
    }

    [Theory]
    [InlineData(DiskOutcome.Missing)]
    [InlineData(DiskOutcome.Failed)]
    public void The_snapshot_sender_reports_an_unreadable_file_as_corrupt(DiskOutcome outcome)
    {
        var transfer = new Transfer("one");
        transfer.From.Disk.OutcomeOf = effect => effect.Kind == EffectKind.DiskRead ? outcome : DiskOutcome.Done;
        Assert.Equal(SnapshotSourceResult.Corrupt, transfer.Read(0, 1000, out _));
        Assert.Contains("could not be read", transfer.Source.Problem);
    }

    [Fact]
    public void The_snapshot_sender_rejects_a_request_to_start_in_the_middle_of_a_chunk()
    {
        var transfer = new Transfer(Records);
        Assert.Equal(SnapshotSourceResult.Misplaced, transfer.Read(1234, 1000, out _));
        Assert.Equal(SnapshotSourceResult.Misplaced, transfer.Read(transfer.Source.Bytes, 1000, out _));
        Assert.Equal(SnapshotSourceResult.Ready, transfer.Read(0, 1000, out _));
    }

    [Fact]
    public void Snapshot_pieces_can_be_resent_and_the_receiver_ignores_duplicate_or_out_of_order_ones()
    {
        var transfer = new Transfer(Records[..60]);
        transfer.Begin();
        var sent = new List<(long Offset, byte[] Bytes)>();
        for (var next = 0L; next < transfer.Source.Bytes; next = transfer.Source.End)
        {
            Assert.Equal(SnapshotSourceResult.Ready, transfer.Read(next, 1000, out _));
            // Read the same piece again, as the sender does when a message is lost.
            Assert.Equal(SnapshotSourceResult.Ready, transfer.Read(next, 1000, out var again));
            sent.Add((transfer.Source.Offset, again!));
        }
        for (var i = 0; i < sent.Count; i++)
        {
            for (var other = 0; other < sent.Count; other++)
                if (other != i)
                    Assert.Equal(SnapshotReceiveResult.NotNext, transfer.Take(sent[other].Offset, sent[other].Bytes));
            Assert.Equal(SnapshotReceiveResult.Taken, transfer.Take(sent[i].Offset, sent[i].Bytes));
        }
        transfer.AssertReceived();
    }

    [Fact]
    public void A_snapshot_receiver_with_a_full_disk_abandons_the_transfer_and_deletes_the_file()
    {
        var transfer = new Transfer(Records);
        transfer.Begin();
        transfer.Read(0, 1 << 20, out var portion);
        transfer.To.Disk.OutcomeOf = effect => effect.Kind == EffectKind.DiskWrite ? DiskOutcome.Full : DiskOutcome.Done;
        Assert.Equal(SnapshotReceiveResult.Taken, transfer.Take(0, portion!));
        Assert.Equal(SnapshotProgress.Abandoned, transfer.Receiver.Progress);
        Assert.Contains("no space left", transfer.Receiver.Failure);
        Assert.Equal(SnapshotReceiveResult.Abandoned, transfer.Take(transfer.Receiver.Wanted, portion!));
        Assert.False(transfer.To.Disk.Has(DiskFileKind.Snapshot, transfer.Receiver.Pointer.Number));
        Assert.True(transfer.Receiver.Idle);
        transfer.To.Disk.OutcomeOf = _ => DiskOutcome.Done;
        transfer.Begin();
        transfer.Finish(100_000);
        transfer.AssertReceived();
    }

    [Fact]
    public void The_snapshot_receiver_applies_backpressure_while_too_many_bytes_wait_for_the_disk()
    {
        var transfer = new Transfer(new string('L', 3 << 20));
        transfer.Begin();
        transfer.Read(0, 4 << 20, out var portion);
        Assert.Equal(SnapshotReceiveResult.Taken, transfer.Receiver.Take(0, portion!, transfer.To.Effects));
        Assert.True(transfer.Receiver.IsFull);
        transfer.To.Settle();
        Assert.False(transfer.Receiver.IsFull);
    }

    [Fact]
    public void A_snapshot_transfer_is_abandoned_on_an_oversized_chunk_a_wrong_log_position_or_a_wrong_state_checksum()
    {
        var transfer = new Transfer(new string('L', Transfer.ChunkBytesMax));
        transfer.Begin();
        transfer.Read(0, 1000, out var portion);
        Assert.Equal(SnapshotReceiveResult.Abandoned, transfer.Take(0, portion!));
        Assert.Contains("exceeds this member's size limit", transfer.Receiver.Failure);

        transfer = new Transfer("one");
        transfer.Read(0, 1000, out portion);
        transfer.Receiver.Begin(new(2, new(new(99), new(3), 4)), transfer.Theirs.Number, new RecordingSink());
        Assert.Equal(SnapshotReceiveResult.Abandoned, transfer.Take(0, portion!));
        Assert.Contains("a different position", transfer.Receiver.Failure);

        var writer = new SnapshotWriter(1 << 20, new());
        var effects = new Effects();
        writer.Begin(transfer.Theirs, "state"u8);
        writer.End("wrong"u8);
        writer.Submit(effects);
        transfer = new Transfer("one");
        transfer.Begin();
        Assert.Equal(SnapshotReceiveResult.Abandoned, transfer.Take(0, effects.Bytes(effects[0]).ToArray()));
        Assert.Contains("is inconsistent", transfer.Receiver.Failure);
    }

    [Fact]
    public void A_snapshot_transfer_is_abandoned_if_the_same_chunk_keeps_arriving_corrupted()
    {
        var transfer = new Transfer("one");
        transfer.Begin();
        transfer.Read(0, 1000, out var portion);
        portion![45] ^= 1;
        for (var i = 0; i < SnapshotReceiver.CorruptedMax; i++)
            Assert.Equal(SnapshotReceiveResult.Corrupted, transfer.Take(0, portion));
        Assert.Equal(SnapshotReceiveResult.Abandoned, transfer.Take(0, portion));
        Assert.True(transfer.Receiver.Idle);
    }

    private enum Operation { Send, Lose, Repeat, Spoil, Break, Resume, StartOver }

    private static readonly Gen<(Operation Deed, int Length, int At)> GenDeed = Gen.Select(Gen.Frequency(
        (8, Gen.Const(Operation.Send)), (1, Gen.Const(Operation.Lose)), (1, Gen.Const(Operation.Repeat)), (1, Gen.Const(Operation.Spoil)),
        (1, Gen.Const(Operation.Break)), (1, Gen.Const(Operation.Resume)), (1, Gen.Const(Operation.StartOver))),
        Gen.OneOf(Gen.Int[40, 3000], Gen.Int[40, 400_000]), Gen.Int[0, 1 << 20]);

    [Fact]
    public void A_received_snapshot_equals_its_source_despite_lost_duplicated_and_corrupted_messages()
    {
        var genRecords = Gen.OneOf(Gen.Int[0, 900].Array[0, 30], Gen.Int[0, 300_000].Array[0, 6]);
        Gen.Select(genRecords, GenDeed.Array[0, 40], Gen.Int[40, 500_000]).Sample((lengths, operations, last) =>
        {
            var transfer = new Transfer([.. lengths.Select((length, i) => new string((char)('a' + i % 26), length))]);
            transfer.Begin();
            var next = 0L;   // the offset that the sender will send next
            foreach (var (operation, length, at) in operations)
            {
                if (transfer.Receiver.Progress != SnapshotProgress.Writing)
                    break;
                switch (operation)
                {
                    case Operation.Break:
                        next = transfer.Receiver.Bytes;
                        continue;
                    case Operation.StartOver:
                        transfer.Receiver.Abandon("another leader", transfer.To.Effects);
                        transfer.To.Settle();
                        transfer.Begin();
                        continue;
                }
                if (transfer.Read(next, length, out var portion) != SnapshotSourceResult.Ready)
                {
                    next = 0;
                    continue;
                }
                if (operation == Operation.Spoil)
                    portion![at % portion.Length] ^= (byte)(1 << at % 8);
                if (operation != Operation.Lose)
                    transfer.Take(transfer.Source.Offset, portion!);
                if (operation == Operation.Repeat)
                    transfer.Take(transfer.Source.Offset, portion!);
                next = operation == Operation.Resume ? transfer.Receiver.Wanted : transfer.Source.Offset + transfer.Source.Length;
                if (transfer.Receiver.Wanted < next || operation == Operation.Repeat)
                    next = transfer.Receiver.Wanted;
            }
            if (transfer.Receiver.Progress == SnapshotProgress.Abandoned)
                transfer.Begin();
            // The receiver must ignore a piece at an unexpected offset. Finish then resumes from the offset that the receiver reports.
            if (transfer.Receiver.Progress == SnapshotProgress.Writing)
                Assert.Equal(SnapshotReceiveResult.NotNext, transfer.Take(-1, []));
            transfer.Finish(last);
            transfer.AssertReceived();
        }, iter: 60, print: run => $"[{string.Join(' ', run.Item1)}] {string.Join(' ', run.Item2)} {run.Item3}");
    }

    [Fact]
    public void A_read_error_while_loading_a_snapshot_is_not_reported_as_corruption()
    {
        var effects = new Effects();
        var loader = new SnapshotLoader(new(Number: 3, Bytes: 1000), new RecordingSink(), new());
        loader.Begin(effects);
        loader.Completed(effects[0].Ticket, DiskOutcome.Failed, [], effects);
        Assert.Equal("snapshot 3 could not be read at offset 0.", loader.Failure);
    }
}
