using Cronos;

namespace Quorate;

/// <summary>A cron expression evaluated in a time zone. The due times that it returns carry that zone's UTC offset.</summary>
internal sealed class JobSchedule
{
    private const int FieldsWithSeconds = 6, DateFields = 3;

    private static readonly CronExpression[] IntervalMacros =
        [CronExpression.Hourly, CronExpression.EveryMinute, CronExpression.EverySecond];

    private readonly CronExpression _cron;
    private readonly TimeZoneInfo _zone;

    /// <summary>Whether the time of day has a wildcard, a range or a step. Such a schedule also runs in a repeated hour.</summary>
    private readonly bool _isInterval;

    private JobSchedule(string expression, CronExpression cron, TimeZoneInfo zone)
    {
        Text = new(expression, zone.Id);
        _cron = cron;
        _zone = zone;
        _isInterval = expression.StartsWith('@')
            ? IntervalMacros.Contains(cron)
            : expression.Split(' ').SkipLast(DateFields).Any(static field => field.AsSpan().ContainsAny("*?-/"));
    }

    public ScheduleText Text { get; }

    /// <summary>
    /// Parses a cron expression: the standard five fields, six fields with seconds first, or a macro such as <c>@daily</c>.
    /// </summary>
    /// <exception cref="FormatException">The expression is invalid, or is never due.</exception>
    public static JobSchedule Parse(string expression, TimeZoneInfo zone)
    {
        var fields = expression.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        if (fields.Length == 0)
            throw new FormatException("It is empty.");
        var format = fields.Length == FieldsWithSeconds ? CronFormat.IncludeSeconds : CronFormat.Standard;
        var normalized = string.Join(' ', fields);
        var schedule = new JobSchedule(normalized, ParseCron(normalized, format), zone);
        if (schedule.FirstAtSameOffset(DateTimeOffset.UnixEpoch) is null)
            throw new FormatException("No date matches it.");
        return schedule;
    }

    /// <summary>Parses a recorded schedule. Returns null if this machine lacks its time zone, or the cron expression is invalid.</summary>
    public static JobSchedule? TryParse(ScheduleText text)
    {
        if (!TimeZoneInfo.TryFindSystemTimeZoneById(text.TimeZone, out var zone))
            return null;
        try
        {
            return Parse(text.Cron, zone);
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns the first due time that is later than <paramref name="time"/>. A local time that the clocks skip is due when they change.
    /// </summary>
    /// <remarks>Cronos could apply the zone itself, but it relies on the answers that <see cref="ZoneClock"/> avoids.</remarks>
    public DateTimeOffset? FirstAfter(DateTimeOffset time)
    {
        var after = _zone.At(time);
        while (FirstAtSameOffset(after) is { } due)
        {
            if (_zone.FirstChange(after, due) is { } change)
            {
                var isSkipped = due.DateTime < change.DateTime;
                if (isSkipped)
                    return change;
                after = change.AddSeconds(-1);
                continue;
            }
            if (_isInterval || !_zone.IsRepeated(due))
                return due;
            after = due;
        }
        return null;
    }

    /// <summary>
    /// Returns the due times later than <paramref name="after"/>, up to and including <paramref name="through"/>, oldest first.
    /// </summary>
    public IEnumerable<DateTimeOffset> Between(DateTimeOffset after, DateTimeOffset through)
    {
        for (var due = FirstAfter(after); due <= through; due = FirstAfter(due.Value))
            yield return due.Value;
    }

    /// <summary>Returns the last <paramref name="count"/> due times of <see cref="Between"/>, without visiting all earlier ones.</summary>
    public List<DateTimeOffset> Latest(long count, DateTimeOffset after, DateTimeOffset through)
    {
        var kept = (int)Math.Min(count, int.MaxValue);
        for (var window = TimeSpan.FromSeconds(count); window < through - after; window *= 2)
        {
            List<DateTimeOffset> latest = [.. Between(through - window, through).TakeLast(kept)];
            if (latest.Count == count)
                return latest;
        }
        return [.. Between(after, through).TakeLast(kept)];
    }

    /// <summary>Returns the first match after <paramref name="time"/> on a clock that keeps its UTC offset.</summary>
    private DateTimeOffset? FirstAtSameOffset(DateTimeOffset time)
    {
        if (_cron.GetNextOccurrence(DateTime.SpecifyKind(time.DateTime, DateTimeKind.Utc)) is not { } match)
            return null;
        var due = new DateTimeOffset(match.Ticks, time.Offset);
        // Every loop over due times depends on this. An exception makes the leader log the error and resign, instead of spinning.
        return due > time ? due : throw new InvalidOperationException($"The schedule {Text} does not advance past {time:O}.");
    }

    private static CronExpression ParseCron(string expression, CronFormat format)
    {
        try
        {
            return CronExpression.Parse(expression, format);
        }
        catch (MissingSeedException problem)
        {
            throw new FormatException("H is not supported.", problem);
        }
    }
}
