using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Quorate.Bench.Growth;

/// <summary>The rows of the recipes. CuratorLoads.java does the same work with Curator.</summary>
internal static class RecipeLoads
{
    private const int Dequeues = 200, ConsumerCount = 12, Sessions = 10, Handovers = 1000, WalkedZnodes = 500_000;

    public static Task<Usage> Counter(Lab lab, int size) => Add(lab, clients: 1, callers: size);

    public static Task<Usage> CounterOfClients(Lab lab, int size) => Add(lab, clients: size, callers: size);

    public static Task<Usage> Dequeue(Lab lab, int size) => WithClients(lab, 1, async (server, path, clients) =>
    {
        await Enqueue(server, path, size);
        var queue = clients[0].Queue(path);
        return await server.Measure(async () =>
        {
            for (var i = 0; i < Dequeues; i++)
                await queue.DequeueAsync();
            return Dequeues;
        });
    });

    public static Task<Usage> Consumers(Lab lab, int size) => WithClients(lab, ConsumerCount, async (server, path, clients) =>
    {
        await Enqueue(server, path, size);
        return await server.Measure(() => All(ConsumerCount, async n =>
        {
            var queue = clients[n].Queue(path);
            var taken = 0;
            while (await queue.TryDequeueAsync() is not null)
                taken++;
            return taken;
        }));
    });

    public static Task<Usage> Lock(Lab lab, int size) => WithClients(lab, Sessions, (server, path, clients) => server.Measure(
        () => All(size, async n =>
        {
            for (var i = 0; i < Handovers / size; i++)
                await (await clients[n % Sessions].Lock(path).AcquireAsync()).DisposeAsync();
            return Handovers / size;
        })));

    public static Task<Usage> Barrier(Lab lab, int size) => WithClients(lab, Sessions, (server, path, clients) => server.Measure(
        () => All(size, async n =>
        {
            var barrier = clients[n % Sessions].DoubleBarrier(path, size);
            await barrier.EnterAsync();
            await barrier.LeaveAsync();
            return 1;
        })));

    public static Task<Usage> Cache(Lab lab, int size) => WithClients(lab, 1, async (server, path, clients) =>
    {
        await server.FillTree(path, size);
        return await server.Measure(async () =>
        {
            await using var cache = await clients[0].OpenTreeCacheAsync(path);
            return cache.Snapshot.Count;
        });
    });

    public static Task<Usage> Walk(Lab lab, int size) => WithClients(lab, 1, async (server, path, clients) =>
    {
        await server.FillTree(path, size);
        await using var cache = await clients[0].OpenTreeCacheAsync(path);
        return await server.Measure(() => Task.FromResult(Enumerable.Range(0, WalkedZnodes / size).Sum(_ => Count(path))));

        int Count(string parent) => 1 + cache.Snapshot.Children(parent).Sum(child => Count($"{parent}/{child}"));
    });

    public static async Task<Usage> StopJobs(Lab lab, int size)
    {
        var server = await lab.Quorate();
        var path = server.NewPath();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        var runs = new SemaphoreSlim(0);
        builder.Services.AddSingleton(runs).AddQuorateClient(options => options.ConnectionString = server.Address);
        for (var n = 0; n < size; n++)
            builder.Services.AddScheduledJob<Job>($"{path}/{n}", "*/5 * * * * *");
        var host = builder.Build();
        await host.StartAsync();
        for (var n = 0; n < size; n++)
            await runs.WaitAsync();
        return await server.Measure(async () =>
        {
            await host.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
            return size;
        });
    }

    private static Task<Usage> Add(Lab lab, int clients, int callers) => WithClients(lab, clients, async (server, path, connections) =>
    {
        await server.Client.Counter(path).AddAsync(0);
        return await server.Measure(() => All(callers, async n =>
        {
            await connections[n % clients].Counter(path).AddAsync(1);
            return 1;
        }));
    });

    private static async Task Enqueue(Server server, string path, int size)
    {
        var queue = server.Client.Queue(path);
        foreach (var some in Enumerable.Range(0, size).Chunk(500))
            await Task.WhenAll(some.Select(_ => queue.EnqueueAsync(new byte[50]).AsTask()));
    }

    /// <summary>Runs concurrent workers, and adds up their units.</summary>
    private static async Task<int> All(int workers, Func<int, Task<int>> work) =>
        (await Task.WhenAll(Enumerable.Range(0, workers).Select(work))).Sum();

    private static async Task<Usage> WithClients(Lab lab, int count, Func<Server, string, QuorateConnection[], Task<Usage>> run)
    {
        var server = await lab.Quorate();
        var clients = Enumerable.Range(0, count).Select(_ => server.Connect()).ToArray();
        await Task.WhenAll(clients.Select(static client => client.GetSessionAsync().AsTask()));
        var usage = await run(server, server.NewPath(), clients);
        await Task.WhenAll(clients.Select(static client => client.DisposeAsync().AsTask()));
        return usage;
    }

    private sealed class Job(SemaphoreSlim runs) : IScheduledJob
    {
        public ValueTask RunAsync(ScheduledRun run)
        {
            runs.Release();
            return default;
        }
    }
}
