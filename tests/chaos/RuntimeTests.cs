using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Threading.Channels;
using Polly;
using Quorate.Simulation.Hooks;

namespace Quorate.Tests.Hosting;

/// <summary>
/// Tests that .NET timers, threads, clocks and random numbers are simulated inside an application, and stay real outside it.
/// </summary>
[NeedsDotnet10]
public class RuntimeTests
{
    private static readonly Random StaticRandom = new();
    private static readonly TimeSpan Wait = Seconds(20);

    /// <summary>Ways to wait using different .NET and library APIs. Each takes 20 simulated seconds.</summary>
    private static readonly Dictionary<string, Func<Task>> Blocks = new()
    {
        ["Task.Run"] = () => Task.Run(() => Task.Delay(Wait)),
        ["ConfigureAwait"] = async () => await Task.Delay(Wait).ConfigureAwait(ConfigureAwaitOptions.ForceYielding),
        ["PeriodicTimer"] = () => new PeriodicTimer(Wait).WaitForNextTickAsync().AsTask(),
        ["Parallel.ForEachAsync"] = () => Parallel.ForEachAsync([1], async (_, cancel) => await Task.Delay(Wait, cancel)),
        ["SemaphoreSlim"] = () => new SemaphoreSlim(0).WaitAsync(Wait),
        ["CancelAfter"] = () => Task.WhenAny(Task.Delay(Timeout.Infinite, new CancellationTokenSource(Wait).Token)),
        ["Sleep at the start"] = () => Task.Run(() => Thread.Sleep(Wait)),
        ["Wait at the start"] = () => Task.Run(() => Assert.False(Task.Delay(Timeout.Infinite).Wait(Wait))),
        ["LongRunning"] = () => StartLongRunning(() => Task.Delay(Wait)).Unwrap(),
        ["Polly"] = () => Assert.ThrowsAsync<IOException>(async () => await new ResiliencePipelineBuilder()
            .AddRetry(new() { MaxRetryAttempts = 2, Delay = Wait / 2 }).Build().ExecuteAsync(_ => throw new IOException())),
        ["Channel"] = async () =>
        {
            var channel = Channel.CreateBounded<int>(1);
            await using var timer = new Timer(_ => channel.Writer.TryWrite(1), null, Wait / 2, Wait / 2);
            await channel.Reader.ReadAllAsync().Take(2).ToListAsync();
        },
    };

    private static readonly Dictionary<string, Action> Escapes = new()
    {
        ["starts a thread"] = () => new Thread(() => { }).Start(),
        ["blocks a thread after"] = () => Task.Delay(10).Wait(),
        ["blocks a thread until"] = () => new SemaphoreSlim(0).Wait(),
        ["blocks a thread until.*WaitAny"] = () => WaitHandle.WaitAny([new ManualResetEvent(false)], 10),
        ["blocks a thread until.*WaitAll"] = () => WaitHandle.WaitAll([new ManualResetEvent(false)], 10),
        ["uses the real network"] = () => new TcpClient().Connect(IPAddress.Loopback, 1),
    };

    public static TheoryData<string> BlockNames => [.. Blocks.Keys];

    public static TheoryData<string> EscapeNames => [.. Escapes.Keys];

    [Theory, MemberData(nameof(BlockNames))]
    public void Async_and_timer_primitives_run_in_simulated_time(string name) => RunAlone(async () =>
    {
        var watch = Stopwatch.StartNew();
        await Blocks[name]();
        Assert.InRange(watch.Elapsed, Wait, Wait + Seconds(0.1));
    });

    [Theory, MemberData(nameof(EscapeNames))]
    public void An_unsupported_call_is_reported_with_its_stack_even_if_the_application_catches_the_error(string what)
    {
        var found = Assert.Throws<ChaosException>(() => RunAlone(() => HostOf(async stopping =>
        {
            await Task.Delay(100, stopping);
            _ = Record.Exception(Escapes[what]);
        }).RunAsync()));
        Assert.Equal("Escape", found.Verdict);
        Assert.Matches($"(?s)app left the simulation: it {what}.*RuntimeTests.cs:line", found.Message);
    }

