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
    public void A_full_tree_is_swept_before_the_runtime_compacts_at_nine_tenths_of_the_heap(long heapMiB)
    {
        var limits = MemoryBudgets.Apply(new(), heapMiB * MiB);
        var live = limits.StateBytes * 7 / 5 + limits.LogRingBytes;
        Assert.InRange(HeapSweeper.Threshold(live, smallObjectBytes: 10 * MiB), live + 64 * MiB, heapMiB * MiB * 3 / 4);
    }

    [Fact]
    public void A_heap_of_connections_gets_no_early_collection() =>
        Assert.InRange(HeapSweeper.Threshold(500 * MiB, smallObjectBytes: 400 * MiB), 2000 * MiB, long.MaxValue);
}
