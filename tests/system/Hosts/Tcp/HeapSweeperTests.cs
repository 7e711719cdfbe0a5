using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

public class HeapSweeperTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData(384)]
    [InlineData(1536)]
    [InlineData(24_000)]
    public void With_a_full_tree_garbage_is_collected_before_the_runtime_compacts_at_90_percent_of_the_heap(long heapMiB)
    {
        var limits = MemoryBudgets.Apply(new(), heapMiB * MiB);
        var live = limits.StateBytes * 7 / 5 + limits.LogRingBytes;
        Assert.InRange(HeapSweeper.Threshold(live, smallObjectBytes: 10 * MiB), live + 64 * MiB, heapMiB * MiB * 3 / 4);
    }

    [Fact]
    public void A_heap_of_mostly_small_objects_is_not_collected_early() =>
        Assert.InRange(HeapSweeper.Threshold(500 * MiB, smallObjectBytes: 400 * MiB), 2000 * MiB, long.MaxValue);
}
