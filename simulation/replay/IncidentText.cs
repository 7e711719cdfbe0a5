namespace Quorate.Simulation.Incidents;

/// <summary>Times and durations in the text of an incident. Times are microseconds since 1970.</summary>
internal static class IncidentText
{
    /// <summary>Returns a time of day in UTC.</summary>
    public static string Time(long microseconds) => At(microseconds).ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);

    public static string DateAndTime(long microseconds) =>
        At(microseconds).ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Returns a duration in seconds or milliseconds.</summary>
    public static string Duration(long microseconds) => microseconds >= 1_000_000
        ? string.Create(CultureInfo.InvariantCulture, $"{microseconds / 1e6:0.00} s")
        : string.Create(CultureInfo.InvariantCulture, $"{microseconds / 1000} ms");

    /// <summary>Returns a number with its unit.</summary>
    public static string Count(int count, string what) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {what}{(count == 1 ? "" : "s")}");

    /// <summary>Reads a time: of a day, as in 03:12:04.5, or with its date, as in 2026-12-24T03:12:04Z.</summary>
    /// <param name="text">The text. Without an offset, it is in UTC.</param>
    /// <param name="begin">The time of day is the first one after this.</param>
    /// <exception cref="FormatException">The text is not a time.</exception>
    public static long Parse(string text, long begin)
    {
        if (TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var time) && text.Contains(':', StringComparison.Ordinal)
            && time >= TimeSpan.Zero && time < TimeSpan.FromDays(1))
        {
            var at = At(begin).Date + time;
            return Microseconds(new(at < At(begin).DateTime ? at.AddDays(1) : at, TimeSpan.Zero));
        }
        return DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var date)
            ? Microseconds(date)
            : throw new FormatException($"{text} is not a time. Expected: 03:12:04.5 or 2026-12-24T03:12:04Z.");
    }

    private static DateTimeOffset At(long microseconds) => DateTimeOffset.UnixEpoch.AddMicroseconds(microseconds);

    private static long Microseconds(DateTimeOffset at) => (at - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
}
