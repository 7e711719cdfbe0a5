using System.Text;
using Microsoft.Extensions.Configuration;
using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Recipes;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests that pending client calls complete when they are cancelled, when the session ends, or when the client is disposed. No call may
/// hang, and no task exception may go unobserved.
/// </summary>
[Collection("alone")]
public class EndingTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static QuorateOptions At(MemoryEnsemble ensemble) => new()
    {
        ConnectionString = "member-1",
        Transport = new MemoryTransport(ensemble),
        ConnectTimeout = TestTimeout,
        CloseTimeout = TimeSpan.FromMilliseconds(20),
    };

    /// <summary>Returns a delegate for each kind of request that the given session can send.</summary>
    private static IEnumerable<Func<CancellationToken, Task>> Everything(QuorateSession client)
    {
        byte[] data = [1];
        yield return cancel => client.CreateAsync("/a", data, cancellationToken: cancel).AsTask();
        yield return cancel => client.CreateAsync("/a", kind: ZnodeKind.Container, cancellationToken: cancel).AsTask();
        yield return cancel =>
            client.CreateAsync("/a", kind: ZnodeKind.PersistentTtl, timeToLive: TimeSpan.FromHours(1), cancellationToken: cancel).AsTask();
        yield return cancel => client.DeleteAsync("/a", cancellationToken: cancel).AsTask();
        yield return cancel => client.ExistsAsync("/a", cancel).AsTask();
        yield return cancel => client.GetDataAsync("/a", cancel).AsTask();
        yield return cancel => client.SetDataAsync("/a", data, cancellationToken: cancel).AsTask();
        yield return cancel => client.GetChildrenAsync("/a", cancel).AsTask();
        yield return cancel => client.CountDescendantsAsync("/a", cancel).AsTask();
        yield return cancel => client.GetEphemeralsAsync("/a", cancel).AsTask();
        yield return cancel => client.GetAclAsync("/a", cancel).AsTask();
        yield return cancel => client.SetAclAsync("/a", AclRule.Open, cancellationToken: cancel).AsTask();
        yield return cancel => client.SyncAsync(cancel).AsTask();
        yield return cancel => client.AddAuthAsync("digest", "a:b"u8.ToArray(), cancel).AsTask();
        yield return cancel => client.WhoAmIAsync(cancel).AsTask();
        yield return cancel => client.GetConfigAsync(cancel).AsTask();
        yield return cancel => client.ReconfigAsync(new() { Leaving = [1] }, cancel).AsTask();
        yield return cancel => client.Transaction().Delete("/a").CommitAsync(cancel).AsTask();
        yield return cancel => client.ReadBatch().GetData("/a").ReadAsync(cancel).AsTask();
        yield return cancel => client.WatchDataAsync("/a", cancel).AsTask();
        yield return cancel => client.WatchChildrenAsync("/a", cancel).AsTask();
        yield return cancel => client.WatchExistsAsync("/a", cancel).AsTask();
        yield return cancel => client.WatchConfigAsync(cancel).AsTask();
        yield return cancel => client.WatchAsync("/a", cancellationToken: cancel).AsTask();
        yield return cancel => client.HasWatchAsync("/a", WatcherType.Any, cancel).AsTask();
        yield return cancel => client.RemoveWatchesAsync("/a", WatcherType.Any, cancel).AsTask();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_call_ends_when_its_token_is_cancelled(bool isConnected)
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        if (isConnected)
            ensemble.Members[0].Pause();
        else
            ensemble.Members[0].Kill();
        using var timeout = new CancellationTokenSource();
        var asked = Everything(client).Select(ask => ask(timeout.Token)).ToArray();
        await timeout.CancelAsync();
        foreach (var (request, i) in asked.Select(static (request, i) => (request, i)))
            if (isConnected)
                Assert.True(
                    await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request.WaitAsync(TestTimeout, Cancel)) is not null,
                    $"request {i}");
            else
                Assert.True(await Record.ExceptionAsync(() => request.WaitAsync(TestTimeout, Cancel)) is OperationCanceledException
                    or ConnectionLossException or UnknownOutcomeException, $"request {i}");
        foreach (var ask in Everything(client))
            Assert.True(ask(timeout.Token).IsCanceled, "a token that was cancelled before the call");
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => QuorateSession.ConnectAsync(At(ensemble), new CancellationToken(canceled: true)).AsTask());
    }

    [Fact]
    public async Task Every_call_on_an_expired_session_throws_and_advises_opening_a_new_session()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        ensemble.ExpireSession(client.Id);
        await client.Ended.WaitAsync(TestTimeout, Cancel);
        foreach (var ask in Everything(client))
        {
            var expired = await Assert.ThrowsAsync<SessionExpiredException>(() => ask(Cancel));
            Assert.Contains("new session", expired.Message, StringComparison.Ordinal);
        }
        Assert.Equal(0, client.FenceAt.Ticks);
        // QuorateConnection disposes an expired session automatically. Callers that still hold it must keep getting
        // SessionExpiredException, and not ObjectDisposedException.
        await client.DisposeAsync();
        foreach (var ask in Everything(client))
            await Assert.ThrowsAsync<SessionExpiredException>(() => ask(Cancel));
        await Assert.ThrowsAsync<SessionExpiredException>(() => client.Lock("/late").AcquireAsync(cancellationToken: Cancel).AsTask());
    }

    [Fact]
    public async Task Cancelling_a_connect_does_not_wait_for_the_session_to_be_closed()
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var server = new ScriptedServer
        {
            Answer = (xid, op) =>
            {
                if (op == OpCode.Exists)
                    asked.TrySetResult();
                return op == OpCode.Ping ? ScriptedServer.Reply(xid).ToArray() : null;
            },
        };
        using var given = new CancellationTokenSource();
        var options = new QuorateOptions { ConnectionString = "played/chroot", Transport = server, CloseTimeout = TimeSpan.FromDays(1) };
        var connecting = QuorateSession.ConnectAsync(options, given.Token).AsTask();
        await asked.Task.WaitAsync(TestTimeout, Cancel);
        await given.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => connecting.WaitAsync(TestTimeout, Cancel));
    }

    [Fact]
    public async Task Disposing_the_client_during_concurrent_calls_leaves_no_call_hanging()
    {
        using var ensemble = MemoryEnsemble.Start();
        for (var round = 0; round < 20; round++)
        {
            var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
            var asking = Enumerable.Range(0, 8).Select(i => Task.Run(async () =>
            {
                using var given = new CancellationTokenSource();
                while (true)
                    try
                    {
                        var first = client.ExistsAsync("/", given.Token);
                        var second = client.GetChildrenAsync("/", Cancel);
                        if (i % 2 == 0)
                            await given.CancelAsync();
                        await first;
                        await second;
                    }
                    catch (OperationCanceledException) when (!Cancel.IsCancellationRequested)
                    {
                        given.TryReset();
                        if (given.IsCancellationRequested)
                            i = 1;
                    }
                    catch (Exception problem) when (problem is QuorateException or ObjectDisposedException)
                    {
                        return problem;
                    }
            }, Cancel)).ToArray();
            var disposing = client.DisposeAsync();
            foreach (var problem in await Task.WhenAll(asking).WaitAsync(TestTimeout, Cancel))
                Assert.True(problem is ConnectionLossException or UnknownOutcomeException or SessionExpiredException
                    or ObjectDisposedException,
                    problem.ToString());
            await disposing;
            Assert.Equal(SessionState.Closed, await client.Ended.WaitAsync(TestTimeout, Cancel));
        }
    }

    // Runs in its own process, because UnobservedTaskException is process-wide and would also report tasks of earlier tests.
    [Fact]
    public Task Abandoned_client_operations_raise_no_UnobservedTaskException() => OwnProcess.Run(static async () =>
    {
        var unobserved = new List<Exception>();
        void Note(object? sender, UnobservedTaskExceptionEventArgs what)
        {
            lock (unobserved)
                unobserved.Add(what.Exception);
        }
        TaskScheduler.UnobservedTaskException += Note;
        try
        {
            await AbandonSessions();
            await AbandonContenders();
            await AbandonConnections();
            for (var i = 0; i < 3; i++)
                Collect();
            await Task.Delay(50, Cancel);
            Collect();
        }
        finally
        {
            TaskScheduler.UnobservedTaskException -= Note;
        }
        Assert.Empty(unobserved);
    });

    /// <summary>
    /// Tries to provoke unobserved task exceptions with sessions that fail to open, are closed without a reply, or expire, while they have
    /// requests and watches that nobody awaits.
    /// </summary>
    private static async Task AbandonSessions()
    {
        using var ensemble = MemoryEnsemble.Start();
        ensemble.Members[0].Kill();
        await Assert.ThrowsAsync<ConnectionLossException>(
            () => QuorateSession.ConnectAsync(At(ensemble) with { ConnectTimeout = TimeSpan.FromMilliseconds(50) }, Cancel).AsTask());
        ensemble.Members[0].Restart();
        var noChroot = At(ensemble) with { ConnectionString = "member-1/none" };
        await Assert.ThrowsAsync<ArgumentException>(() => QuorateSession.ConnectAsync(noChroot, Cancel).AsTask());
        foreach (var ending in (Action<QuorateSession>[])[_ => { }, _ => ensemble.Members[0].Pause(),
            client => ensemble.ExpireSession(client.Id), _ => ensemble.Members[0].Kill()])
        {
            var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
            await client.WatchAsync("/w", cancellationToken: Cancel);
            var watch = await client.WatchAsync("/v", cancellationToken: Cancel);
            await client.WatchExistsAsync("/x", Cancel);
            await client.WatchChildrenAsync("/", Cancel);
#pragma warning disable CA2012 // The test deliberately does not await these calls.
            _ = client.GetDataAsync("/none", Cancel);
            _ = client.SyncAsync(Cancel);
#pragma warning restore CA2012
            ending(client);
            await client.DisposeAsync();
            await watch.DisposeAsync();
            Assert.True(
                client.Ended.IsCompleted
                    || await client.Ended.WaitAsync(TestTimeout, Cancel) is SessionState.Closed or SessionState.Expired);
            if (ensemble.Members[0].IsDown)
                ensemble.Members[0].Restart();
            ensemble.Members[0].Resume();
        }
    }

    /// <summary>
    /// Tries to provoke unobserved task exceptions by starting waits on locks, elections, barriers and queues, and then cancelling them or
    /// expiring their session.
    /// </summary>
    private static async Task AbandonContenders()
    {
        using var ensemble = MemoryEnsemble.Start();
        var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        await using var other = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        await other.Lock("/l").AcquireAsync(cancellationToken: Cancel);
        await other.Election("/e").AcquireLeadershipAsync(Cancel);
        await other.Barrier("/b").RaiseAsync(Cancel);
        Task[] Wait(CancellationToken cancel) =>
        [
            client.Lock("/l").AcquireAsync(cancellationToken: cancel).AsTask(),
            client.Election("/e").AcquireLeadershipAsync(cancel).AsTask(),
            client.Barrier("/b").WaitAsync(cancel).AsTask(),
            client.Queue("/q").DequeueAsync(cancel).AsTask(),
            client.DoubleBarrier("/d", 2).EnterAsync(cancel).AsTask(),
        ];
        using var given = new CancellationTokenSource();
        var givenUp = Wait(given.Token);
        await client.SyncAsync(Cancel);
        await given.CancelAsync();
        foreach (var waiting in givenUp)
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.WaitAsync(TestTimeout, Cancel));
        await client.Lock("/mine").AcquireAsync(cancellationToken: Cancel);
        var lost = Wait(Cancel);
        await client.SyncAsync(Cancel);
        ensemble.ExpireSession(client.Id);
        foreach (var waiting in lost)
            await Assert.ThrowsAsync<SessionExpiredException>(() => waiting.WaitAsync(TestTimeout, Cancel));
        await client.DisposeAsync();
    }

    /// <summary>
    /// Tries to provoke unobserved task exceptions in <c>QuorateConnection</c> and the objects built on it (caches, registrations, groups
    /// and configuration) by stopping the server, expiring the session and disposing the connection.
    /// </summary>
    private static async Task AbandonConnections()
    {
        using var ensemble = MemoryEnsemble.Start();
        var connection = new QuorateConnection(At(ensemble) with { ConnectTimeout = TimeSpan.FromSeconds(2) });
        Task[] Begin(string name, CancellationToken cancel) =>
        [
            connection.GetSessionAsync(cancel).AsTask(), First(connection, cancel),
            connection.OpenTreeCacheAsync("/t", cancellationToken: cancel).AsTask(),
            new ServiceRegistry(connection).DiscoverAsync("s", cancel).AsTask(),
            new ServiceRegistry(connection).KnownNames(cancel).AsTask(),
            new ServiceRegistry(connection)
                .RegisterAsync(new() { Service = "s", Id = name, Endpoint = new("http://a:1") }, cancel).AsTask(),
            connection.JoinGroupAsync("/g", name, cancellationToken: cancel).AsTask(),
        ];
        ensemble.Members[0].Kill();
        using (var given = new CancellationTokenSource())
        {
            var givenUp = Begin("first", given.Token);
            await given.CancelAsync();
            foreach (var begun in givenUp)
                await Assert.ThrowsAnyAsync<OperationCanceledException>(() => begun.WaitAsync(TestTimeout, Cancel));
            await Assert.ThrowsAsync<ConnectionLossException>(async () => await connection.GetSessionAsync(Cancel));
        }
        ensemble.Members[0].Restart();
        await First(connection, Cancel).WaitAsync(TestTimeout, Cancel);
        await Task.WhenAll(Begin("second", Cancel)).WaitAsync(TestTimeout, Cancel);
        await connection.EnsureExistsAsync("/t", Cancel);
        var cache = await connection.OpenTreeCacheAsync("/t", cancellationToken: Cancel);
        using (var given = new CancellationTokenSource())
        {
            await using var snapshots = cache.ReadSnapshotsAsync(given.Token).GetAsyncEnumerator(Cancel);
            Assert.True(await snapshots.MoveNextAsync());
            var next = snapshots.MoveNextAsync();
            await given.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await next);
        }
        ensemble.ExpireSession(connection.Current!.Id);
        await connection.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await First(connection, Cancel));
        var unprepared = new QuorateConnection(At(ensemble)) { SessionOpened = _ => throw new InvalidDataException("unprepared") };
        await Assert.ThrowsAsync<InvalidDataException>(async () => await unprepared.GetSessionAsync(Cancel));
        await unprepared.DisposeAsync();
        using (var settings = new ConfigurationManager())
            settings.AddQuorate("/t", false, options => options.ConnectionString = ensemble.ConnectionString);
        ensemble.Members[0].Kill();
        foreach (var isOptional in (bool[])[false, true])
        {
            using var settings = new ConfigurationManager();
            void Configure(QuorateOptions options) =>
                (options.ConnectionString, options.ConnectTimeout) = (ensemble.ConnectionString, TimeSpan.FromMilliseconds(100));
            var refusal = Record.Exception(() => settings.AddQuorate("/t", isOptional, Configure));
            Assert.Equal(isOptional, refusal is null);
        }
    }

    private static async Task First(QuorateConnection connection, CancellationToken cancellation)
    {
        await foreach (var client in connection.GetSessionsAsync(cancellation))
            return;
    }

    private static void Collect()
    {
        GC.Collect();
        GC.WaitForPendingFinalizers();
    }

    [Fact]
    public async Task A_rejected_credential_ends_the_session_with_AuthFailedException()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        var refusal = await Assert.ThrowsAsync<AuthFailedException>(
            async () => await client.AddAuthAsync("unheard-of", Encoding.UTF8.GetBytes("x"), Cancel));
        Assert.Contains("rejected a credential", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(SessionState.AuthFailed, await client.Ended.WaitAsync(TestTimeout, Cancel));
        await Assert.ThrowsAsync<AuthFailedException>(async () => await client.ExistsAsync("/", Cancel));
    }
}

/// <summary>
/// An xunit collection for tests that measure process-wide state, such as allocations, and so must not run in parallel with other tests.
/// </summary>
[CollectionDefinition("alone", DisableParallelization = true)]
public static class WholeProcessTests;
