using Quorate.Cli.Data;

namespace Quorate.Tests.Hosts.Command;

/// <summary>Tests what <c>quorate dns</c> and <c>quorate register</c> log while they cannot reach the cluster.</summary>
public sealed class OutageLogTests
{
    private readonly OutageLog _log = new();

    [Fact]
    public void A_day_long_outage_logs_its_reason_a_few_reminders_and_the_reconnect()
    {
        var lines = Outage(from: 0, seconds: 86_400, "Refused.");
        Assert.Equal("No connection for 2 s. Refused. Retrying.", lines[0]);
        Assert.InRange(lines.Count, 24, 32);
        Assert.Equal("Reconnected after 86400 s.", _log.Connected(TimeSpan.FromSeconds(86_400)));
        Assert.Null(_log.Connected(TimeSpan.FromSeconds(86_401)));
        Assert.Single(Outage(from: 86_402, seconds: 3, "Refused."));
    }

    [Theory]
    [InlineData(2, "Closed."), InlineData(9, "")]
    public void A_failover_or_a_slow_start_is_not_logged(int seconds, string fault)
    {
        Assert.Empty(Outage(from: 0, seconds, fault));
        Assert.Null(_log.Connected(TimeSpan.FromSeconds(seconds)));
    }

    [Fact]
    public void The_first_failure_to_open_a_session_is_logged_immediately()
    {
        Assert.Single(Outage(from: 0, seconds: 10, "Refused."));
        Assert.Equal(["No connection for 10 s. No chroot. Retrying."], Outage(from: 10, seconds: 50, "Refused.", "No chroot."));
    }

    private List<string> Outage(int from, int seconds, string fault, string? error = null) =>
        [.. Enumerable.Range(from, seconds).Select(at => _log.Disconnected(TimeSpan.FromSeconds(at), fault, error)).OfType<string>()];
}
