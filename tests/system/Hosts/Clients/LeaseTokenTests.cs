using System.Collections.Concurrent;
using Quorate.Hosts.Memory;
using Quorate.Tests.Clients;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests the cancellation tokens of leases, and which threads run their callbacks.</summary>
public sealed class LeaseTokenTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static QuorateOptions At(MemoryEnsemble ensemble) =>
        new() { ConnectionString = ensemble.ConnectionString, SessionTimeout = TimeSpan.FromSeconds(40) };

    [Fact]
    public async Task Tokens_that_are_cancelled_one_after_another_share_a_thread()
    {
        var started = 0;
        var threads = new CallbackThreads(Start, idleTime: TestTimeout);
        for (var token = 0; token < 100; token++)
        {
            threads.Post([static () => { }]);
            await threads.WhenIdle().WaitAsync(TestTimeout, Cancel);
        }
        Assert.Equal(1, started);

        void Start(Action run)
        {
            Interlocked.Increment(ref started);
            OwnThreads.StartForCallbacks(run);
        }
    }

    [Fact]
    public async Task Blocking_callbacks_do_not_delay_cancellation_and_use_a_bounded_number_of_threads()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        var unblocked = new TaskCompletionSource();
        var threads = new ConcurrentBag<bool>();
        var leases = await Task.WhenAll(Enumerable.Range(0, 50).Select(i => client.Lock($"/{i}").AcquireAsync(null, Cancel).AsTask()));
        try
        {
            foreach (var lease in leases)
            {
                lease.CancellationToken.Register(() =>
                {
                    threads.Add(Thread.CurrentThread.IsThreadPoolThread);
                    unblocked.Task.Wait(TestTimeout);
                });
                await client.DeleteAsync(lease.HolderPath, cancellationToken: Cancel);
                await Until(() => lease.EndReason == LeaseEndReason.Deleted && !lease.MayAct);
                Assert.All(
                    [lease.CancellationToken, lease.Handle.Lost, lease.Handle.Work.Token],
                    static token => Assert.True(token.IsCancellationRequested));
            }
            await Until(() => threads.Count >= CallbackThreads.ThreadsMax);
            Assert.Equal(CallbackThreads.ThreadsMax, threads.Count);
        }
        finally
        {
            unblocked.SetResult();
        }
        await Until(() => threads.Count == leases.Length);
        Assert.DoesNotContain(true, threads);
    }

    [Fact]
    public async Task A_blocking_continuation_does_not_delay_the_cancellation_of_a_linked_token()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(At(ensemble), Cancel);
        var lease = await client.Lock("/l").AcquireAsync(cancellationToken: Cancel);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(lease.CancellationToken);
        var seesLinkedToken = BlockAfterWait(linked.Token, lease.CancellationToken);
        await client.DeleteAsync(lease.HolderPath, cancellationToken: Cancel);
        Assert.True(await seesLinkedToken);
    }

    [Fact]
    public void FenceLead_moves_the_fence_earlier()
    {
        var lead = TimeSpan.FromMilliseconds(100);
        var early = new ScriptedClient(new() { FenceLead = lead }).Attached();
        Assert.Equal(lead, new ScriptedClient().Attached().Client.FenceAt - early.Client.FenceAt);
    }

    [Fact]
    public async Task With_a_manual_clock_the_client_uses_no_thread_of_its_own()
    {
        using var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        var transport = new MemoryTransport(ensemble);
        await using var client =
            await QuorateSession.ConnectAsync(new QuorateOptions { ConnectionString = "member-1", Transport = transport }, Cancel);
        var lease = await client.Lock("/l").AcquireAsync(cancellationToken: Cancel);
        var isInPool = new TaskCompletionSource<bool>();
        lease.CancellationToken.Register(() => isInPool.SetResult(Thread.CurrentThread.IsThreadPoolThread));
        Thread? timerThread = null;
        using var timer = client.CreateDeadline(() => timerThread = Thread.CurrentThread);
        timer.Change(TimeSpan.FromSeconds(1), Timeout.InfiniteTimeSpan);
        transport.CutOff();
        ensemble.Advance(client.SessionTimeout);
        Assert.Same(Thread.CurrentThread, timerThread);
        Assert.True(await isInPool.Task.WaitAsync(TestTimeout, Cancel));
    }

    private static async Task<bool> BlockAfterWait(CancellationToken linked, CancellationToken ofLease)
    {
        await new TaskCompletionSource().Task.WaitAsync(ofLease).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return linked.WaitHandle.WaitOne(TestTimeout);
    }

    private static async Task Until(Func<bool> happened)
    {
        using var timeout = new CancellationTokenSource(TestTimeout);
        while (!happened())
            await Task.Delay(5, timeout.Token);
    }
}
