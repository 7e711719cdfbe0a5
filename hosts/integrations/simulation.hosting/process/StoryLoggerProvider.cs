using Microsoft.Extensions.Logging;

namespace Quorate.Simulation.Applications;

/// <summary>The log of a process, for the story and the drawing of a failure.</summary>
internal sealed class StoryLoggerProvider(ApplicationProcess process) : ILoggerProvider
{
    /// <summary>The categories that describe each request. Only their warnings help a story.</summary>
    private static readonly string[] Frameworks = ["Microsoft", "System", "Polly"];

    public ILogger CreateLogger(string categoryName) =>
        new Logger(process, Frameworks.Contains(categoryName.Split('.')[0]) ? LogLevel.Warning : LogLevel.Trace);

    public void Dispose() { }

    /// <summary>Returns whether no fault can excuse an exception.</summary>
    private static bool IsProgrammingError(Exception problem) => problem is NullReferenceException or IndexOutOfRangeException
        or KeyNotFoundException or InvalidCastException or ArgumentException or ArithmeticException or NotImplementedException;

    private sealed class Logger(ApplicationProcess process, LogLevel least) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        // The answer is the same in runs that keep no log, so that the application does the same in them.
        public bool IsEnabled(LogLevel logLevel) => logLevel >= least;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel) || process.IsOver)
                return;
            // Kestrel and leader services only log an exception, and a retry would then hide it.
            if (logLevel >= LogLevel.Error && exception is not null && IsProgrammingError(exception))
                process.Computer.Fail(exception);
            if (!process.Computer.KeepsLog)
                return;
            var isWarning = logLevel >= LogLevel.Warning;
            var verb = isWarning ? "warned" : "logged";
            var cause = exception is null ? "" : $" ({exception.GetType().Name}: {exception.Message})";
            process.Computer.AddToStory($"{verb}: {formatter(state, exception)}{cause}".ReplaceLineEndings(" "), isWarning);
        }
    }
}
