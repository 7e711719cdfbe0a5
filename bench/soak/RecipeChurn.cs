namespace Quorate.Bench.Soak;

/// <summary>
/// Short workloads that each use one client recipe once. The soak test and the retention test repeat them to detect leaks.
/// </summary>
internal sealed class RecipeChurn(
    QuorateConnection connection, ServiceRegistry registry, TreeCache quietCache, ServiceView quietView, ServiceView busyView)
{
    private const string Raised = "/churn/raised", Cached = "/churn/cached";

    /// <summary>Stalled readers that stay open as long as the connection, to expose any memory that they retain.</summary>
    private readonly List<IAsyncDisposable> _residents = [];

    /// <summary>
    /// Uses a recipe once. <paramref name="number"/> differs on every call, to make fresh znode names, and <paramref name="cancel"/> aborts
    /// a call that hangs.
    /// </summary>
    public delegate Task Use(RecipeChurn churn, int number, CancellationToken cancel);

    public static IReadOnlyDictionary<string, Use> Uses { get; } = new Dictionary<string, Use>
    {
        ["lock"] = static (churn, n, cancel) => Contend(churn, n, churn.Connection.Lock($"/churn/lock-{n}").AcquireAsync, cancel),
        ["read-write lock"] = static (churn, n, cancel) =>
            Contend(churn, n, churn.Connection.ReadWriteLock($"/churn/rw-{n}").AcquireWriteLockAsync, cancel),
        ["semaphore"] = static (churn, n, cancel) =>
            Contend(churn, n, churn.Connection.Semaphore($"/churn/permit-{n}", permits: 1).AcquireAsync, cancel),
        ["election"] = static (churn, n, cancel) => churn.Lead(n, cancel),
        ["leader observer"] = static (churn, n, cancel) => churn.ObserveLeader(n, cancel),
        ["registration"] = static (churn, n, cancel) => churn.Register(n, cancel),
        ["new service"] = static (churn, n, cancel) => churn.Discover(n, cancel),
        ["service reader"] = static (churn, n, cancel) => churn.ReadQuietView(n, cancel),
        ["group"] = static (churn, n, cancel) => churn.Join(n, cancel),
        ["cache"] = static (churn, n, cancel) => churn.ChangeCache(n, cancel),
        ["cache reader"] = static (churn, n, cancel) => churn.ReadQuietCache(n, cancel),
        ["queue"] = static (churn, n, cancel) => churn.Dequeue(n, cancel),
        ["barrier"] = static (churn, n, cancel) => churn.WaitAtBarriers(n, cancel),
        ["double barrier"] = static (churn, n, cancel) => churn.EnterAndLeave(n, cancel),
        ["counter"] = static async (churn, _, cancel) => await churn.Connection.Counter("/churn/counter").AddAsync(1, cancel),
        ["persistent watch"] = static (churn, n, cancel) => churn.Watch(n, cancel),
        ["session reader"] = static (churn, n, cancel) => churn.AbandonReader(n, churn.Connection.GetSessionsAsync, cancel),
    };

    private QuorateConnection Connection => connection;

    public static async Task<RecipeChurn> Open(QuorateConnection connection, ServiceRegistry registry, CancellationToken cancel)
    {
        await connection.EnsureExistsAsync(Raised, cancel);
        await connection.EnsureExistsAsync(Cached, cancel);
        var quiet = await connection.OpenTreeCacheAsync("/churn/quiet", cancellationToken: cancel);
        var churn = new RecipeChurn(connection, registry, quiet, registry.GetView("quiet"), registry.GetView("busy"));
        var cache = await connection.OpenTreeCacheAsync(Cached, cancellationToken: cancel);
        await churn.AddStalledReader(cache.ReadSnapshotsAsync(CancellationToken.None));
        await churn.AddStalledReader(connection.GetSessionsAsync(CancellationToken.None));
        return churn;
    }

    private async Task AddStalledReader<T>(IAsyncEnumerable<T> items)
    {
        var reader = items.GetAsyncEnumerator();
        _residents.Add(reader);
        await reader.MoveNextAsync();
    }

    private static async Task Contend(
        RecipeChurn churn, int n, Func<TimeSpan?, CancellationToken, ValueTask<LockLease>> acquire, CancellationToken cancel)
    {
        await using var held = await acquire(null, cancel);
        await churn.Abandon(n, async gone => await (await acquire(null, gone)).DisposeAsync(), cancel);
    }

    private async Task Lead(int n, CancellationToken cancel)
    {
        await using var election = connection.Election($"/churn/election-{n}");
        var leadership = await election.AcquireLeadershipAsync(cancel);
        leadership.ResignAfter(TimeSpan.FromDays(1));
        await AbandonReader(n, election.WatchLeaderAsync, cancel);
    }

    private async Task ObserveLeader(int n, CancellationToken cancel)
    {
        await using var election = connection.Election($"/churn/vacant-{n}");
        await AbandonReader(n, election.WatchLeaderAsync, cancel);
    }

    private async Task Register(int n, CancellationToken cancel)
    {
        await using var registration = await registry.RegisterAsync(InstanceOf(busyView.Service, n), cancel);
        await registration.UpdateAsync(registration.Instance with { Weight = 2 }, cancel);
        busyView.BeginCall()?.Dispose();
    }

    private async Task Discover(int n, CancellationToken cancel)
    {
        await using var registration = await registry.RegisterAsync(InstanceOf($"preview-{n}", n), cancel);
        await using var view = await registry.DiscoverAsync(registration.Instance.Service, cancel);
    }

    private Task ReadQuietView(int n, CancellationToken cancel) => AbandonReader(n, quietView.ReadChangesAsync, cancel);

    private Task ReadQuietCache(int n, CancellationToken cancel) => AbandonReader(n, quietCache.ReadChangesAsync, cancel);

    private async Task Join(int n, CancellationToken cancel)
    {
        await using var member = await connection.JoinGroupAsync("/churn/group", $"member-{n}", cancellationToken: cancel);
        await AbandonReader(n, member.ReadChangesAsync, cancel);
    }

    private async Task ChangeCache(int n, CancellationToken cancel)
    {
        await connection.SetDataAsync(Cached, new byte[1000], cancellationToken: cancel);
        await using var brief = await connection.OpenTreeCacheAsync($"/churn/absent-{n}", cancellationToken: cancel);
    }

    private async Task Dequeue(int n, CancellationToken cancel)
    {
        var queue = connection.Queue($"/churn/queue-{n}");
        await queue.EnqueueAsync(new byte[10], cancel);
        await queue.DequeueAsync(cancel);
        await Abandon(n, async gone => await queue.DequeueAsync(gone), cancel);
    }

    private async Task WaitAtBarriers(int n, CancellationToken cancel)
    {
        await connection.Barrier($"/churn/lifted-{n}").WaitAsync(cancel);
        await Abandon(n, async gone => await connection.Barrier(Raised).WaitAsync(gone), cancel);
    }

    private async Task EnterAndLeave(int n, CancellationToken cancel)
    {
        var alone = connection.DoubleBarrier($"/churn/alone-{n}", participants: 1);
        await alone.EnterAsync(cancel);
        var late = connection.DoubleBarrier($"/churn/alone-{n}", participants: 1);
        await Abandon(n, async gone => await late.EnterAsync(gone), cancel);
        await alone.LeaveAsync(cancel);
    }

    private async Task Watch(int n, CancellationToken cancel)
    {
        await using var watch = await connection.WatchAsync($"/churn/never-{n}", isRecursive: n % 2 == 0, cancel);
        await connection.Barrier(watch.Path).WaitAsync(cancel);
        await AbandonReader(n, _ => watch, cancel);
    }

    private Task AbandonReader<T>(int n, Func<CancellationToken, IAsyncEnumerable<T>> read, CancellationToken cancel) =>
        Abandon(n, async gone => await read(gone).CountAsync(gone), cancel);

    /// <summary>Starts a wait, and cancels it after a varying number of round trips, to exercise cancellation at every step.</summary>
    private async Task Abandon(int n, Func<CancellationToken, Task> wait, CancellationToken cancel)
    {
        using var gone = new CancellationTokenSource();
        var waiting = wait(gone.Token);
        try
        {
            for (var trip = 0; trip < n % 11; trip++)
                await connection.ExistsAsync("/", cancel);
        }
        finally
        {
            await gone.CancelAsync();
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        if (!waiting.IsCanceled)
            await waiting;
    }

    private static ServiceInstance InstanceOf(string service, int n) =>
        new() { Service = service, Endpoint = new($"http://10.{(byte)(n >> 16)}.{(byte)(n >> 8)}.{(byte)n}:80") };
}
