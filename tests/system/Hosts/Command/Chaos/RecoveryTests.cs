using Quorate.Cli.Chaos;

namespace Quorate.Tests.Hosts.Command;

/// <summary>
/// Tests how <c>quorate chaos</c> decides whether a program has recovered from a fault, and which finding it reports if not.
/// </summary>
public sealed class RecoveryTests
{
    private static readonly Ephemeral First = new("/q/n-0000000001", 1, Instance: 1), Second = new("/q/n-0000000002", 2, Instance: 2);
    private static readonly Ephemeral Again = new("/q/n-0000000003", 3, Instance: 1);

    private static readonly Expectation Election = new(
        new Dictionary<Holding, int> { [new(null, "/q")] = 2 }, new HashSet<string>(), new Dictionary<string, int> { ["/q"] = 1 }, false);

    private static readonly Expectation BusyLock =
        Election with { Least = new Dictionary<Holding, int>(), MovingQueues = new HashSet<string> { "/q" } };

    [Fact]
    public void An_intact_election_has_no_findings() => Assert.Empty(Judge(Election, static _ => [First, Second]));

    [Fact]
    public void A_slow_recovery_is_accepted() => Assert.Empty(Judge(Election, static second => second < 14 ? [Second] : [Second, Again]));

    [Fact]
    public void A_missing_ephemeral_is_reported() => Assert.Equal([FindingKind.EphemeralMissing], Judge(Election, static _ => [Second]));

    [Fact]
    public void An_ephemeral_of_a_disconnected_session_counts_as_missing() =>
        Assert.Equal([FindingKind.EphemeralMissing], Judge(Election, static _ => [First with { IsConnected = false }, Second]));

    [Fact]
    public void An_ephemeral_that_is_restored_only_briefly_is_reported_as_missing() =>
        Assert.Equal([FindingKind.EphemeralMissing], Judge(Election, static second => second < 1.5 ? [First, Second] : [Second]));

    [Fact]
    public void An_ephemeral_that_is_repeatedly_deleted_and_recreated_is_not_reported_as_missing() =>
        Assert.Empty(Judge(Election, static second => (int)(second * 2) % 2 == 0 ? [First, Second] : [Second]));

    [Fact]
    public void An_instance_queued_behind_its_own_znode_is_reported_as_an_orphan() =>
        Assert.Equal([FindingKind.Orphan], Judge(Election, static _ => [First, Second, Again]));

    [Fact]
    public void A_second_lock_znode_is_not_an_orphan_if_the_process_normally_has_two_contenders() => Assert.Empty(
        Judge(Election with { MostPerInstance = new Dictionary<string, int> { ["/q"] = 2 } }, static _ => [First, Second, Again]));

    [Fact]
    public void A_lock_queue_that_advances_once_and_then_stalls_is_reported_as_blocked_by_an_orphan() =>
        Assert.Equal([FindingKind.Orphan], Judge(BusyLock, static second => second < 0.9 ? [First, Second] : [Second, Again]));

    [Theory, InlineData(0.3), InlineData(2.9), InlineData(7)]
    public void A_lock_queue_that_keeps_advancing_has_no_findings(double turn) =>
        Assert.Empty(Judge(BusyLock, second => [First with { Czxid = (long)(second / turn) }]));

    [Fact]
    public void A_leader_that_keeps_its_znode_but_stops_acting_is_reported() => Assert.Equal(
        [FindingKind.NobodyActs], Judge(Election with { Acts = true }, static _ => [First, Second], actsUntil: 0.5));

    [Fact]
    public void Two_watches_of_one_instance_do_not_make_up_for_the_missing_watch_of_another()
    {
        var expected = Election with { Least = new Dictionary<Holding, int> { [new(WatcherType.Data, "/shard/*")] = 2 } };
        PathWatch one = new(WatcherType.Data, "/shard/1"), two = new(WatcherType.Data, "/shard/2");
        Assert.Empty(Judge(expected, static _ => [], watches: [(1, one), (2, two)]));
        Assert.Equal([FindingKind.WatchMissing], Judge(expected, static _ => [], watches: [(1, one), (1, two)]));
    }

    [Theory, InlineData(0.3), InlineData(5)]
    public void A_regularly_used_lock_that_nobody_requests_after_the_fault_is_reported_as_abandoned(double gap)
    {
        var expected = BusyLock with { RecurringQueues = new Dictionary<string, TimeSpan> { ["/q"] = TimeSpan.FromSeconds(gap) } };
        Assert.Empty(Judge(expected, static _ => [], lastEntryAt: second => second - second % gap));
        Assert.Empty(Judge(expected, static _ => [], lastEntryAt: static second => second < 14 ? 0 : second));
        Assert.Equal([FindingKind.QueueAbandoned], Judge(expected, static _ => []));
        Assert.Equal([FindingKind.Orphan], Judge(expected, static _ => [First]));
    }

    private static List<FindingKind> Judge(
        Expectation expected, Func<double, Ephemeral[]> ephemeralsAt, double actsUntil = 1000, (int, PathWatch)[]? watches = null,
        Func<double, double>? lastEntryAt = null)
    {
        var recovery = new Recovery(expected, window: TimeSpan.FromSeconds(1), patience: TimeSpan.FromSeconds(15));
        for (var second = 0.0; recovery.Verdict is null && second < 60; second += 0.2)
        {
            var entries = new Dictionary<string, TimeSpan> { ["/q"] = TimeSpan.FromSeconds(lastEntryAt?.Invoke(second) ?? 0) };
            var sample = new Sample(TimeSpan.FromSeconds(second), ephemeralsAt(second), watches ?? []) { LastEntries = entries };
            recovery.Observe(sample, TimeSpan.FromSeconds(Math.Min(second, actsUntil)));
        }
        Assert.NotNull(recovery.Verdict);
        return [.. recovery.Verdict.Select(static finding => finding.Kind)];
    }
}
