using System.Globalization;
using Cronos;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>Tests the due times of schedules while the clocks of their time zone change.</summary>
public sealed class JobScheduleTests
{
    private static readonly DateTimeOffset NewYear = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public JobScheduleTests() => Assert.SkipWhen(OperatingSystem.IsWindows(), "without ICU, Windows cannot resolve IANA time zone names");

    [Theory]
    [InlineData("2027-03-27 23:30Z", "0 * * * *", "28 00:00 +00, 28 02:00 +01, 28 03:00 +01")]
    [InlineData("2027-10-30 23:30Z", "0 * * * *", "31 01:00 +01, 31 01:00 +00, 31 02:00 +00")]
    [InlineData("2027-03-27 00:00Z", "30 1 * * *", "27 01:30 +00, 28 02:00 +01, 29 01:30 +01")]
    [InlineData("2027-10-30 00:00Z", "30 1 * * *", "30 01:30 +01, 31 01:30 +01, 01 01:30 +00")]
    public void A_schedule_advances_in_a_zone_with_a_negative_daylight_saving_offset(string start, string cron, string expected)
    {
        var schedule = JobSchedule.Parse(cron, TimeZoneInfo.FindSystemTimeZoneById("Europe/Dublin"));
        var times = schedule.Between(DateTimeOffset.Parse(start, CultureInfo.InvariantCulture), DateTimeOffset.MaxValue).Take(3);
        Assert.Equal(expected, string.Join(", ", times.Select(static due => due.ToString("dd HH:mm zz", CultureInfo.InvariantCulture))));
    }

    [Theory]
    [InlineData(0, null)]
    [InlineData(30, null)]
    [InlineData(0, 0)]
    [InlineData(30, 0)]
    [InlineData(30, 1)]
    [InlineData(0, 2)]
    [InlineData(30, 2)]
    [InlineData(0, 3)]
    [InlineData(30, 23)]
    public void Hourly_and_daily_schedules_follow_the_clocks_of_every_time_zone(int minute, int? hour)
    {
        var changes = 0;
        foreach (var zone in TimeZoneInfo.GetSystemTimeZones())
            foreach (var day in DaysOfChange(zone))
            {
                var (from, to) = (day.AddDays(-1), day.AddDays(2));
                var expected = WatchClock(zone, from, to, minute, hour).ToList();
                var actual = JobSchedule.Parse($"{minute} {(hour is null ? "*" : hour)} * * *", zone).Between(from, to);
                Assert.Equal(Describe(zone, expected), Describe(zone, actual.Take(expected.Count + 1)));
                changes++;
            }
        Assert.True(changes > 100, $"The time zone database has only {changes} changes.");
    }

    /// <summary>The guide refers to Cronos for the rules. It starts from any instant, as a leader does after a schedule change.</summary>
    [Theory]
    [InlineData("Europe/Berlin")]
    [InlineData("Australia/Lord_Howe")]
    [InlineData("America/Santiago")]
    public void In_ordinary_zones_the_due_times_are_those_of_Cronos(string name)
    {
        var zone = TimeZoneInfo.FindSystemTimeZoneById(name);
        string[] expressions =
            ["@hourly", "@daily", "@every_minute", "*/20 * * * *", "0,45 1,2,23 * * *", "30 1-3 * * *", "40/5 2 * * *", "30 2 1-7 * */7"];
        foreach (var cron in expressions)
        {
            var (schedule, cronos) = (JobSchedule.Parse(cron, zone), CronExpression.Parse(cron));
            foreach (var day in DaysOfChange(zone))
                for (var time = day.AddDays(-1); time < day.AddDays(2); time = time.AddMinutes(7.499))
                    Assert.Equal($"{cron} {cronos.GetNextOccurrence(time, zone):O}", $"{cron} {schedule.FirstAfter(time):O}");
        }
    }

    private static IEnumerable<DateTimeOffset> DaysOfChange(TimeZoneInfo zone) => Enumerable.Range(0, 365)
        .Select(static day => NewYear.AddDays(day)).Where(day => zone.GetUtcOffset(day) != zone.GetUtcOffset(day.AddDays(1)));

    /// <summary>Looks at the zone's clock every quarter of an hour. A daily time counts only the first time that it is reached.</summary>
    private static IEnumerable<DateTimeOffset> WatchClock(TimeZoneInfo zone, DateTimeOffset from, DateTimeOffset to, int minute, int? hour)
    {
        var step = TimeSpan.FromMinutes(15);
        var latest = TimeZoneInfo.ConvertTime(from, zone).DateTime;
        for (var time = from + step; time <= to; time += step)
        {
            var local = TimeZoneInfo.ConvertTime(time, zone);
            var isDue = hour is null && local.Minute == minute;
            while (latest < local.DateTime)
            {
                latest += step;
                isDue |= latest.Minute == minute && latest.Hour == (hour ?? latest.Hour);
            }
            if (isDue)
                yield return local;
        }
    }

    private static string Describe(TimeZoneInfo zone, IEnumerable<DateTimeOffset> times) =>
        string.Join(' ', times.Select(static time => $"{time:O}").Prepend(zone.Id));
}
