using System.Text;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests in simulated time that recipes created from a <c>QuorateConnection</c>, such as locks and elections, survive outages and session
/// expiry.
/// </summary>
public class ConnectionRecipeTests
{
    [Fact]
    public void Lock_barrier_and_queue_waits_outlive_a_session_and_keep_their_timeout() => Run("at 4s pause c2 for 20s", async holder =>
    {
        await using var held = await holder.Lock("/lock").AcquireAsync();
        await holder.Barrier("/barrier").RaiseAsync();
        await Task.Delay(TimeSpan.FromSeconds(40), holder.Time);
        await holder.Barrier("/barrier").LiftAsync();
        await holder.Queue("/queue").EnqueueAsync("item"u8.ToArray());
    }, static async waiter =>
    {
        await Task.Delay(TimeSpan.FromSeconds(3), waiter.Time);
        var (first, begun) = (await waiter.GetSessionAsync(), waiter.Time.GetTimestamp());
        var patient = waiter.Lock("/lock").AcquireAsync(TimeSpan.MaxValue).AsTask();
        var barrier = waiter.Barrier("/barrier").WaitAsync().AsTask();
        var item = waiter.Queue("/queue").DequeueAsync().AsTask();
        Assert.Null(await waiter.Lock("/lock").TryAcquireAsync(TimeSpan.FromSeconds(30)));
        Assert.Equal(30, waiter.Time.GetElapsedTime(begun).TotalSeconds, tolerance: 0.1);
        Assert.NotSame(first, waiter.Current);
        Assert.False(patient.IsCompleted || barrier.IsCompleted || item.IsCompleted);
        Assert.True((await patient).MayAct);
        await barrier;
        Assert.Equal("item"u8.ToArray(), await item);
    });

    [Fact]
    public void Waits_during_an_outage_end_by_timeout_cancellation_or_disposal() => Run("at 4s kill 1 for 50s", static async connection =>
    {
        await Task.Delay(TimeSpan.FromSeconds(5), connection.Time);
        var late = await Failure(connection.Lock("/lock").TryAcquireAsync());
        Assert.Contains("no session with 'member-1", Assert.IsType<ConnectionLossException>(late).Message, StringComparison.Ordinal);
        using var soon = new CancellationTokenSource(TimeSpan.FromSeconds(1), connection.Time);
        var cancelled = await Failure(connection.Semaphore("/slots", 2).AcquireAsync(null, soon.Token));
        Assert.Equal(soon.Token, Assert.IsType<OperationCanceledException>(cancelled).CancellationToken);
        var election = connection.Election("/leader");
        var withdrawn = Failure(election.AcquireLeadershipAsync());
        await election.DisposeAsync();
        Assert.IsType<OperationCanceledException>(await withdrawn, exactMatch: false);
        var closed = Failure(connection.ReadWriteLock("/table").AcquireReadLockAsync());
        await connection.DisposeAsync();
        Assert.IsType<ObjectDisposedException>(await closed);
    });

    [Fact]
    public void TryAcquire_on_a_new_connection_waits_for_the_session_and_gets_a_free_lock() =>
        Run("", static async connection => Assert.NotNull(await connection.Lock("/lock").TryAcquireAsync()));

    [Fact]
    public void A_leader_callback_is_not_cancelled_by_a_short_server_outage() =>
        Run("at 10s kill 1 for 2s", static async connection =>
        {
            var leaderships = new List<Leadership>();
            _ = connection.Election("/leader").RunAsync(async leadership =>
            {
                leaderships.Add(leadership);
                await Task.Delay(Timeout.InfiniteTimeSpan, connection.Time, leadership.CancellationToken);
            }).AsTask();
            await Task.Delay(TimeSpan.FromSeconds(40), connection.Time);
            Assert.True(Assert.Single(leaderships).MayAct);
        });

