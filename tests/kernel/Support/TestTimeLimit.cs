using System.Collections.Concurrent;
using Xunit.v3;

namespace Quorate.Tests.Support;

/// <summary>
/// Aborts the test process when a test hangs, and names that test. xUnit's timeouts do not cover every test, or test cleanup.
/// </summary>
public sealed class TestTimeLimit : INotifyTestLifecycle
{
    /// <summary>
    /// The time after which a test counts as hung. It exceeds every test's own timeout, so that those fire first, with their more
    /// informative messages.
    /// </summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(16);

    private readonly ConcurrentDictionary<string, Timer> _timers = new();

    public TestTimeLimit() =>
        AppDomain.CurrentDomain.UnhandledException += static (_, crash) => File.AppendAllText(CrashLog, $"{crash.ExceptionObject}\n");

    /// <summary>
    /// The file that records why the test process crashed. <c>dotnet test</c> drops the last output of a crashed process, so .ci/run prints
    /// this file.
    /// </summary>
    private static string CrashLog => Path.Combine(AppContext.BaseDirectory, "crash.log");

    public void OnTestStarting(IXunitTest test)
    {
        // Explicit tests get no time limit: they are long searches over many seeds, which may run for hours.
        if (!test.Explicit)
            _timers[test.UniqueID] = new(Stop, test.TestDisplayName, Limit, Timeout.InfiniteTimeSpan);
    }

    public void OnTestFinished(IXunitTest test)
    {
        if (_timers.TryRemove(test.UniqueID, out var timer))
            timer.Dispose();
    }

    private static void Stop(object? name)
    {
        var reason = $"{name} has not ended after {Limit.TotalMinutes} minutes.";
        File.AppendAllText(CrashLog, $"{reason}\n");
        Environment.FailFast(reason);
    }
}
