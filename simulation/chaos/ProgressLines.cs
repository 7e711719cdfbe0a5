using System.Diagnostics;

namespace Quorate.Simulation;

/// <summary>The lines that tell a user how far a search or its shrinking has come. They follow real time, and no world sees them.</summary>
/// <param name="name">The name of the test.</param>
internal sealed class ProgressLines(string name)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private long _printed = Stopwatch.GetTimestamp();
    private bool _isFirst = true;

    /// <summary>Prints a line if the last one is some seconds old. Applications are slow, so their first line comes at once.</summary>
    public void Report(ChaosRun run, string progress)
    {
        var isDue = (_isFirst && run.HasApplications) || Stopwatch.GetElapsedTime(_printed) >= Interval;
        if (!isDue)
            return;
        _isFirst = false;
        _printed = Stopwatch.GetTimestamp();
        var line = $"{name}: {progress}";
        Console.Error.WriteLine(line);
        if (Console.IsErrorRedirected && OperatingSystem.IsLinux())
            WriteToTerminal(line);
    }

    /// <summary>Passes a test runner, which keeps the output of a test until its end, or drops it.</summary>
    private static void WriteToTerminal(string line)
    {
        try
        {
            using var terminal = new StreamWriter(new FileStream("/dev/tty", FileMode.Open, FileAccess.Write, FileShare.ReadWrite));
            terminal.WriteLine(line);
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            // There is no terminal, as in CI.
        }
    }
}
