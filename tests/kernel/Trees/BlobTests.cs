using System.Runtime.InteropServices;
using CsCheck;
using Quorate.Kernel.Trees;

namespace Quorate.Tests.Trees;

public class BlobTests
{
    private static readonly Gen<int> Lengths =
        Gen.OneOf(Gen.Int[64, 300], Gen.Int[300, 16_384], Gen.Int[16_384, 140_000], Gen.Int[140_000, 1 << 20]);

    [Fact]
    public void A_stored_blob_can_be_read_until_it_is_freed() =>
        Gen.Select(Gen.Int[0, 3], Gen.OneOf(Gen.Int[0, 300], Gen.Int[0, 20_000]), Gen.Int[0, 999]).Array[1, 400].Sample(steps =>
        {
            var (blobs, model) = (new Blobs(), new List<(Blob Blob, byte[] Bytes)>());
            foreach (var (kind, length, pick) in steps)
            {
                if (kind == 0 && model.Count > 0)
                {
                    blobs.Free(model[pick % model.Count].Blob);
                    model.RemoveAt(pick % model.Count);
                }
                else
                {
                    var bytes = new byte[length];
                    Array.Fill(bytes, (byte)pick);
                    model.Add((blobs.Store(0, bytes), bytes));
                }
            }
            foreach (var (blob, bytes) in model)
                Assert.True(blobs[blob].SequenceEqual(bytes));
            Assert.Equal(model.Sum(m => (long)m.Bytes.Length), blobs.Bytes);
            Assert.Equal(model.Count(m => m.Bytes.Length > 0), blobs.Count);
            blobs.CheckInvariants();
            foreach (var (blob, _) in model)
                blobs.Free(blob);
            Assert.Equal((0L, 0), (blobs.Bytes, blobs.Count));
            blobs.CheckInvariants();
        });

    [Fact]
    public void Null_and_empty_blobs_are_distinct_and_take_no_memory()
    {
        var blobs = new Blobs();
        var (none, empty) = (blobs.Store(0, default, isNull: true), blobs.Store(0, default));
        Assert.True(none.IsNull);
        Assert.False(empty.IsNull);
        Assert.Equal((0, 0, 0L), (none.Size, empty.Size, blobs.RetainedBytes));
    }

    [Theory]
    [InlineData(37)]
    [InlineData(100)]
    [InlineData(256)]
    [InlineData(257)]
    [InlineData(1000)]
    [InlineData(5000)]
    [InlineData(16384)]
    [InlineData(16385)]
    [InlineData(65537)]
    [InlineData(524289)]
    public void Rounding_blob_sizes_up_wastes_at_most_14_percent(int length)
    {
        var blobs = new Blobs();
        while (blobs.Bytes < 10 << 20)
            blobs.Store(0, new byte[length]);
        Assert.InRange(blobs.RetainedBytes, blobs.Bytes, (long)(blobs.Bytes * 1.14) + sizeof(int) * blobs.Count);
    }

    [Fact]
    public void Blob_compaction_preserves_contents_and_releases_most_unused_memory() =>
        Gen.Select(Lengths, Gen.Int[2, 2000]).Array[2, 6].Sample(waves =>
        {
            var (blobs, owners) = (new Blobs(), new Owners());
            foreach (var (length, keptEach) in waves)
            {
                var (first, bytes) = (owners.Blobs.Count, new byte[length]);
                for (var owner = first; owner < first + (3 << 20) / length; owner++)
                {
                    Array.Fill(bytes, (byte)owner);
                    owners.Blobs.Add(blobs.Store(owner, bytes));
                }
                for (var owner = first; owner < owners.Blobs.Count; owner++)
                    if (owner % keptEach != 0)
                    {
                        blobs.Free(owners.Blobs[owner]);
                        owners.Blobs[owner] = default;
                        blobs.Compact(owners);
                    }
                Assert.InRange(blobs.RetainedBytes, blobs.Bytes, (blobs.Bytes + 11 * blobs.Count) * 6 / 5 + Blobs.SpareBytes);
            }
            for (var owner = 0; owner < owners.Blobs.Count; owner++)
                Assert.False(blobs[owners.Blobs[owner]].ContainsAnyExcept((byte)owner));
            blobs.CheckInvariants();
        }, iter: 40);

