namespace Quorate.Cli.Data;

/// <summary>
/// Decides what a long-running command logs about a lost connection: the start of the outage, reminders at growing intervals, and the
/// reconnection.
/// </summary>
internal sealed class OutageLog
{
    /// <summary>Shorter outages, such as an ordinary failover, are not logged.</summary>
    private static readonly TimeSpan Tolerated = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan ReminderMin = TimeSpan.FromMinutes(1), ReminderMax = TimeSpan.FromHours(1);

    private TimeSpan? _since;
    private TimeSpan _nextLineAt;
    private bool _isLogged, _isErrorLogged;

    /// <summary>Records that the command is connected. Returns the line to log, or null.</summary>
    /// <param name="now">The time on a monotonic clock.</param>
    public string? Connected(TimeSpan now)
    {
        var line = _isLogged ? $"Reconnected after {(now - _since!.Value).TotalSeconds:0} s." : null;
        _since = null;
        _isLogged = _isErrorLogged = false;
        return line;
    }

    /// <summary>Records that the command is not connected. Returns the line to log, or null.</summary>
    /// <param name="now">The time on a monotonic clock.</param>
    /// <param name="fault">Why the last connection failed, as a sentence; empty if none has failed.</param>
    /// <param name="error">Why no new session could be opened, or null. It names a remedy, so the first one is logged immediately.</param>
    public string? Disconnected(TimeSpan now, string fault, string? error)
    {
        if (_since is null)
        {
            _since = now;
            _nextLineAt = now + Tolerated;
        }
        var reason = error ?? fault;
        var isFirstError = error is not null && !_isErrorLogged;
        if (reason.Length == 0 || (now < _nextLineAt && !isFirstError))
            return null;
        var duration = now - _since.Value;
        _nextLineAt = now + TimeSpan.FromTicks(Math.Clamp(duration.Ticks, ReminderMin.Ticks, ReminderMax.Ticks));
        _isLogged = true;
        _isErrorLogged |= isFirstError;
        return $"No connection for {duration.TotalSeconds:0} s. {reason} Retrying.";
    }
}
