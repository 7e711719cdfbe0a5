using System.Runtime.ExceptionServices;

namespace Quorate.Simulation.Applications;

/// <summary>
/// Records a process's recent first-chance exceptions, because applications often catch an exception and report only its message or a
/// status code.
/// </summary>
internal sealed class ThrownExceptions
{
    private const int CountMax = 16;

    /// <summary>Holds the most recent exception thrown during the innermost active <see cref="LastOf"/> call.</summary>
    private static readonly AsyncLocal<StrongBox<Exception?>?> LastOfCall = new();

    /// <summary>The exceptions, oldest first.</summary>
    private readonly List<Exception> _latest = [];

    static ThrownExceptions() => AppDomain.CurrentDomain.FirstChanceException += Note;

    /// <summary>
    /// Runs the given function, and returns the last exception that was thrown and caught inside it, or null if there was none.
    /// </summary>
    public static async Task<Exception?> LastOf(Func<Task> call)
    {
        var last = new StrongBox<Exception?>();
        LastOfCall.Value = last;
        await call();
        return last.Value;
    }

    /// <summary>Returns the most recent exception whose message appears in the given log text, or null if there is none.</summary>
    public Exception? QuotedIn(string text) => _latest.FindLast(
        problem => !string.IsNullOrWhiteSpace(problem.Message) && text.Contains(problem.Message, StringComparison.Ordinal));

    private static void Note(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (ApplicationProcess.Current is not { } process)
            return;
        process.Thrown.Add(thrown.Exception);
        LastOfCall.Value?.Value = thrown.Exception;
    }

    private void Add(Exception problem)
    {
        // Deduplicate, because each await rethrows the same exception.
        _latest.Remove(problem);
        _latest.Add(problem);
        if (_latest.Count > CountMax)
            _latest.RemoveAt(0);
    }
}
