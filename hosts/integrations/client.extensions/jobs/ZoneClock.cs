namespace Quorate;

/// <summary>The changes of a time zone's UTC offset.</summary>
/// <remarks>
/// It asks the zone only for the offset at an instant. For zones with a negative daylight saving offset, such as Europe/Dublin,
/// <see cref="TimeZoneInfo"/> gives wrong answers about local times: it confuses the skipped hour with the repeated one.
/// </remarks>
internal static class ZoneClock
{
    /// <summary>No zone changes its offset twice within this time, or by more.</summary>
    private const long DaySeconds = 24 * 60 * 60;

    /// <summary>Returns an instant with the offset that the zone has at that instant.</summary>
    public static DateTimeOffset At(this TimeZoneInfo zone, DateTimeOffset time) => time.ToOffset(zone.GetUtcOffset(time));

    /// <summary>
    /// Returns the first second later than <paramref name="after"/>, up to and including <paramref name="through"/>, at which the zone's
    /// offset differs from that of <paramref name="after"/>; null if there is none.
    /// </summary>
    public static DateTimeOffset? FirstChange(this TimeZoneInfo zone, DateTimeOffset after, DateTimeOffset through)
    {
        var last = through.ToUnixTimeSeconds();
        for (var unchanged = after.ToUnixTimeSeconds(); unchanged < last; unchanged += DaySeconds)
        {
            var probe = Math.Min(unchanged + DaySeconds, last);
            if (HasChanged(probe))
                return zone.At(DateTimeOffset.FromUnixTimeSeconds(Bisect(unchanged, probe)));
        }
        return null;

        bool HasChanged(long second) => zone.GetUtcOffset(DateTimeOffset.FromUnixTimeSeconds(second)) != after.Offset;

        long Bisect(long unchanged, long changed)
        {
            while (changed - unchanged > 1)
            {
                var middle = unchanged + ((changed - unchanged) / 2);
                if (HasChanged(middle))
                    changed = middle;
                else
                    unchanged = middle;
            }
            return changed;
        }
    }

    /// <summary>Returns whether the zone's clocks show a local time for the second time, because they were set back.</summary>
    public static bool IsRepeated(this TimeZoneInfo zone, DateTimeOffset local)
    {
        var earlierOffset = zone.GetUtcOffset(local.AddSeconds(-DaySeconds));
        return earlierOffset > local.Offset && zone.GetUtcOffset(new DateTimeOffset(local.DateTime, earlierOffset)) == earlierOffset;
    }
}
