using System.Diagnostics;
using System.Runtime.ExceptionServices;

namespace Quorate.Simulation;

/// <summary>Runs worlds on a separate thread and detects code that blocks it. It measures real time, which no world depends on.</summary>
internal static class Watchdog
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a world may make no progress before its code is reported as blocking. No event takes nearly as long.</summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(60);

    /// <summary>The first start of an application loads and compiles its frameworks in one event, and the machine may be busy.</summary>
    private static readonly TimeSpan ApplicationStallTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Runs a world.</summary>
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