    [Fact]
    public void Compaction_releases_a_freed_value_of_many_megabytes()
    {
        var blobs = new Blobs();
        var bytes = new byte[17 << 20];
        bytes[^1] = 7;
        var blob = blobs.Store(0, bytes);
        Assert.True(blobs[blob].SequenceEqual(bytes));
        Assert.InRange(blobs.RetainedBytes, bytes.Length, bytes.Length * 9 / 8);
        blobs.Free(blob);
        blobs.Compact(new Owners());
        Assert.Equal(0, blobs.RetainedBytes);
        Assert.Equal(blob, blobs.Store(0, bytes));   // The released chunk's number is reused, so the new blob gets the same handle.
    }

    [Fact]
    public void Retained_memory_stays_bounded_while_a_blob_grows_through_all_size_classes()
    {
        var blobs = new Blobs();
        var bytes = new byte[1 << 20];
        for (var length = 1; length <= bytes.Length; length += length / 20 + 1)
        {
            blobs.Free(blobs.Store(0, bytes.AsSpan(0, length)));
            blobs.Compact(new Owners());
            Assert.InRange(blobs.RetainedBytes, 0, Blobs.SpareBytes);
        }
        blobs.CheckInvariants();
    }

    [Fact]
    public void Compaction_succeeds_while_all_size_classes_have_partly_used_chunks()
    {
        var blobs = new Blobs();
        var owners = new Owners();
        var bytes = new byte[140_000];
        for (var round = 0; round < 8; round++)
            for (var length = 1; length <= bytes.Length; length += length / 12 + 1)
            {
                owners.Blobs.Add(blobs.Store(owners.Blobs.Count, bytes.AsSpan(0, length)));
                blobs.Compact(owners);
            }

        for (var owner = 0; owner < owners.Blobs.Count; owner++)
        {
            blobs.Free(owners.Blobs[owner]);
            blobs.Compact(owners);
            Assert.InRange(blobs.RetainedBytes, blobs.Bytes, (blobs.Bytes + 11 * blobs.Count) * 6 / 5 + Blobs.SpareBytes);
        }
        blobs.CheckInvariants();
    }

    [Theory]
    [InlineData(16_385, 16_385, 100)]
    [InlineData(22_000, 38_000, 300)]
    [InlineData(70_000, 90_000, 200)]
    [InlineData(1_000_000, 1_040_000, 10)]
    public void Rewriting_large_values_reuses_their_memory(int shortest, int longest, int count)
    {
        var blobs = new Blobs();
        var owners = new Owners();
        var random = new Random(1);
        var bytes = new byte[longest];
        for (var owner = 0; owner < count; owner++)
            owners.Blobs.Add(Store(owner));

        var allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
        var written = 0L;
        for (var write = 0; write < 5 * count; write++)
        {
            var owner = random.Next(count);
            var replacement = Store(owner);
            blobs.Free(owners.Blobs[owner]);
            owners.Blobs[owner] = replacement;
            blobs.Compact(owners);
            written += replacement.Length;
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - allocatedBefore, 0, written / 10);
        for (var owner = 0; owner < count; owner++)
            Assert.False(blobs[owners.Blobs[owner]].ContainsAnyExcept((byte)owner));

        Blob Store(int owner)
        {
            Array.Fill(bytes, (byte)owner);
            return blobs.Store(owner, bytes.AsSpan(0, random.Next(shortest, longest + 1)));
        }
    }

    private sealed class Owners : IBlobOwners
    {
        public List<Blob> Blobs { get; } = [];

        public ref Blob ReferenceTo(uint place, int owner) => ref CollectionsMarshal.AsSpan(Blobs)[owner];
    }
}
