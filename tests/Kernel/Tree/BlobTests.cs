using System.Runtime.InteropServices;
using CsCheck;
using Quorate.Kernel.Trees;

namespace Quorate.Tests.Trees;

public class BlobTests
{
    [Fact]
    public void Stored_data_can_be_read_until_it_is_freed() =>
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
    public void Null_differs_from_empty_and_neither_takes_memory()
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
    public void Rounding_wastes_little(int length)
    {
        var blobs = new Blobs();
        while (blobs.Bytes < 10 << 20)
            blobs.Store(0, new byte[length]);
        Assert.InRange(blobs.RetainedBytes, blobs.Bytes, (long)(blobs.Bytes * 1.14) + sizeof(int) * blobs.Count);
    }

    [Fact]
    public void Compaction_keeps_the_bytes_and_leaves_few_blocks_free() =>
        Gen.Select(Gen.OneOf(Gen.Int[64, 300], Gen.Int[300, 16_384]), Gen.Int[2, 2000]).Array[2, 6].Sample(waves =>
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
        }, iter: 20);

    [Fact]
    public void A_value_of_many_megabytes_has_its_own_array()
    {
        var blobs = new Blobs();
        var bytes = new byte[17 << 20];
        bytes[^1] = 7;
        var blob = blobs.Store(0, bytes);
        Assert.True(blobs[blob].SequenceEqual(bytes));
        Assert.Equal(bytes.Length, blobs.RetainedBytes);
        blobs.Free(blob);
        Assert.Equal(0, blobs.RetainedBytes);
        Assert.Equal(blob, blobs.Store(0, bytes));   // its number is reused
    }

    private sealed class Owners : IBlobOwners
    {
        public List<Blob> Blobs { get; } = [];

        public ref Blob ReferenceTo(uint place, int owner) => ref CollectionsMarshal.AsSpan(Blobs)[owner];
    }
}
