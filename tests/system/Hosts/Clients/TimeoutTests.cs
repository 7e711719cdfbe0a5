using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests acquiring locks, semaphores and leadership with timeouts that are zero, infinite, or shorter than a round trip to the server.
/// </summary>
public sealed class TimeoutTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>
    /// Maps each kind of lock to a function that tries to acquire it within a timeout, and returns null if another client holds it. Each
    /// kind uses its own path.
    /// </summary>
    private static Dictionary<string, Func<QuorateSession, TimeSpan, ValueTask<Lease?>>> Kinds => new()
    {
        ["lock"] = async static (client, timeout) => await client.Lock("/lock").TryAcquireAsync(timeout, Cancel),
        ["write"] = async static (client, timeout) => await client.ReadWriteLock("/table").TryAcquireWriteLockAsync(timeout, Cancel),
        ["read"] = async static (client, timeout) => await client.ReadWriteLock("/page").TryAcquireReadLockAsync(timeout, Cancel),
        ["semaphore"] = async static (client, timeout) => await client.Semaphore("/lane", permits: 1).TryAcquireAsync(timeout, Cancel),
        ["election"] = async static (client, timeout) => await client.Election("/master").TryAcquireLeadershipAsync(timeout, Cancel),
    };

    public static TheoryData<string> Names => [.. Kinds.Keys];

    [Theory, MemberData(nameof(Names))]
    public async Task A_free_lock_is_acquired_with_any_timeout_and_a_held_one_is_not(string name)
    {
        using var ensemble = MemoryEnsemble.Start();
        // Use a long close timeout, so that disposing a lease waits until the server confirms the release, even on a busy machine. Until
        // then the lock is not free.
        await using var client = await Connect(ensemble, closeTimeout: TestTimeout);
        await using var other = await Connect(ensemble, closeTimeout: TestTimeout);
        var acquire = Kinds[name];
        foreach (var timeout in (TimeSpan[])[TimeSpan.Zero, TimeSpan.FromTicks(1), TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan,
            TimeSpan.MaxValue])
        {
            await using var held = await acquire(client, timeout);
            Assert.True(held?.MayAct, $"{timeout}");
            if (name == "read")
                await using (var shared = await acquire(other, TimeSpan.Zero))
                    Assert.NotNull(shared);
            else
                foreach (var brief in (TimeSpan[])[TimeSpan.Zero, TimeSpan.FromMilliseconds(50)])
                    Assert.Null(await acquire(other, brief));
            // Replies arrive in request order, so this read waits until the other client's abandoned lock znode has been deleted.
            await other.ExistsAsync("/", Cancel);
        }
        // The attempts that timed out must have left no znode in the lock's queue, so this one succeeds immediately.
        await using var last = await acquire(other, TimeSpan.Zero);
        Assert.NotNull(last);
    }

    [Fact]
    public async Task AcquireAsync_on_a_held_lock_throws_a_TimeoutException_that_names_the_lock()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await Connect(ensemble);
        await using var other = await Connect(ensemble);
        await using (await client.Lock("/x").AcquireAsync(TimeSpan.Zero, Cancel))
        {
            var refusal = await Assert.ThrowsAsync<TimeoutException>(() => other.Lock("/x").AcquireAsync(TimeSpan.Zero, Cancel).AsTask());
            Assert.Contains("/x", refusal.Message, StringComparison.Ordinal);
        }
        await using var forEver = await other.Lock("/x").AcquireAsync(Timeout.InfiniteTimeSpan, Cancel);
        Assert.True(forEver.MayAct);
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
            () => client.Lock("/x").TryAcquireAsync(TimeSpan.FromSeconds(-1), Cancel).AsTask());
    }

    [Fact]
    public async Task TryAcquire_with_a_zero_timeout_throws_ConnectionLoss_if_the_server_does_not_reply()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await Connect(ensemble);
        ensemble.Members[0].Pause();
        await IsNotAnswered(client);
        ensemble.Members[0].Kill();
        while (client.State == SessionState.Connected)
            await Task.Delay(5, Cancel);
        await IsNotAnswered(client);

        static async Task IsNotAnswered(QuorateSession client)
        {
            var error = await Assert.ThrowsAsync<ConnectionLossException>(
                () => client.Lock("/x").TryAcquireAsync(TimeSpan.Zero, Cancel).AsTask().WaitAsync(TestTimeout, Cancel));
            Assert.Contains("/x", error.Message, StringComparison.Ordinal);
        }
    }

    private static Task<QuorateSession> Connect(MemoryEnsemble ensemble, TimeSpan? closeTimeout = null) =>
        QuorateSession.ConnectAsync(new QuorateOptions
        {
            ConnectionString = "member-1",
            Transport = new MemoryTransport(ensemble),
            CloseTimeout = closeTimeout ?? TimeSpan.FromMilliseconds(10),
        }, Cancel).AsTask();
}
