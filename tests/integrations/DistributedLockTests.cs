using Medallion.Threading;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Integrations;

/// <summary>
/// Tests that Quorate's provider satisfies the contracts of the DistributedLock library. Time passes only when a test advances it.
/// </summary>
public sealed class DistributedLockTests : IAsyncDisposable
{
    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly MemoryTransport _network;
    private readonly QuorateConnection _connection;
    private readonly QuorateDistributedSynchronizationProvider _locks;

    public DistributedLockTests()
    {
        _network = new(_ensemble);
        _connection = MemoryConnections.Over(_network);
        _locks = new(_connection);
    }

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        _ensemble.Dispose();
    }

    [Fact]
    public async Task Lock_names_that_differ_in_case_or_special_characters_do_not_collide()
    {
        var held = new List<IDistributedSynchronizationHandle>();
        foreach (var name in (string[])["a", "A", "a/b", "a%2Fb", "", ".", "..", "%", "%.", "\0", "锁🔒"])
        {
            Assert.Equal(name, _locks.CreateLock(name).Name);
            held.Add(await _locks.AcquireLockAsync(name, TimeSpan.Zero, Cancel));
            Assert.Null(await _locks.TryAcquireLockAsync(name, default, Cancel));
        }
        GC.KeepAlive(held);
    }

    [Fact]
    public async Task Readers_share_a_lock_and_a_writer_does_not()
    {
        var table = _locks.CreateReaderWriterLock("table");
        await using (await table.AcquireReadLockAsync(TimeSpan.Zero, Cancel))
        {
            await using var second = await table.TryAcquireReadLockAsync(default, Cancel);
            Assert.NotNull(second);
            Assert.Null(await table.TryAcquireWriteLockAsync(default, Cancel));
        }
        await using var writer = await table.AcquireWriteLockAsync(TimeSpan.Zero, Cancel);
        Assert.Null(await table.TryAcquireReadLockAsync(default, Cancel));
    }

    [Fact]
    public Task Synchronous_lock_calls_do_not_deadlock_on_a_single_threaded_scheduler() => Task.Factory.StartNew(
        () =>
        {
            var slots = _locks.CreateSemaphore("x", 2);
            Assert.Equal(2, slots.MaxCount);
            using IDisposable first = slots.Acquire(null, Cancel), second = slots.Acquire(null, Cancel);
            Assert.Null(slots.TryAcquire(default, Cancel));
            Assert.Null(_locks.CreateSemaphore("x", 3).TryAcquire(default, Cancel));
            Assert.Throws<TimeoutException>(() => slots.Acquire(TimeSpan.Zero, Cancel));
            Assert.ThrowsAny<OperationCanceledException>(() => slots.Acquire(null, new(canceled: true)));

            var table = _locks.CreateReaderWriterLock("x");
            using (table.AcquireWriteLock(null, Cancel))
                Assert.Null(table.TryAcquireReadLock(default, Cancel));
            using var reader = table.AcquireReadLock(null, Cancel);
            using var secondReader = table.TryAcquireReadLock(default, Cancel);
            Assert.NotNull(secondReader);
            Assert.Null(table.TryAcquireWriteLock(default, Cancel));
        },
        Cancel, TaskCreationOptions.None, new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler).WaitAsync(HangTimeout, Cancel);

    [Fact]
    public async Task Releasing_a_handle_does_not_cancel_HandleLostToken()
    {
        var handle = (QuorateSynchronizationHandle)await _locks.AcquireLockAsync("x", null, Cancel);
        var lost = handle.HandleLostToken;
        await handle.DisposeAsync();
        handle.Dispose();
        await using var next = await _locks.AcquireLockAsync("x", TimeSpan.Zero, Cancel);
        await Until(() => handle.Lease.CancellationToken.IsCancellationRequested);
        Assert.False(lost.IsCancellationRequested);
        Assert.Throws<ObjectDisposedException>(() => handle.HandleLostToken);
    }

    [Fact]
    public async Task A_garbage_collected_handle_signals_its_loss_on_the_thread_pool_and_then_releases_the_lock()
    {
        var calledBack = new TaskCompletionSource<(bool IsOnPool, bool IsHeld)>(TaskCreationOptions.RunContinuationsAsynchronously);
        var (lost, ended) = await Acquire("x", static handle => (handle.HandleLostToken, handle.Lease.CancellationToken));
        lost.Register(() => calledBack.SetResult((Thread.CurrentThread.IsThreadPoolThread, !ended.IsCancellationRequested)));
        await CollectUntil(lost);
        Assert.Equal((true, true), await calledBack.Task.WaitAsync(HangTimeout, Cancel));
        await using var next = await _locks.AcquireLockAsync("x", null, Cancel).AsTask().WaitAsync(HangTimeout, Cancel);
    }

    [Fact]
    public async Task Garbage_collection_does_not_affect_reachable_leases_released_handles_or_native_locks()
    {
        var kept = await Acquire("kept", static handle => handle.Lease);
        var released = await Acquire("released", static handle =>
        {
            var lost = handle.HandleLostToken;
            handle.Dispose();
            return lost;
        });
        var own = await Task.Run(async () => (await _connection.Lock("/own").AcquireAsync(null, Cancel)).CancellationToken, Cancel);
        await CollectUntil(await Acquire("forgotten", static handle => handle.HandleLostToken));
        await using var next = await _locks.AcquireLockAsync("forgotten", null, Cancel).AsTask().WaitAsync(HangTimeout, Cancel);
        Assert.True(kept.MayAct);
        Assert.False(released.IsCancellationRequested || own.IsCancellationRequested);
    }

    [Fact]
    public async Task A_disconnected_holder_sees_HandleLostToken_before_its_session_expires_and_can_reacquire_later()
    {
        var printer = _locks.CreateLock("printer");
        var handle = (QuorateSynchronizationHandle)await printer.AcquireAsync(null, Cancel);
        await using var other = MemoryConnections.Over(new(_ensemble));
        var successor = new QuorateDistributedSynchronizationProvider(other).CreateLock("printer");
        _network.CutOff();
        while (handle.Lease.MayAct)
        {
            Assert.False(handle.HandleLostToken.IsCancellationRequested);
            // Use small steps, because the lease ends only 40 ms before the session expires, and the loop must stop in between.
            _ensemble.Advance(TimeSpan.FromMilliseconds(20));
        }
        await Until(() => handle.HandleLostToken.IsCancellationRequested);
        Assert.Null(await successor.TryAcquireAsync(default, Cancel));

        _ensemble.Advance(TimeSpan.FromMinutes(1));
        _network.Heal();
        var again = printer.AcquireAsync(null, Cancel).AsTask();
        await Until(() =>
        {
            _ensemble.Advance(TimeSpan.FromSeconds(1));
            return again.IsCompleted;
        });
        Assert.True(((QuorateSynchronizationHandle)await again).Lease.FencingToken > handle.Lease.FencingToken);
    }

    private static Task CollectUntil(CancellationToken token) => Until(() =>
    {
        GC.Collect();
        GC.WaitForPendingFinalizers();
        return token.IsCancellationRequested;
    });

    /// <summary>
    /// Acquires a lock and returns only the value that <paramref name="keep"/> selects, so that the test holds no direct reference that
    /// would prevent garbage collection of the handle.
    /// </summary>
    private Task<T> Acquire<T>(string name, Func<QuorateSynchronizationHandle, T> keep) =>
        Task.Run(async () => keep((QuorateSynchronizationHandle)await _locks.AcquireLockAsync(name, null, Cancel)), Cancel);
}
