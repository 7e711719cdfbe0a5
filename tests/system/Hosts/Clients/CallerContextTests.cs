using Microsoft.Extensions.Hosting;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Memory;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests that the client does not depend on its caller's synchronization context or task scheduler. It must work whether the calling thread
/// keeps running, blocks on the result, or has exited.
/// </summary>
public sealed class CallerContextTests : IDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private QuorateOptions Options => new()
    {
        ConnectionString = "member-1/app",
        CreateChroot = true,
        Transport = new MemoryTransport(_ensemble),
        ConnectTimeout = TestTimeout,
        SessionTimeout = TimeSpan.FromSeconds(40),
    };

    public void Dispose() => _ensemble.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_client_never_posts_its_own_continuations_to_the_callers_context_or_scheduler(bool hasContext)
    {
        using var thread = new CallerThread(hasContext);
        foreach (var call in Calls())
            await (await thread.Run(call).WaitAsync(TestTimeout, Cancel)).WaitAsync(TestTimeout, Cancel);
        Assert.Equal(0, thread.Posts);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Blocking_synchronously_on_a_client_call_does_not_deadlock(bool hasContext)
    {
        using var thread = new CallerThread(hasContext);
        foreach (var call in Calls())
            Assert.True(await thread.Run(() => call().Wait(TestTimeout, Cancel)).WaitAsync(Cancel));
    }

    [Fact]
    public async Task Application_code_resumes_on_its_synchronization_context_after_awaiting_the_client()
    {
        using var thread = new CallerThread();
        var (before, after) = await await thread.Run(async () =>
        {
            var before = Environment.CurrentManagedThreadId;
            await using var client = await QuorateSession.ConnectAsync(Options, Cancel);
            await using var hold = await client.Lock("/lock").AcquireAsync(cancellationToken: Cancel);
            return (before, Environment.CurrentManagedThreadId);
        });
        Assert.Equal(before, after);
    }

    [Fact]
    public async Task A_service_registration_is_restored_after_session_expiry_even_if_its_creating_thread_has_exited()
    {
        using var thread = new CallerThread();
        var connection = await thread.Run(() => new QuorateConnection(Options));
        await using var disposing = connection;
        var registration = await await thread.Run(() => new ServiceRegistry(connection).RegisterAsync(Order, Cancel).AsTask());
        thread.End();

        var former = connection.Current!;
        _ensemble.ExpireSession(former.Id);
        await former.Ended.WaitAsync(TestTimeout, Cancel);
        var client = await connection.GetSessionAsync(Cancel).AsTask().WaitAsync(TestTimeout, Cancel);
        while (await client.WatchExistsAsync(registration.Path, Cancel) is { Value: null } missing)
            await missing.Changed.WaitAsync(TestTimeout, Cancel);
        while (registration.State != RegistrationState.Registered)
            await Task.Delay(5, Cancel);
        await registration.DisposeAsync().AsTask().WaitAsync(TestTimeout, Cancel);
    }

    [Fact]
    public async Task An_embedded_server_does_not_use_the_synchronization_context_that_started_it()
    {
        var folder = Directory.CreateTempSubdirectory("quorate-");
        var port = ServerProcess.FreePort();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddQuorateServer(new ServerOptions { DataDir = folder.FullName, Clients = new("127.0.0.1", port, "clientPort") });
        using var thread = new CallerThread();
        using (var host = builder.Build())
        {
            await thread.Run(() => host.StartAsync(Cancel).Wait(TestTimeout, Cancel)).WaitAsync(Cancel);
            await using (var client = await QuorateSession.ConnectAsync($"127.0.0.1:{port}", Cancel))
                await client.CreateAsync("/a", cancellationToken: Cancel);
            Assert.True(await thread.Run(() => host.StopAsync(Cancel).Wait(TestTimeout, Cancel)).WaitAsync(Cancel));
        }
        Assert.Equal(0, thread.Posts);
        folder.Delete(recursive: true);
    }

    private static ServiceInstance Order => new() { Service = "orderService", Endpoint = new("http://10.0.0.7:8080") };

    /// <summary>
    /// Returns a sample call for each part of the client API. They must run in order, because later calls use objects that earlier ones
    /// create.
    /// </summary>
    private List<Func<Task>> Calls()
    {
        QuorateSession client = null!;
        QuorateConnection connection = null!;
        var disposables = new Stack<IAsyncDisposable>();

        Func<Task> Keep<T>(Func<ValueTask<T>> open, Action<T>? use = null)
            where T : IAsyncDisposable => async () =>
            {
                var opened = await open().ConfigureAwait(false);
                disposables.Push(opened);
                use?.Invoke(opened);
            };

        async Task DisposeAll()
        {
            while (disposables.TryPop(out var disposable))
                await disposable.DisposeAsync().ConfigureAwait(false);
            await client.DisposeAsync().ConfigureAwait(false);
        }

        async Task ReadFirst<T>(IAsyncEnumerable<T> items)
        {
            await foreach (var _ in items.ConfigureAwait(false))
                return;
        }

        async Task TimeOut(Task waiting)
        {
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Assert.IsType<TimeoutException>(waiting.Exception?.InnerException);
        }

        return
        [
            async () => client = await QuorateSession.ConnectAsync(Options, Cancel).ConfigureAwait(false),
            () => client.EnsureExistsAsync("/a/b/c", Cancel).AsTask(),
            () => client.Transaction().SetData("/a", "1"u8.ToArray()).CommitAsync(Cancel).AsTask(),
            () => client.ReadBatch().GetData("/a").ReadAsync(Cancel).AsTask(),
            () => client.WatchDataAsync("/a", Cancel).AsTask(),
            Keep(() => client.WatchAsync("/a", cancellationToken: Cancel)),
            Keep(() => client.Lock("/lock").AcquireAsync(cancellationToken: Cancel)),
            Keep(() => client.ReadWriteLock("/table").AcquireReadLockAsync(cancellationToken: Cancel)),
            Keep(() => client.Semaphore("/lanes", permits: 2).AcquireAsync(cancellationToken: Cancel)),
            () => TimeOut(client.Lock("/lock").AcquireAsync(TimeSpan.FromMilliseconds(20), Cancel).AsTask()),
            Keep(() => client.Election("/master").AcquireLeadershipAsync(Cancel)),
            () => client.Counter("/counter").AddAsync(1, Cancel).AsTask(),
            () => client.Queue("/queue").EnqueueAsync("1"u8.ToArray(), Cancel).AsTask(),
            () => client.Queue("/queue").DequeueAsync(Cancel).AsTask(),
            () => client.Barrier("/barrier").RaiseAsync(Cancel).AsTask(),
            () => client.Barrier("/barrier").LiftAsync(Cancel).AsTask(),
            () => client.Barrier("/barrier").WaitAsync(Cancel).AsTask(),
            () => client.DoubleBarrier("/together", participants: 1).EnterAsync(Cancel).AsTask(),
            Keep(() => ValueTask.FromResult(connection = new(Options))),
            () => connection.GetSessionAsync(Cancel).AsTask(),
            () => connection.EnsureExistsAsync("/a/d", Cancel).AsTask(),
            () => connection.Transaction().Delete("/a/d").CommitAsync(Cancel).AsTask(),
            () => ReadFirst(connection.GetSessionsAsync(Cancel)),
            Keep(() => new ServiceRegistry(connection).RegisterAsync(Order, Cancel)),
            Keep(() => new ServiceRegistry(connection).DiscoverAsync("orderService", Cancel)),
            Keep(() => connection.JoinGroupAsync("/group", "me", cancellationToken: Cancel)),
            Keep(() => connection.OpenTreeCacheAsync("/a", cancellationToken: Cancel)),
            DisposeAll,
        ];
    }
}
