using System.Globalization;
using System.Text;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Clients whose list of servers begins with an isolated member. They must soon reach another one.</summary>
[Slow]
public sealed class UnreachableServerTests(UnreachableServerTests.CutOffMember ensemble)
    : IClassFixture<UnreachableServerTests.CutOffMember>
{
    /// <summary>
    /// Without help of the server, a client stays with a silent server for at least a third of the session timeout, and the Go client for
    /// nearly seven session timeouts. That is longer than this limit. So if a client reaches another member in time, the server has
    /// disconnected it.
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

    /// <summary>Prints the table of bench/docs/zookeeper.md. It takes some minutes and checks nothing.</summary>
    [Fact(Explicit = true)]
    public async Task Measure()
    {
        var table = new StringBuilder("| client | before | now | ZooKeeper |\n|---|---:|---:|---:|\n");
        await using var before = Trio.OnAnyLinks();   // without disconnecting clients
        await using var now = Trio.OnAnyLinks(("quorate.leaderlessTimeout", "3000"));
        await using var zooKeeper = Trio.OfZooKeeperInNamespaces();
        var lists = new List<string>();
        foreach (var trio in (Trio[])[before, now, zooKeeper])
            lists.Add(await WithOneCutOff(trio));
        await Task.Delay(TimeSpan.FromSeconds(5), Cancel);   // all three were without a leader for longer than any timeout
        foreach (var client in ClientUnderTest.All)
        {
            table.Append(CultureInfo.InvariantCulture, $"| {client.Name} |");
            foreach (var list in lists)
                table.Append(CultureInfo.InvariantCulture, $" {(await client.Serve(list, UsualSession, Cancel)).TotalSeconds:f2} |");
            table.AppendLine();
        }
        TestContext.Current.TestOutputHelper!.WriteLine(table.ToString());
    }

    /// <summary>Starts three members and isolates the leader. Returns their addresses, the leader's first.</summary>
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

    /// <summary>Three members. The first test isolates one of them.</summary>
    public sealed class CutOffMember : IAsyncDisposable
    {
        private readonly Trio _trio = Trio.OnAnyLinks(("quorate.leaderlessTimeout", "3000"));
        private string? _endpoints;

        internal async Task<string> Endpoints() => _endpoints ??= await WithOneCutOff(_trio);

        public ValueTask DisposeAsync() => _trio.DisposeAsync();
    }
}
