using System.Diagnostics;
using System.Runtime.ExceptionServices;

namespace Quorate.Simulation;

/// <summary>Runs worlds on a separate thread and detects code that blocks it. It measures real time, which no world depends on.</summary>
internal static class Watchdog
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a world may make no progress before its code is reported as blocking. No event takes nearly as long.</summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(60);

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
                $"{run.CurrentProgram} blocks the simulation in seed {run.Seed}, at {run.Now}: it waits with .Result, .Wait() or "
                + $"Thread.Sleep, or loops without awaiting.")),
            timeout);
    }

    /// <summary>Runs a function on a separate thread.</summary>
    public static T RunOnThread<T>(Func<T> work) => RunOnThread(work, static () => 0, null, null);

    private static T RunOnThread<T>(Func<T> work, Func<long> progress, Func<ChaosException>? blocked, TimeSpan? timeout)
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
            else if (blocked is not null && !Debugger.IsAttached && Stopwatch.GetElapsedTime(since) > (timeout ?? StallTimeout))
                throw blocked();
        }
        problem?.Throw();
        return result!;
    }
}
