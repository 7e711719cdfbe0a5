namespace Quorate.Hosts.Tcp;

/// <summary>
/// A log for messages that clients cause, such as those about refused connections. It passes on a limited number of messages per interval.
/// Then it logs how many it dropped, at the highest level among them.
/// </summary>
internal sealed class RateLimitedLogger(ILogger log, int linesMax, TimeSpan interval) : ILogger
{
    private readonly object _gate = new();
    private Instant _begun;
    private int _written;
    private long _omitted;
    private LogLevel _omittedLevel;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => log.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => log.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel) && Admits(logLevel))
            log.Log(logLevel, eventId, state, exception, formatter);
    }

    private bool Admits(LogLevel level)
    {
        lock (_gate)
        {
            var now = SystemClock.Instant();
            if (now - _begun >= interval)
                (_begun, _written) = (now, 0);
            if (_written < linesMax)
            {
                _written++;
                return true;
            }
            if (_omitted++ == 0)
                _ = CountLater();
            _omittedLevel = level > _omittedLevel ? level : _omittedLevel;
            return false;
        }
    }

    private async Task CountLater()
    {
        await Task.Delay(interval);
        long omitted;
        LogLevel level;
        lock (_gate)
            (omitted, level, _omitted, _omittedLevel) = (_omitted, _omittedLevel, 0, LogLevel.Trace);
        HostLog.LinesOmitted(log, level, omitted, interval.TotalSeconds);
    }
}
