using System.CommandLine;
using System.ComponentModel;
using static Quorate.Bench.Growth.Metric;

namespace Quorate.Bench.Growth;

/// <summary>Measures recipes and commands at two sizes, and their peers at the larger one. Prints the table of docs/growth.md.</summary>
internal static class GrowthTable
{
    private const int Factor = 10;

    private delegate Task<Usage> Load(Lab lab, int size);

    private static Row[] Rows =>
    [
        new("http", "call", 100, "instances", DiscoveryLoads.Call, [ClientCpu], new("Microsoft's discovery", DiscoveryLoads.MicrosoftCall)),
        new("change", "change", 1000, "instances", DiscoveryLoads.Change, [ClientCpu], ServiceCache),
        new("http-change", "change", 1000, "instances", DiscoveryLoads.ChangeBehindHttpClient, [ClientCpu], ServiceCache),
        new("dns", "query", 1000, "instances", DiscoveryLoads.Query, [ClientCpu]),
        new("counter", "add", 30, "callers", RecipeLoads.Counter, [Requests, Time], Curator("DistributedAtomicLong", "counter")),
        new("counter-clients", "add", 30, "clients", RecipeLoads.CounterOfClients, [Requests, Time],
            Curator("DistributedAtomicLong", "counter-clients")),
        new("dequeue", "item", 1000, "items", RecipeLoads.Dequeue, [Cpu], Curator("SimpleDistributedQueue", "dequeue", FillQueue)),
        new("consumers", "item", 100, "items", RecipeLoads.Consumers, [Requests, Time],
            Curator("SimpleDistributedQueue", "consumers", FillQueue)),
        new("lock", "handover", 100, "waiters", RecipeLoads.Lock, [Cpu, Time], Curator("InterProcessMutex", "lock")),
        new("barrier", "participant", 30, "participants", RecipeLoads.Barrier, [Cpu], Curator("DistributedDoubleBarrier", "barrier")),
        new("cache", "znode", 1000, "znodes", RecipeLoads.Cache, [Cpu], Curator("TreeCache", "cache", FillTree)),
        new("walk", "znode", 1000, "znodes", RecipeLoads.Walk, [ClientCpu], Curator("TreeCache", "walk", FillTree)),
        new("jobs", "stopped job", 100, "jobs", RecipeLoads.StopJobs, [ClientCpu, Time]) { Rounds = 1 },
        new("ls", "znode", 2000, "znodes", CommandLoads.List, [Time], new("zkCli", CommandLoads.ZkCliList)) { Rounds = 1 },
        new("delete", "znode", 2000, "znodes", CommandLoads.Delete, [Time], new("zkCli", CommandLoads.ZkCliDelete)) { Rounds = 1 },
        new("inspect", "znode", 100_000, "znodes", CommandLoads.Inspect, [Memory], TheServer) { Rounds = 1 },
        new("inspect-json", "znode", 100_000, "znodes", CommandLoads.InspectAsJson, [Memory], TheServer) { Rounds = 1 },
        new("history", "write", 240, "writes", CommandLoads.History, [Memory]) { Rounds = 1 },
    ];

    private static Peer ServiceCache => Curator("ServiceCache", "change", static (server, path, size) => server.FillService(path, size));

    private static Peer TheServer => new("the server", CommandLoads.ServerOfInspection);

    public static Task<int> Run(string[] arguments)
    {
        var names = new Argument<string[]>("ROW") { Description = "The rows to measure. Default: all." };
        names.AcceptOnlyFromAmong([.. Rows.Select(static row => row.Name)]);
        var quorate = VerbOptions.Quorate();
        var port = VerbOptions.Number("--first-port", 23400);
        var alone = new Option<bool>("--without-peers") { Description = "Measure only Quorate, which needs no Java." };
        var command = new Command("growth", "Measures recipes and commands at two sizes.") { names, quorate, port, alone };
        command.SetAction(async (parsed, cancel) =>
        {
            var wanted = parsed.GetValue(names) ?? [];
            await using var lab = new Lab(parsed.GetValue(quorate)!.FullName, parsed.GetValue(port), cancel);
            Console.WriteLine("| row | figure | size | usual | ten times | growth | peer | its figure | times better |");
            Console.WriteLine("|---|---|---|--:|--:|--:|---|--:|--:|");
            try
            {
                foreach (var row in Rows.Where(row => wanted is [] || wanted.Contains(row.Name)))
                    await Print(parsed.GetValue(alone) ? row with { Peer = null } : row, lab).WaitAsync(cancel);
                return 0;
            }
            catch (Exception problem) when (problem is IOException or Win32Exception)
            {
                await Console.Error.WriteLineAsync($"The benchmark has failed: {problem.Message}");
                return 1;
            }
        });
        return command.Parse(arguments).InvokeAsync();
    }

    private static async Task Print(Row row, Lab lab)
    {
        List<Usage> usual = [], large = [], peer = [];
        // The rounds alternate, so that a busy moment of the machine affects all columns alike.
        for (var round = 0; round < row.Rounds; round++)
        {
            usual.Add(await row.Load(lab, row.Size));
            large.Add(await row.Load(lab, Factor * row.Size));
            if (row.Peer is not null)
                peer.Add(await row.Peer.Load(lab, Factor * row.Size));
        }
        foreach (var metric in row.Metrics)
        {
            var (small, ours) = (usual.Min(metric.Of), large.Min(metric.Of));
            var figure = metric == Memory ? metric.Name : $"{metric.Name} per {row.Unit}";
            var theirs = peer.Select(metric.Of).DefaultIfEmpty().Min();
            var comparison = row.Peer is null ? "– | – | –" : $"{row.Peer.Name} | {metric.Format(theirs)} | **{theirs / ours:0.0}**";
            Console.WriteLine($"| `{row.Name}` | {figure} | {row.Size:N0} {row.Of} | {metric.Format(small)} | {metric.Format(ours)} "
                + $"| {ours / small:0.0} | {comparison} |");
        }
    }

    private static Peer Curator(string recipe, string load, Func<Server, string, int, Task>? fill = null) =>
        new(recipe, async (lab, size) =>
        {
            var zooKeeper = await lab.ZooKeeper();
            var path = zooKeeper.NewPath();
            if (fill is not null)
                await fill(zooKeeper, path, size);
            return await (await lab.Curator()).Measure(load, path, size);
        });

    private static Task FillQueue(Server server, string path, int size) => server.Fill(path, size, static n => $"qn-{n:D10}");

    private static Task FillTree(Server server, string path, int size) => server.FillTree(path, size);

    private sealed record Peer(string Name, Load Load);

    /// <param name="Name">The name on the command line.</param>
    /// <param name="Unit">What the figures are divided by.</param>
    /// <param name="Size">The usual size.</param>
    /// <param name="Of">What the size counts.</param>
    /// <param name="Load">Runs the row once with Quorate.</param>
    /// <param name="Metrics">The figures to print.</param>
    /// <param name="Peer">Another product that does the same job.</param>
    private sealed record Row(string Name, string Unit, int Size, string Of, Load Load, Metric[] Metrics, Peer? Peer = null)
    {
        /// <summary>The best round counts, so the others serve as warm-up for the JIT compilers.</summary>
        public int Rounds { get; init; } = 3;
    }
}
