using System.Collections.Concurrent;
using Xunit.v3;

namespace Quorate.Tests.Support;

/// <summary>
/// Aborts the test process when a test hangs, and names that test. xUnit's timeouts do not cover every test, or test cleanup.
/// </summary>
public sealed class TestTimeLimit : INotifyTestLifecycle
{
    /// <summary>Longer than any test's own timeout, which gives a more informative failure.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(16);

    private readonly ConcurrentDictionary<string, Timer> _timers = new();

    public TestTimeLimit() =>
        AppDomain.CurrentDomain.UnhandledException += static (_, crash) => File.AppendAllText(CrashLog, $"{crash.ExceptionObject}\n");

    /// <summary>Records why the process crashed, because dotnet test drops its final output. .ci/run prints the file.</summary>
    private static string CrashLog => Path.Combine(AppContext.BaseDirectory, "crash.log");

    public void OnTestStarting(IXunitTest test)
    {
        // Explicit tests are campaigns, which may run for hours.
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
