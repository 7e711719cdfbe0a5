using System.Globalization;
using System.Text;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests that a client quickly fails over when the first server in its connection string is partitioned from the cluster.
/// </summary>
[Slow]
public sealed class UnreachableServerTests(UnreachableServerTests.CutOffMember ensemble)
    : IClassFixture<UnreachableServerTests.CutOffMember>
{
    /// <summary>
    /// The session timeout for the test, and the time within which a client must be served. On its own, a client waits on a silent server
    /// for at least a third of its session timeout (the Go client for nearly seven timeouts), which is longer than <c>Bound</c>. Meeting
    /// the bound therefore proves that the isolated server disconnected the client.
    /// </summary>
    private static readonly TimeSpan LongSession = TimeSpan.FromSeconds(300), Bound = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan UsualSession = TimeSpan.FromSeconds(10);

    public static TheoryData<string> Clients => [.. ClientUnderTest.All.Select(static client => client.Name)];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_client_is_served_soon_although_the_first_server_of_its_list_is_unreachable(string name)
    {
        var client = ClientUnderTest.All.Single(client => client.Name == name);
        Assert.InRange(await client.Serve(await ensemble.Endpoints(), LongSession, Cancel), TimeSpan.Zero, Bound);
    }

    /// <summary>
    /// Measures each client's failover time, and prints the table for bench/docs/zookeeper.md. It takes several minutes and asserts
    /// nothing.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task Measure()
    {
        var table = new StringBuilder("| client | before | now | ZooKeeper |\n|---|---:|---:|---:|\n");
        await using var before = Trio.OnAnyLinks();   // the baseline: a leaderless member keeps its clients connected
        await using var now = Trio.OnAnyLinks(("quorate.leaderlessTimeout", "3000"));
        await using var zooKeeper = Trio.OfZooKeeperInNamespaces();
        var lists = new List<string>();
        foreach (var trio in (Trio[])[before, now, zooKeeper])
            lists.Add(await WithOneCutOff(trio));
        // Wait until the isolated member of each cluster has been leaderless for longer than its timeouts.
        await Task.Delay(TimeSpan.FromSeconds(5), Cancel);
        foreach (var client in ClientUnderTest.All)
        {
            table.Append(CultureInfo.InvariantCulture, $"| {client.Name} |");
            foreach (var list in lists)
                table.Append(CultureInfo.InvariantCulture, $" {(await client.Serve(list, UsualSession, Cancel)).TotalSeconds:f2} |");
            table.AppendLine();
        }
        TestContext.Current.TestOutputHelper!.WriteLine(table.ToString());
    }

    /// <summary>Starts the cluster and isolates its leader. Returns a connection string that lists the isolated member first.</summary>
    private static async Task<string> WithOneCutOff(Trio trio)
    {
        await trio.Start(Cancel);
        var lonely = await trio.Leader(Cancel);
        var others = trio.Others(lonely);
        trio.Cut(lonely, others);
        await trio.Leader(Cancel, others);
        await trio.Until(async () => await lonely.Mode(Cancel) is null, "the member that is cut off serves no more", Cancel);
        return string.Join(',', ((ServerProcess[])[lonely, .. others]).Select(static member => member.Endpoint));
    }

    /// <summary>A shared fixture with a three-member cluster in which one member is isolated. It is set up on first use.</summary>
    public sealed class CutOffMember : IAsyncDisposable
    {
        private readonly Trio _trio = Trio.OnAnyLinks(("quorate.leaderlessTimeout", "3000"));
        private string? _endpoints;

        internal async Task<string> Endpoints() => _endpoints ??= await WithOneCutOff(_trio);

        public ValueTask DisposeAsync() => _trio.DisposeAsync();
    }
}
