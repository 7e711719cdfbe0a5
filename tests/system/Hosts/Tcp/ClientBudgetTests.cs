using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests how many watches and connections fit into the server's memory budget for clients, given the TCP host's per-connection cost.
/// </summary>
public sealed class ClientBudgetTests
{
    private const int Megabyte = 1 << 20;

    [Slow]
    [Fact]
    public void A_1_GiB_container_holds_two_million_watches_on_a_million_paths()
    {
        var table = new WatchTable(hashKey: 1);
        for (var i = 0; i < 2_000_000; i++)
            table.Set(i % 1000, System.Text.Encoding.UTF8.GetBytes($"/topics/tenant-namespace-topic-{i / 2:d7}"), WatchKinds.Data);
        var limit = SoloWorld.Serving(limits: MemoryBudgets.Apply(new(), 768 * Megabyte)).Server.ClientBudget!.Usage.Limit;
        Assert.InRange(Math.Max(table.Bytes, table.RetainedBytes) + 1000 * ClientMemory.PlainConnectionBytes, 0, limit);
    }

    /// <summary>The container sizes and connection counts are those promised in hosts/docs/operating/checklist.md#hardware.</summary>
    [Theory]
    [InlineData(256, 3500, 1600), InlineData(512, 8000, 3700), InlineData(1024, 17_000, 7900), InlineData(4096, 70_000, 33_000)]
    public void A_container_holds_as_many_connections_as_the_hardware_checklist_promises(long megabytes, int plain, int withTls)
    {
        var limit = SoloWorld.Serving(limits: MemoryBudgets.Apply(new(), megabytes * Megabyte / 4 * 3)).Server.ClientBudget!.Usage.Limit;
        Assert.InRange(Math.Max(plain * ClientMemory.PlainConnectionBytes, withTls * ClientMemory.TlsConnectionBytes), 0, limit);
    }
}