    [Fact]
    public void A_leader_callback_that_returns_releases_leadership_and_is_rerun_with_exponential_backoff() =>
        Run("", static async connection =>
        {
            var starts = new List<long>();
            var election = connection.Election("/leader");
            var running = election.RunAsync(async _ => starts.Add(connection.Time.GetTimestamp())).AsTask();
            await Task.Delay(TimeSpan.FromSeconds(25), connection.Time);
            var pauses = starts.Zip(starts.Skip(1), connection.Time.GetElapsedTime).Select(static pause => Math.Round(pause.TotalSeconds));
            Assert.Equal([1, 2, 4, 8], pauses);
            Assert.Null(await election.GetLeaderAsync());

            await election.DisposeAsync();
            await Task.Delay(TimeSpan.FromMilliseconds(1), connection.Time);
            Assert.True(running.IsCanceled);
        });

    [Fact]
    public void RunAsync_rethrows_the_exception_of_a_leader_callback_that_disposed_its_leadership() =>
        Run("", static async connection => await Assert.ThrowsAsync<NoNodeException>(async () =>
            await connection.Election("/leader").RunAsync(
                async leadership =>
                {
                    await using var releasing = leadership;
                    await connection.GetDataAsync("/missing", leadership.CancellationToken);
                },
                CancellationToken.None)));

    [Fact]
    public void A_leader_that_is_cut_off_is_told_to_stop_a_tenth_of_the_session_timeout_before_its_deadline() =>
        Run("at 10s kill 1 for 40s", static async connection =>
        {
            var leadership = await connection.Election("/leader").AcquireLeadershipAsync();
            var held = await connection.Lock("/lock").AcquireAsync();
            await Cancellation(leadership);
            Assert.Equal((false, true), (leadership.MayAct, held.MayAct));
            Assert.Equal(1, leadership.TimeLeft.TotalSeconds, tolerance: 0.01);
            await Cancellation(held);
            Assert.Equal(LeaseEndReason.Fenced, leadership.EndReason);
        });

    [Fact]
    public void Default_lock_data_identifies_the_simulated_machine_and_process()
    {
        var holders = new List<string>();
        Chaos.Replay("seed 1\nmembers 1\nclient 1 program=app\nat 5s crash c1 for 1s keep", async world =>
        {
            var ensemble = world.Ensemble();
            world.Computer("app").Run(async computer =>
            {
                var connection = new QuorateConnection(computer.Options(ensemble));
                var lease = await connection.Lock("/lock").AcquireAsync();
                holders.Add(Encoding.UTF8.GetString((await connection.GetDataAsync(lease.HolderPath)).Data));
            });
            await world.StormAsync(Faults.All, TimeSpan.FromMinutes(1));
        });
        Assert.Equal(["app, process 1", "app, process 2"], holders);
    }

    private static Task Cancellation(Lease lease)
    {
        var cancelled = new TaskCompletionSource();
        lease.CancellationToken.Register(cancelled.SetResult);
        return cancelled.Task;
    }

    private static async Task<Exception?> Failure<T>(ValueTask<T> wait)
    {
        try
        {
            await wait;
            return null;
        }
        catch (Exception problem)
        {
            return problem;
        }
    }

    /// <summary>Runs each program on its own machine, and asserts that all finish without a restart.</summary>
    private static void Run(string fault, params Func<QuorateConnection, Task>[] programs) => Chaos.Replay(
        $"seed 1\nmembers 1\n{string.Concat(programs.Select(static (_, i) => $"client {i + 1} program=app-{i}\n"))}{fault}", async world =>
        {
            var (ensemble, begun, ended) = (world.Ensemble(), 0, 0);
            foreach (var (i, program) in programs.Index())
                world.Computer($"app-{i}").Run(async computer =>
                {
                    begun++;
                    await program(new(computer.Options(ensemble)));
                    ended++;
                });
            await world.StormAsync(Faults.All, TimeSpan.FromMinutes(1));
            Assert.Equal((programs.Length, programs.Length), (begun, ended));
        });
}
