using System.Collections.Concurrent;
using Xunit.v3;

namespace Quorate.Tests.Support;

/// <summary>Ends the test program with the name of a test that hangs. xUnit limits neither all tests nor their cleanup.</summary>
public sealed class TestTimeLimit : INotifyTestLifecycle
{
    /// <summary>Longer than the timeout of any test, whose failure says more.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(16);

    private readonly ConcurrentDictionary<string, Timer> _timers = new();

    public TestTimeLimit() =>
        AppDomain.CurrentDomain.UnhandledException += static (_, crash) => File.AppendAllText(CrashLog, $"{crash.ExceptionObject}\n");

    /// <summary>Says why the program has ended early, because dotnet test drops its last words. .ci/run prints the file.</summary>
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
