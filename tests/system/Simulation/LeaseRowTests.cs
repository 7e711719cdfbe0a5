using Quorate.Simulation.Checking;
using Quorate.Simulation.Resources;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Demonstrates the pitfalls of electing a leader with a lease in a database row instead of with Quorate's recipes. Even with a correct
/// database and perfect clocks, there can be two leaders. See <c>simulation/stale-master.md</c>.
/// </summary>
public class LeaseRowTests
{
    private static readonly TimeSpan Term = TimeSpan.FromSeconds(2);

    private TrueTime _now = TrueTime.Start;

    /// <summary>
    /// Models a lease in a database row, which a client acquires with this SQL statement:
    /// <c>update lease set owner = :me, until = now() + 2 s where owner = :me or until &lt; now()</c>
    /// </summary>
    private sealed class Row
    {
        private string _owner = "";
        private TrueTime _until;

        public bool TryTake(string me, TrueTime now)
        {
            if (_owner != me && now < _until)
                return false;
            (_owner, _until) = (me, now + Term);
            return true;
        }
    }

    [Fact]
    public void A_database_lease_timed_from_a_delayed_reply_allows_two_leaders()
    {
        var (row, checker) = (new Row(), new LockExclusion(() => _now, isWithinBound: true));
        Assert.True(row.TryTake("a", At(0)));
        // The reply takes a second to arrive. Client "a" then loses its connection, so it never renews the lease.
        var received = At(1);
        checker.Acquired(Master("a", until: received + Term));
        At(1.9);
        Assert.False(row.TryTake("b", _now));
        At(2.1);
        Assert.True(row.TryTake("b", _now));
        checker.Acquired(Master("b", until: _now + Term));
        Assert.StartsWith("2 clients hold lease", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void A_database_lease_timed_from_sending_the_request_prevents_two_leaders()
    {
        var (row, checker) = (new Row(), new LockExclusion(() => _now, isWithinBound: true));
        var asked = At(0);
        Assert.True(row.TryTake("a", At(0.01)));
        At(1);
        checker.Acquired(Master("a", until: asked + Term));
        At(2.1);
        Assert.True(row.TryTake("b", _now));
        checker.Acquired(Master("b", until: _now + Term));
        Assert.Null(checker.Finding);
    }

    [Fact]
    public void Without_fencing_tokens_a_pause_between_lease_check_and_write_lets_a_stale_leader_write()
    {
        var (row, ledger) = (new Row(), new FencedResource("ledger", () => _now, static _ => { }));
        Assert.True(row.TryTake("a", At(0)));
        var mayAct = At(1) < At(0) + Term;                   // client "a" finds its lease valid, and is then paused before it writes
        At(4);
        Assert.True(row.TryTake("b", _now));
        Assert.True(ledger.Act("b", default, mayAct: true, "b's report"));
        Assert.True(ledger.Act("a", default, mayAct, "a's report"));
        Assert.Contains("Two clients act on ledger with token", ledger.StaleMaster.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void With_fencing_tokens_a_stale_leaders_write_is_rejected()
    {
        var ledger = new FencedResource("ledger", () => _now, static _ => { });
        Assert.True(ledger.Act("a", new(1), mayAct: true, ""));
        At(4);
        Assert.True(ledger.Act("b", new(2), mayAct: true, "b's report"));
        Assert.False(ledger.Act("a", new(1), mayAct: true, "a's report", isLate: true));
        Assert.Null(ledger.TokenOrder.Finding);
    }

    private TrueTime At(double seconds) => _now = TrueTime.Start + TimeSpan.FromSeconds(seconds);

    private static HeldLock Master(string who, TrueTime until) =>
        new("lease", who, who, Zxid.Zero, LockSharing.Counted, 1) { MayAct = now => now < until };
}
