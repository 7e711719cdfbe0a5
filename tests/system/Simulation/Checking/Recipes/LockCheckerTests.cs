using Quorate.Simulation.Checking;
using Quorate.Simulation.Resources;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>Tests that the lock and leader election checkers accept correct hand-built histories and report faulty ones.</summary>
public class LockCheckerTests
{
    private TrueTime _now = TrueTime.Start;

    [Fact]
    public void The_checker_accepts_lock_holders_that_do_not_overlap()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: true);
        var first = Leader("a", 1, until: 5);
        checker.Acquired(first);
        At(4);
        checker.CheckOverlaps();
        checker.Ended(first);
        checker.Acquired(Leader("b", 2, until: 9));
        Assert.Null(checker.Finding);
        Assert.Equal(0, checker.Overlaps);
    }

    [Fact]
    public void A_lock_holder_whose_lease_has_expired_does_not_conflict_with_the_next_holder()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: true);
        checker.Acquired(Leader("a", 1, until: 5));
        At(5);
        checker.Acquired(Leader("b", 2, until: 9));
        checker.CheckOverlaps();
        Assert.Null(checker.Finding);
    }

    [Fact]
    public void The_checker_reports_overlapping_lock_holders_as_soon_as_the_second_acquires_the_lock()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: true);
        checker.Acquired(Leader("a", 1, until: 5));
        At(4.999);
        checker.Acquired(Leader("b", 2, until: 9));
        Assert.StartsWith("Two clients may act at 4.999", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void Two_simultaneous_holders_are_detected_when_an_expired_lease_is_extended()
    {
        var (checker, until) = (new LockExclusion(() => _now, isWithinBound: true), 5.0);
        checker.Acquired(Leader("a", 1, 5) with { MayAct = now => now < Time(until) });
        At(6);
        checker.Acquired(Leader("b", 2, until: 9));
        Assert.Null(checker.Finding);
        until = 8;
        checker.CheckOverlaps();
        Assert.NotNull(checker.Finding);
    }

    [Fact]
    public void Overlapping_lock_holders_are_counted_but_not_reported_if_clocks_exceed_the_drift_bound()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: false);
        checker.Acquired(Leader("a", 1, until: 5));
        checker.Acquired(Leader("b", 2, until: 9));
        checker.CheckOverlaps();
        Assert.Null(checker.Finding);
        Assert.Equal(1, checker.Overlaps);
    }

    [Fact]
    public void The_checker_reports_a_lock_acquired_with_an_already_expired_lease()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: false);
        At(6);
        checker.Acquired(Leader("a", 1, until: 5));
        Assert.Contains("after its lease had ended", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_reports_a_lock_that_is_granted_out_of_queue_order()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: true);
        var later = Leader("b", 2, until: 5);
        checker.Acquired(later);
        checker.Ended(later);
        checker.Acquired(Leader("a", 1, until: 9));
        Assert.Contains("is later in the queue", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_accepts_concurrent_read_locks_but_reports_a_concurrent_write_lock()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: true);
        checker.Acquired(Held("a", 1, LockSharing.Shared));
        checker.Acquired(Held("b", 2, LockSharing.Shared));
        Assert.Null(checker.Finding);
        checker.Acquired(Held("c", 3, LockSharing.Exclusive));
        Assert.Contains("Two clients may act", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_reports_a_semaphore_with_more_holders_than_permits()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: true);
        checker.Acquired(Held("a", 1, LockSharing.Counted));
        checker.Acquired(Held("b", 2, LockSharing.Counted));
        Assert.Null(checker.Finding);
        checker.Acquired(Held("c", 3, LockSharing.Counted));
        Assert.StartsWith("3 clients hold", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_accepts_simultaneous_holders_of_different_locks()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: true);
        checker.Acquired(Leader("a", 1, until: 5));
        checker.Acquired(Leader("b", 2, until: 5) with { Queue = "/other" });
        Assert.Null(checker.Finding);
    }

    [Fact]
    public void The_checker_accepts_an_overlap_if_the_first_holders_lock_znode_was_forcibly_deleted()
    {
        var checker = new LockExclusion(() => _now, isWithinBound: true);
        var first = Leader("a", 1, until: 5);
        checker.Acquired(first);
        checker.Evicted(first.Znode);
        checker.Acquired(Leader("b", 2, until: 5));
        Assert.Null(checker.Finding);
    }

    [Fact]
    public void A_holder_that_has_seen_the_zxid_of_its_revocation_must_stop_within_a_timeout()
    {
        var checker = new LockRevocation();
        var held = Leader("a", 1, until: 100);
        checker.Evicted(held.Znode, new(10));
        checker.Acts(held, seen: new(9), TimeSpan.FromSeconds(2), At(1));
        checker.Acts(held, seen: new(9), TimeSpan.FromSeconds(2), At(50));
        checker.Acts(held, seen: new(10), TimeSpan.FromSeconds(2), At(51));
        checker.Acts(held, seen: new(12), TimeSpan.FromSeconds(2), At(53));
        Assert.Null(checker.Finding);
        checker.Acts(held, seen: new(12), TimeSpan.FromSeconds(2), At(53.1));
        Assert.Contains("still holds the lock", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void Deleting_an_earlier_znode_with_the_same_path_does_not_revoke_a_lock()
    {
        var checker = new LockRevocation();
        var held = Leader("a", 20, until: 100);
        checker.Evicted(held.Znode, new(10));
        checker.Acts(held, seen: new(25), TimeSpan.FromSeconds(2), At(1));
        checker.Acts(held, seen: new(25), TimeSpan.FromSeconds(2), At(8));
        Assert.Null(checker.Finding);
        checker.Evicted(held.Znode, new(30));
        checker.Acts(held, seen: new(30), TimeSpan.FromSeconds(2), At(9));
        checker.Acts(held, seen: new(30), TimeSpan.FromSeconds(2), At(12));
        Assert.Contains("still holds the lock", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void A_holder_whose_lease_has_expired_is_not_reported_for_keeping_a_revoked_lock()
    {
        var checker = new LockRevocation();
        var held = Leader("a", 1, until: 5);
        checker.Evicted(held.Znode, new(10));
        checker.Acts(held, seen: new(10), TimeSpan.FromSeconds(2), At(1));
        checker.Acts(held, seen: new(10), TimeSpan.FromSeconds(2), At(8));
        Assert.Null(checker.Finding);
    }

    [Fact]
    public void The_herd_effect_checker_reports_a_waiter_with_more_watches_than_permits_plus_one()
    {
        var checker = new HerdEffect();
        checker.Watched("a", watches: 2, permits: 1);
        checker.Watched("b", watches: 4, permits: 3);
        Assert.Null(checker.Finding);
        checker.Watched("c", watches: 3, permits: 1);
        Assert.StartsWith("c watches 3", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void A_delayed_request_with_an_old_token_is_rejected_but_not_reported_as_a_stale_leader()
    {
        var ledger = new FencedResource("ledger", () => _now, static _ => { });
        Assert.True(ledger.Act("b", new(2), mayAct: true, ""));
        Assert.False(ledger.Act("a", new(1), mayAct: true, "", isLate: true));
        Assert.Null(ledger.StaleMaster.Finding);
        Assert.Null(ledger.TokenOrder.Finding);
        Assert.False(ledger.Act("a", new(1), mayAct: true, ""));
        Assert.Contains("Two clients act on ledger", ledger.StaleMaster.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void The_checker_reports_a_resource_that_accepts_an_outdated_fencing_token()
    {
        var checker = new TokenOrder();
        checker.Acted(new("ledger", "b", new(2), MayAct: true, Accepted: true, "", _now));
        checker.Acted(new("ledger", "a", new(1), MayAct: true, Accepted: false, "", _now));
        Assert.Null(checker.Finding);
        checker.Acted(new("ledger", "a", new(1), MayAct: true, Accepted: true, "", _now) { IsLate = true });
        Assert.NotNull(checker.Finding);
    }

    private static TrueTime Time(double seconds) => TrueTime.Start + TimeSpan.FromSeconds(seconds);

    private TrueTime At(double seconds) => _now = Time(seconds);

    private static HeldLock Leader(string who, long token, double until) =>
        new("/q", who, $"/q/{who}-{token}", new(token), LockSharing.Exclusive, 1) { MayAct = now => now < Time(until) };

    private static HeldLock Held(string who, long token, LockSharing sharing) =>
        new("/q", who, $"/q/{who}-{token}", new(token), sharing, sharing == LockSharing.Counted ? 2 : 1) { MayAct = static _ => true };
}
