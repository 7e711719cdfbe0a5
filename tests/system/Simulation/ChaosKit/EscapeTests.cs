using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests that the chaos kit detects application code that escapes the simulation by using real timers or threads, and names the offending
/// method.
/// </summary>
public class EscapeTests
{
    public static TheoryData<string> Ways =>
        ["RealDelay", "PoolWork", "AsyncPoolWork", "LeftContext", "RealTimeout", "RealCancellation", "RealPeriod", "OwnThread"];

    [Theory]
    [MemberData(nameof(Ways))]
    public void A_method_that_escapes_the_simulation_is_reported_by_name(string way)
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            world.Computer("a").Run(computer => Leave(way, computer));
            await world.CalmAsync(TimeSpan.FromMinutes(1));
        }));
        Assert.True(found.Verdict == "Escape", found.Message);
        Assert.Contains("a left the simulation in " + typeof(EscapeTests).FullName + "." + way, found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Async_APIs_that_use_the_simulated_clock_are_not_reported_as_escapes() => Chaos.Check(seeds: 3, async world =>
    {
        world.Computer("a").Run(async computer =>
        {
            var signal = new TaskCompletionSource();
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(3), computer.Time);
            using var period = new PeriodicTimer(TimeSpan.FromSeconds(1), computer.Time);
            using var gate = new SemaphoreSlim(0);
            var waiting = gate.WaitAsync();
            await period.WaitForNextTickAsync();
            gate.Release();
            await Task.WhenAll(waiting, Task.Factory.StartNew(() => signal.TrySetResult()), signal.Task);
            await signal.Task.ContinueWith(_ => { });
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(TimeSpan.FromHours(1), computer.Time, timeout.Token));
            await Assert.ThrowsAsync<TimeoutException>(
                () => new TaskCompletionSource()
                    .Task.WaitAsync(TimeSpan.FromSeconds(1), computer.Time, TestContext.Current.CancellationToken));
        });
        await world.CalmAsync(TimeSpan.FromSeconds(30));
    });

    [Fact]
    public void Nondeterministic_code_is_detected_by_running_a_seed_twice()
    {
        var runs = 0;
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 1, async world =>
        {
            var pause = TimeSpan.FromSeconds(++runs);
            world.Computer("a").Run(async computer =>
            {
                await Task.Delay(pause, computer.Time);
            });
            await world.CalmAsync(TimeSpan.FromSeconds(10));
        }));
        Assert.Equal("Determinism", found.Verdict);
        Assert.Contains(", on a.", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Code_that_blocks_its_thread_is_reported()
    {
        using var never = new ManualResetEventSlim();
        var found = Assert.Throws<ChaosException>(() => Watchdog.Run(
            () => new(async world =>
            {
                world.Computer("a").Run(async computer =>
                {
                    await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
                    never.Wait(TestContext.Current.CancellationToken);
                });
                await world.CalmAsync(TimeSpan.FromSeconds(10));
            }, 1),
            TimeSpan.FromSeconds(6)));
        never.Set();
        Assert.Equal("Blocked", found.Verdict);
        Assert.StartsWith("a is blocking the simulation", found.Message, StringComparison.Ordinal);
    }

#pragma warning disable xUnit1051, CA2007, CA2008, CA1031   // These methods break the rules on purpose.
    private static Task Leave(string way, ChaosComputer computer) => way switch
    {
        nameof(RealDelay) => RealDelay(),
        nameof(PoolWork) => PoolWork(),
        nameof(AsyncPoolWork) => AsyncPoolWork(),
        nameof(LeftContext) => LeftContext(computer),
        nameof(RealTimeout) => RealTimeout(),
        nameof(RealCancellation) => RealCancellation(computer),
        nameof(RealPeriod) => RealPeriod(),
        _ => OwnThread(computer),
    };

    private static async Task RealDelay() => await Task.Delay(TimeSpan.FromMinutes(10));

    private static async Task PoolWork() => await Task.Run(static () => new ManualResetEventSlim().Wait(500));

    private static async Task AsyncPoolWork() => await Task.Run(static async () => await Task.Delay(500));

    private static async Task LeftContext(ChaosComputer computer) =>
        await Task.Delay(TimeSpan.FromSeconds(1), computer.Time).ConfigureAwait(false);

    private static async Task RealTimeout() => await new TaskCompletionSource().Task.WaitAsync(TimeSpan.FromMinutes(10));

    private static async Task RealCancellation(ChaosComputer computer)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        await Task.Delay(TimeSpan.FromHours(1), computer.Time, timeout.Token);
    }

    private static async Task RealPeriod()
    {
        using var period = new PeriodicTimer(TimeSpan.FromMinutes(10));
        await period.WaitForNextTickAsync();
    }

    private static async Task OwnThread(ChaosComputer computer)
    {
        var thread = new Thread(static () => { });
        thread.Start();
        thread.Join();
        await Task.Delay(TimeSpan.FromHours(1), computer.Time);
    }
#pragma warning restore xUnit1051, CA2007, CA2008, CA1031
}
