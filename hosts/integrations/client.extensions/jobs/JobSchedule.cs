using Cronos;

namespace Quorate;

/// <summary>A cron expression evaluated in a time zone. The due times that it returns carry that zone's UTC offset.</summary>
internal sealed class JobSchedule
{
    private const int FieldsWithSeconds = 6;

    private readonly CronExpression _cron;
    private readonly TimeZoneInfo _zone;

    private JobSchedule(string expression, CronExpression cron, TimeZoneInfo zone)
    {
        Text = new(expression, zone.Id);
        _cron = cron;
        _zone = zone;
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
        if (schedule.FirstAfter(DateTimeOffset.UnixEpoch) is null)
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

    public DateTimeOffset? FirstAfter(DateTimeOffset time) => _cron.GetNextOccurrence(time, _zone);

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
