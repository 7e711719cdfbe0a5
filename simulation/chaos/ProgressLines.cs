using System.Diagnostics;

namespace Quorate.Simulation;

/// <summary>Prints the progress of a seed search or of shrinking. It uses real time, and does not affect the simulation.</summary>
/// <param name="name">The name of the test.</param>
internal sealed class ProgressLines(string name)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private long _printed = Stopwatch.GetTimestamp();
    private bool _isFirst = true;

    /// <summary>
    /// Prints a progress line, at most once per <c>Interval</c>. Tests that run whole applications are slow, so their first line is printed
    /// immediately.
    /// </summary>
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

    /// <summary>
    /// Writes the line directly to the terminal, because the test runner either drops a test's output or buffers it until the test
    /// finishes.
    /// </summary>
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
