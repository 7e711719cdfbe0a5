using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Recipes;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests how leases and pending waits end, and which exceptions callers get, against an in-memory cluster.</summary>
public class LeaseTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static QuorateOptions At(MemoryEnsemble ensemble, TimeProvider? time = null) => new()
    {
        ConnectionString = "member-1",
        Transport = time is null ? new MemoryTransport(ensemble) : new TransportWithClock(new MemoryTransport(ensemble), time),
        ConnectTimeout = TestTimeout,
        CloseTimeout = TestTimeout,
        SessionTimeout = TimeSpan.FromSeconds(40),
    };

    [Fact]
    public async Task Timeouts_up_to_TimeSpan_MaxValue_are_accepted()
    {
        using var ensemble = MemoryEnsemble.Start();
        var options = At(ensemble) with { ConnectTimeout = TimeSpan.MaxValue, CloseTimeout = TimeSpan.MaxValue };
        await using var client = await QuorateSession.ConnectAsync(options, Cancel);
        foreach (var timeout in (TimeSpan[])[TimeSpan.MaxValue, TimeSpan.FromDays(100), TimeSpan.FromDays(10_000_000)])
        {
            await using var held = await client.Lock("/l").AcquireAsync(timeout, Cancel);
            await using var read = await client.ReadWriteLock("/r").AcquireReadLockAsync(timeout, Cancel);
            Assert.True(held.MayAct && read.MayAct);
        }
    }

    [Fact]
    public async Task Reply_bytes_per_lock_waiter_do_not_grow_with_the_number_of_waiters_in_the_session()
    {
        const int Waiters = 300;
        using var ensemble = MemoryEnsemble.Start();
        var transport = new BreakableTransport(new MemoryTransport(ensemble));
        await using var client = await QuorateSession.ConnectAsync(At(ensemble) with { Transport = transport }, Cancel);
        var first = await client.Lock("/l").AcquireAsync(cancellationToken: Cancel);
        var waiting = Enumerable.Range(0, Waiters).Select(_ => client.Lock("/l").AcquireAsync(null, Cancel).AsTask()).ToList();
        await first.DisposeAsync();
        foreach (var next in waiting)
            await (await next.WaitAsync(TestTimeout, Cancel)).DisposeAsync();
        // One listing of all waiters takes 18,000 bytes, so this bound fails if each waiter lists them separately.
        Assert.InRange(transport.BytesReceived, 1, Waiters * 1500);
    }

    [Fact]
    public async Task EnsureExists_retries_if_the_parent_is_deleted_concurrently()
    {
        var results = new Queue<ErrorCode>([ErrorCode.NodeExists, ErrorCode.NoNode, ErrorCode.Ok, ErrorCode.Ok]);
        var server = new ScriptedServer
        {
            Answer = (xid, op) => op == OpCode.Create
                ? ScriptedServer.Reply(xid, (int)results.Dequeue()).ToArray()
                : ScriptedServer.Reply(xid).ToArray(),
        };
        await using var client =
            await QuorateSession.ConnectAsync(new QuorateOptions { ConnectionString = "a", Transport = server }, Cancel);
        await client.EnsureExistsAsync("/jobs/nightly", Cancel);
        Assert.Empty(results);
    }

    [Fact]
    public async Task Disposing_a_client_ends_its_leases_immediately_with_reason_SessionOver()
    {
        using var ensemble = MemoryEnsemble.Start();
        var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        var held = await client.Lock("/l").AcquireAsync(cancellationToken: Cancel);
        var waiting = client.Lock("/l").AcquireAsync(cancellationToken: Cancel);
        var before = client.Now;
        await client.DisposeAsync();
        Assert.Equal((LeaseEndReason.SessionOver, false), (held.EndReason, held.MayAct));
        Assert.InRange(held.Handle.Deadline.Ticks, before.Ticks, client.Now.Ticks);
        await held.CancellationToken.WhenFired();
        var over = await Assert.ThrowsAsync<SessionExpiredException>(() => waiting.AsTask());
        Assert.Equal("/l", over.Path);
        Assert.Contains("closed by this client", over.Message, StringComparison.Ordinal);
        Assert.Equal(SessionState.Closed, await client.Ended.WaitAsync(TestTimeout, Cancel));
    }

    [Fact]
    public async Task Session_expiry_ends_leases_and_fails_waiters_with_an_error_that_names_the_path_and_remedy()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var other = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        await using var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        await using var theirs = await other.Lock("/theirs").AcquireAsync(cancellationToken: Cancel);
        await using var office = await other.Election("/office").AcquireLeadershipAsync(Cancel);
        await other.Barrier("/gate").RaiseAsync(Cancel);
        var held = await client.Lock("/ours").AcquireAsync(cancellationToken: Cancel);
        (Task Waiting, string Path)[] all =
        [
            (client.Lock("/theirs").AcquireAsync(cancellationToken: Cancel).AsTask(), "/theirs"),
            (client.Election("/office").AcquireLeadershipAsync(Cancel).AsTask(), "/office"),
            (client.Barrier("/gate").WaitAsync(Cancel).AsTask(), "/gate"),
            (client.Queue("/q").DequeueAsync(Cancel).AsTask(), "/q/items"),
        ];
        while (!await client.HasWatchAsync("/q/items", WatcherType.Children, Cancel))
            await Task.Delay(5, Cancel);
        ensemble.ExpireSession(client.Id);
        foreach (var (waiting, path) in all)
        {
            var over = await Assert.ThrowsAsync<SessionExpiredException>(() => waiting.WaitAsync(TestTimeout, Cancel));
            Assert.Equal(path, over.Path);
            Assert.Contains(path, over.Message, StringComparison.Ordinal);
            Assert.Contains("new session", over.Message, StringComparison.Ordinal);
        }
        await held.CancellationToken.WhenFired();
        Assert.False(held.MayAct);
        // The client may see either the session expiry or the deletion of its znode first.
        Assert.True(held.EndReason is LeaseEndReason.SessionOver or LeaseEndReason.Deleted, held.EndReason.ToString());
        Assert.InRange(held.Handle.Deadline.Ticks, 1, client.Now.Ticks);
    }

    [Fact]
    public async Task An_oversized_recipe_request_fails_with_an_error_about_the_clients_own_limit()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(At(ensemble) with { MaxRequestBytes = 200_000 }, Cancel);
        var gate = client.Lock("/l", new() { Data = new byte[200_000] });
        var refusal = await Assert.ThrowsAsync<QuorateException>(() => gate.AcquireAsync(cancellationToken: Cancel).AsTask());
        Assert.Equal("/l", refusal.Path);
        Assert.Contains("MaxRequestBytes", refusal.Message, StringComparison.Ordinal);
        await using var connection = new QuorateConnection(At(ensemble) with { MaxRequestBytes = 200_000 });
        var tooLong = await Assert.ThrowsAsync<RequestTooLongException>(
            () => connection.JoinGroupAsync("/g", "me", new byte[200_000], Cancel).AsTask());
        Assert.Equal("/g/me", tooLong.Path);
    }

    [Fact]
    public async Task A_lease_whose_fence_passes_during_machine_suspend_is_cancelled_within_a_second_of_resuming()
    {
        using var ensemble = MemoryEnsemble.Start();
        var time = new SuspendableTime();
        // The client may be reconnecting when it is disposed. The test clock does not advance by itself, so a nonzero CloseTimeout would
        // never elapse.
        await using var client = await QuorateSession.ConnectAsync(At(ensemble, time) with { CloseTimeout = TimeSpan.Zero }, Cancel);
        await using var held = await client.Lock("/l").AcquireAsync(cancellationToken: Cancel);
        time.Sleep(TimeSpan.FromHours(1));
        Assert.Equal((LeaseEndReason.Fenced, false), (held.EndReason, held.MayAct));
        time.Pass(TimeSpan.FromSeconds(1));
        await held.CancellationToken.WhenFired().WaitAsync(TestTimeout, Cancel);
    }

    [Fact]
    public async Task A_client_polls_its_fence_every_second_only_while_it_holds_a_lease()
    {
        using var ensemble = MemoryEnsemble.Start();
        var time = new SuspendableTime();
        var second = TimeSpan.FromSeconds(1);
        await using var client = await QuorateSession.ConnectAsync(At(ensemble, time), Cancel);
        Assert.True(time.Next > second);
        var held = await client.Lock("/l").AcquireAsync(cancellationToken: Cancel);
        // Reading MayAct takes the client's internal lock, so it waits until the client has set the timer that is checked next.
        Assert.True(held.MayAct);
        Assert.True(time.Next <= second);
        await held.DisposeAsync();
        time.Pass(second);
        Assert.True(time.Next > second);
    }

    private sealed class TransportWithClock(ClientTransport inner, TimeProvider time) : ClientTransport
    {
        internal override TimeProvider Time => time;

        internal override IClientLink Connect(ServerAddress server, ILinkOwner owner) => inner.Connect(server, owner);
    }
}