    [Fact]
    public void A_LongRunning_task_that_blocks_its_thread_fails_the_run()
    {
        var found = Assert.Throws<ChaosException>(() => RunAlone(() => HostOf(async stopping =>
        {
            await Task.Delay(100, stopping);
            await StartLongRunning(() => Task.Delay(Wait).Wait(Wait));
        }).RunAsync()));
        Assert.Equal("Escape", found.Verdict);
    }

    [Fact]
    public void Test_code_outside_a_simulated_application_can_use_the_real_thread_pool() => Chaos.Replay(seed: 1, async world =>
    {
        Task.Run(() => { }).Wait();
        world.Computer("app").RunApplication(_ => Task.CompletedTask);
        await world.CalmAsync(Seconds(1));
        using var done = new ManualResetEventSlim();
        _ = Task.Run(done.Set);
        done.Wait();
    });

    [Fact]
    public void Waiting_on_a_WaitHandle_is_allowed_in_a_simulation_if_it_does_not_block() => RunAlone(() =>
    {
        using ManualResetEvent unset = new(false), set = new(true);
        Assert.False(unset.WaitOne(0));
        Assert.False(unset.WaitOne(TimeSpan.Zero));
        Assert.False(WaitHandle.WaitAll([unset, set], 0));
        Assert.True(set.WaitOne());
        Assert.Equal(1, WaitHandle.WaitAny([unset, set]));
        return Task.CompletedTask;
    });

    [Fact]
    public void Random_numbers_and_clocks_are_reproducible_and_differ_by_seed_and_machine()
    {
        var drawn = new List<object>();
        Chaos.Check(seeds: 2, async world =>
        {
            foreach (var name in (string[])["a", "b"])
                world.Computer(name).RunApplication(_ => Task.Run(() => drawn.AddRange(
                    Guid.NewGuid(), Random.Shared.Next(), StaticRandom.Next(), RandomNumberGenerator.GetHexString(16), DateTime.UtcNow)));
            await world.CalmAsync(Seconds(1));
        });
        Assert.Equal(drawn[..10], drawn[10..20]);   // Chaos.Check runs the first seed twice, with 10 values per run
        Assert.Equal(20, drawn.Distinct().Count());
    }

    [Fact]
    public void State_shared_between_runs_is_reported_as_nondeterminism()
    {
        var runs = 0;
        var found = Assert.Throws<ChaosException>(() => RunAlone(() => Task.Delay(Seconds(++runs))));
        Assert.Equal("Determinism", found.Verdict);
        Assert.Contains("static field", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_failure_that_does_not_reproduce_is_reported_as_such()
    {
        var runs = 0;
        var found = Assert.Throws<ChaosException>(() => RunAlone(() => runs++ == 0 ? throw new IOException() : Task.CompletedTask));
        Assert.Contains("The failure did not reproduce", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Threads_outside_the_simulation_keep_the_real_clock_network_and_thread_pool()
    {
        var stage = 0;
        var simulation = Task.Run(() => RunAlone(() =>
        {
            Assert.Equal(("app", 2023), (Environment.MachineName, DateTime.UtcNow.Year));
            Interlocked.CompareExchange(ref stage, 1, 0);
            SpinWait.SpinUntil(() => Volatile.Read(ref stage) == 2);
            return Task.CompletedTask;
        }));
        while (Volatile.Read(ref stage) == 0 && !simulation.IsCompleted)
            await Task.Delay(10);
        new TcpClient().Dispose();
        var seen = await Task.Run(() => (Thread.CurrentThread.IsThreadPoolThread, DateTime.UtcNow.Year > 2023));
        Volatile.Write(ref stage, 2);
        await simulation;
        Assert.Equal((true, true), seen);
    }

    [Fact]
    public void The_self_test_reports_a_runtime_hook_that_has_no_effect()
    {
        var failure = Assert.IsType<PlatformNotSupportedException>(RuntimeHooks.Test(new MissingHook()));
        Assert.Matches(@"cannot be simulated on \.NET .*Environment.CpuUsage.*ChaosComputer.Run", failure.Message);
    }

    private static Task<T> StartLongRunning<T>(Func<T> function) =>
        Task.Factory.StartNew(function, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private sealed class MissingHook : HookGroup
    {
        public override void Install() { }

        public override void Test(SelfTest test) => test.Expect(nameof(IProcess.Clock), () => _ = Environment.CpuUsage);
    }
}
