using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

public class CodecProperties
{
    private static readonly Gen<LogPosition> GenPosition =
        Gen.Select(Gen.ULong, Gen.UInt, Gen.ULong, (index, term, chain) => new LogPosition(new(index), new(term), chain));

    [Fact]
    public void A_journal_record_is_read_back_as_written()
    {
        Gen.Select(GenPosition, Gen.Long, Gen.ULong, Gen.ULong, Gen.UInt, Gen.ULong, Gen.Byte.Array[0, 300]).Sample(
            (position, time, commit, flushed, segment, diskId, body) =>
            {
                var entry = new JournalEntry(position.Index, position.Term, new(time), new(commit), position.Chain, body.Length,
                    Crc32C.Of(body), new(flushed));
                var record = new byte[JournalRecord.SizeOf(body.Length)];
                record.AsSpan().Fill(0xcc);
                JournalRecord.Write(record, entry, body);
                JournalRecord.Seal(record, segment, new(flushed), JournalRecord.SaltOf(diskId));
                Assert.True(JournalRecord.TryRead(record, segment, JournalRecord.SaltOf(diskId), out var read));
                Assert.Equal(entry, read);
                Assert.True(body.AsSpan().SequenceEqual(JournalRecord.Body(record, read)));
                Assert.Equal(0, record.Length % JournalRecord.Alignment);
            });
    }

    [Fact]
    public void A_journal_record_header_with_any_flipped_bit_is_rejected()
    {
        var record = new byte[JournalRecord.HeaderBytes];
        JournalRecord.Write(record, new(new(1), new(2), new(3), new(4), 5, 0, 0, new(6)), []);
        JournalRecord.Seal(record, 7, new(6), 8);
        for (var bit = 0; bit < 8 * record.Length; bit++)
        {
            record[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.False(JournalRecord.TryRead(record, 7, 8, out _));
            record[bit / 8] ^= (byte)(1 << (bit % 8));
        }
    }

    [Fact]
    public void A_segment_header_and_a_tail_mark_are_read_back_as_written()
    {
        Gen.Select(GenPosition, Gen.ULong[1, ulong.MaxValue], Gen.ULong).Sample((position, number, diskId) =>
        {
            var sector = new byte[SegmentHeader.Bytes];
            var header = new SegmentHeader(number, diskId, position);
            header.Write(sector);
            Assert.Equal(BlockCondition.Valid, SegmentHeader.Read(sector, number, out var read));
            Assert.Equal(header, read);
            Assert.Equal(BlockCondition.Corrupt, SegmentHeader.Read(sector, number - 1, out _));

            var mark = new TailMarkState(number, position, diskId);
            mark.Write(sector);
            Assert.Equal(BlockCondition.Valid, TailMarkState.Read(sector, out var readMark));
            Assert.Equal(mark, readMark);
            Assert.Equal(BlockCondition.Corrupt, SegmentHeader.Read(sector, number, out _));
        });
    }

    [Fact]
    public void A_snapshot_chunk_header_is_read_back_as_written()
    {
        Gen.Select(Gen.Enum<SnapshotChunkKind>(), Gen.ULong, Gen.UInt, Gen.Int[0, int.MaxValue], Gen.UInt).Sample((kind, snapshot, number,
            length, checksum) =>
        {
            var bytes = new byte[SnapshotChunk.HeaderBytes];
            var chunk = new SnapshotChunk(kind, snapshot, number, length, checksum);
            chunk.Write(bytes);
            Assert.Equal(BlockCondition.Valid, SnapshotChunk.Read(bytes, out var read));
            Assert.Equal(chunk, read);
            for (var at = 0; at < bytes.Length; at++)
            {
                bytes[at] ^= 1;
                Assert.Equal(BlockCondition.Corrupt, SnapshotChunk.Read(bytes, out _));
                bytes[at] ^= 1;
            }
        });
    }

    [Fact]
    public void No_storage_decoder_accepts_random_bytes()
    {
        Gen.Byte.Array[0, 600].Sample(bytes =>
        {
            Assert.NotEqual(BlockCondition.Valid, SegmentHeader.Read(bytes, 1, out _));
            Assert.NotEqual(BlockCondition.Valid, TailMarkState.Read(bytes, out _));
            Assert.NotEqual(BlockCondition.Valid, SuperblockImage.Read(bytes, 0, out _));
            Assert.NotEqual(BlockCondition.Valid, SnapshotChunk.Read(bytes, out _));
            Assert.False(JournalRecord.TryRead(bytes, 1, 0, out _));
        });
    }

    [Fact]
    public void The_chained_checksum_depends_on_the_previous_checksum_and_every_field_of_the_entry()
    {
        // Exclude time 0: it marks transactions imported from ZooKeeper, whose chain value depends on the index alone.
        var times = Gen.Long.Where(static time => time != 0);
        Gen.Select(Gen.ULong, Gen.ULong, Gen.UInt, times, Gen.Byte.Array[1, 40], Gen.Int[0, 4]).Sample((previous, index, term, time,
            body, part) =>
        {
            var chain = Chain.Next(previous, new(index), new(term), new(time), body);
            Assert.Equal(chain, Chain.Next(previous, new(index), new(term), new(time), Crc32C.Of(body), body.Length));
            var changed = body.ToArray();
            changed[0] ^= 1;
            Assert.NotEqual(chain, part switch
            {
                0 => Chain.Next(previous + 1, new(index), new(term), new(time), body),
                1 => Chain.Next(previous, new(index + 1), new(term), new(time), body),
                2 => Chain.Next(previous, new(index), new(term + 1), new(time), body),
                3 => Chain.Next(previous, new(index), new(term), new(time + 1), body),
                _ => Chain.Next(previous, new(index), new(term), new(time), changed),
            });
        });
    }

    [Fact]
    public void A_disk_request_ticket_identifies_the_requesting_component_and_is_never_reused()
    {
        var tickets = new DiskTickets();
        var seen = new HashSet<ulong>();
        DiskFileKind[] owners =
            [DiskFileKind.Superblock, DiskFileKind.TailMark, DiskFileKind.Journal, DiskFileKind.Snapshot, DiskTickets.Recovery];
        foreach (var owner in owners)
            for (var i = 0; i < 100; i++)
            {
                var ticket = tickets.Next(owner);
                Assert.Equal(owner, DiskTickets.OwnerOf(ticket));
                Assert.True(seen.Add(ticket.Value));
            }
    }
}
