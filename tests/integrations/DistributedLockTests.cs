using Medallion.Threading;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Integrations;

/// <summary>The provider keeps the contracts of the DistributedLock library. Time passes only when a test advances it.</summary>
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
    public async Task Each_name_is_a_lock_of_its_own()
    {
        foreach (var name in (string[])["a", "A", "a/b", "a%2Fb", "", ".", "..", "%", "%.", "\0", "锁🔒"])
        {
            Assert.Equal(name, _locks.CreateLock(name).Name);
            Assert.NotNull(await _locks.TryAcquireLockAsync(name, default, Cancel));
            Assert.Null(await _locks.TryAcquireLockAsync(name, default, Cancel));
        }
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
    public Task Synchronous_calls_return_on_a_scheduler_with_a_single_thread() => Task.Factory.StartNew(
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
            Assert.NotNull(table.TryAcquireReadLock(default, Cancel));
            Assert.Null(table.TryAcquireWriteLock(default, Cancel));
        },
        Cancel, TaskCreationOptions.None, new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler).WaitAsync(HangTimeout, Cancel);

    [Fact]
    public async Task A_released_handle_is_not_lost()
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
    public async Task A_handle_without_a_connection_is_lost_at_the_fence_and_the_lock_works_in_the_next_session()
    {
        var printer = _locks.CreateLock("printer");
        var handle = (QuorateSynchronizationHandle)await printer.AcquireAsync(null, Cancel);
        await using var other = MemoryConnections.Over(new(_ensemble));
        var successor = new QuorateDistributedSynchronizationProvider(other).CreateLock("printer");
        _network.CutOff();
        while (handle.Lease.MayAct)
        {
            Assert.False(handle.HandleLostToken.IsCancellationRequested);
            _ensemble.Advance(TimeSpan.FromMilliseconds(20));   // the fence is 40 ms before the end of the session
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
}
