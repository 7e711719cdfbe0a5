using System.Diagnostics;
using System.Runtime.ExceptionServices;

namespace Quorate.Simulation;

/// <summary>
/// Runs a simulation on a separate thread, and reports user code that blocks that thread. The watchdog uses real time, but does not affect
/// the simulation's determinism.
/// </summary>
internal static class Watchdog
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How much real time may pass without a simulation event completing before the user's code is reported as blocking. No legitimate
    /// event takes nearly this long.
    /// </summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(60);

    /// <summary>
    /// The stall timeout for tests that run whole applications. It is longer because an application's first startup loads and JIT-compiles
    /// its frameworks within a single simulation event, possibly on a busy machine.
    /// </summary>
    private static readonly TimeSpan ApplicationStallTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Creates a run with <paramref name="world"/>, executes it on a watched thread, and returns its outcome.</summary>
    /// <exception cref="ChaosException">The code blocks the thread.</exception>
    public static Outcome Run(Func<ChaosRun> world, TimeSpan? timeout = null)
    {
        ChaosRun? run = null;
        return RunOnThread(
            () => (run = world()).Run(),
            () => run?.Progress ?? 0,
            () => new ChaosException("Blocked", run!.Seed, string.Create(
                CultureInfo.InvariantCulture,
                $"{run.CurrentProgram} is blocking the simulation in seed {run.Seed}, at {run.Now}: it waits with .Result, .Wait() or "
                + $"Thread.Sleep, or loops without awaiting.")),
            () => run is { HasApplications: true } ? ApplicationStallTimeout : timeout ?? StallTimeout);
    }

    private static T RunOnThread<T>(Func<T> work, Func<long> progress, Func<ChaosException> blocked, Func<TimeSpan> timeout)
    {
        var (result, problem) = (default(T), default(ExceptionDispatchInfo));
        var thread = new Thread(() =>
        {
            try
            {
                result = work();
            }
            catch (Exception e)
            {
                problem = ExceptionDispatchInfo.Capture(e);
            }
        });
        (thread.IsBackground, thread.Name) = (true, "Quorate world");
        thread.Start();
        var (seen, since) = (0L, Stopwatch.GetTimestamp());
        while (!thread.Join(PollInterval))
        {
            if (progress() is var now && now != seen)
                (seen, since) = (now, Stopwatch.GetTimestamp());
            else if (!Debugger.IsAttached && Stopwatch.GetElapsedTime(since) > timeout())
                throw blocked();
        }
        problem?.Throw();
        return result!;
    }
}
