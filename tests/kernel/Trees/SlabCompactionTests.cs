using CsCheck;
using Quorate.Kernel.Trees;

namespace Quorate.Tests.Trees;

/// <summary>Tests that compacting a slab allocator releases the memory of its free slots.</summary>
public class SlabCompactionTests
{
    private const int ElementBytes = 40, ChunkSlots = 1024;

    [Fact]
    public void Compaction_keeps_slot_contents_and_shrinks_memory_to_the_live_slots() =>
        Gen.Select(Gen.Int[0, 30_000], Gen.Int[0, 100], Gen.Int).Array[1, 5].Sample(static rounds =>
        {
            var slab = new Slab<ChildList>();
            var model = new Dictionary<int, int>();
            var serial = 0;
            var most = 0;
            foreach (var (taken, returnedPercent, seed) in rounds)
            {
                for (var i = 0; i < taken; i++)
                {
                    var slot = slab.Take();
                    slab[slot].Count = ++serial;
                    model.Add(slot, serial);
                }
                most = Math.Max(most, model.Count);
                var slots = model.Keys.ToArray();
                new Random(seed).Shuffle(slots);
                foreach (var slot in slots.Take(slots.Length * returnedPercent / 100))
                {
                    slab[slot].Count = 0;
                    slab.Return(slot);
                    model.Remove(slot);
                }
                slab.Compact();

                Assert.Equal((model.Count, most), (slab.Live, slab.HighWater));
                Assert.DoesNotContain(Enumerable.Range(0, most), slot => slab[slot].Count != model.GetValueOrDefault(slot));
                var positions = model.Count * 33 / 32 + Slab<ChildList>.SpareSlots + ChunkSlots;
                Assert.InRange(slab.RetainedBytes, 0, positions * (ElementBytes + sizeof(int)) + (most + ChunkSlots) * sizeof(int));
            }
        }, iter: 20);

    [Fact]
    public void Compaction_releases_the_hash_buckets_of_removed_slots()
    {
        const int Count = 8 * Slab<Znode>.SpareSlots;
        var slab = new Slab<Znode>();
        var chains = new HashChains<Znode>(slab);
        for (var hash = 0u; hash < Count; hash++)
        {
            var slot = slab.Take();
            slab[slot].Hash = hash;
            chains.Add(slot);
        }
        for (var slot = 0; slot < Count; slot++)
        {
            chains.Remove(slot);
            slab.Return(slot);
        }
        chains.Compact();
        Assert.InRange(chains.RetainedBytes, 0, Slab<Znode>.SpareSlots * sizeof(int));
    }
}
