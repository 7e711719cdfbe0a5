using CsCheck;
using static Quorate.Tests.EndToEnd.FaultRuns.AccessKind;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// Tests the history checkers themselves. For each rule, they must accept a correct history, and report a violation once its last
/// observation is replaced by a wrong one.
/// </summary>
public sealed class AnomalyTests
{
    private static readonly Access Created = Register(0, 1, Written, 10, 0, Access.Absent), Changed = Register(2, 5, Written, 11, 1);

    [Fact]
    public void The_checker_reports_a_stale_read_unless_the_read_overlaps_the_write() =>
        Check("linearizable", [Created, Changed], Register(4, 7, Read, 10, 0), Register(6, 7, Read, 10, 0), Changed);

    [Fact]
    public void The_checker_reports_a_lost_acknowledged_write() =>
        Check("linearizable", [Created, Changed], Register(6, 7, Written, 12, 2), Register(6, 7, Written, 12, 1), Changed);

    [Fact]
    public void The_checker_reports_a_conditional_write_that_succeeds_despite_a_version_mismatch() =>
        Check("linearizable", [Created, Changed], Register(6, 7, Written, 12, 2, 1), Register(6, 7, Written, 12, 2, 0));

    [Fact]
    public void The_checker_reports_a_conditional_write_that_is_rejected_despite_a_matching_version() =>
        Check("linearizable", [Created, Changed], Register(6, 7, Refused, 12, 0, 0), Register(6, 7, Refused, 12, 0, 1), Created, Changed);

    [Fact]
    public void A_write_without_a_reply_may_take_effect_late_but_not_twice()
    {
        var unknown = Changed with { Kind = Unknown };
        Observation[] history = [Created, unknown, Register(6, 7, Read, 10, 0), Register(10, 11, Unknown, 12, 0)];
        Check("linearizable", history, Register(8, 9, Read, 11, 1), Register(8, 9, Read, 11, 2), Created, unknown);
    }

    [Theory]
    [InlineData("not linearizable", false)]
    [InlineData("two values", true)]
    public void The_checker_reports_a_read_whose_value_does_not_match_its_version(string rule, bool isLocal)
    {
        var read = Register(6, 7, isLocal ? LocalRead : Read, 11, 1);
        Check(rule, [Created, Changed], read, read with { Value = 99 }, Changed);
    }

    /// <summary>
    /// A failing history is minimized by removing operations and checking the rest in excerpt mode. If that mode rejected a subset of a
    /// correct history, the minimized report might not contain a real violation.
    /// </summary>
    [Fact]
    public void In_excerpt_mode_the_checker_accepts_every_subset_of_a_linearizable_history() =>
        Gen.Select(Gen.Enum<AccessKind>(), Gen.Int[0, 4], Gen.Int[0, 4], Gen.Bool).Array[0, 30].Sample(steps =>
        {
            List<Access> all = [Created], part = [];
            var last = Created;
            foreach (var (time, (kind, before, after, isKept)) in steps.Index())
            {
                var access = Register(time - before, time + after, kind, last.Value, last.Version, last.Version - 1);
                if (kind == Written)
                    access = last = access with { Value = last.Value + 1, Version = last.Version + 1, Expected = last.Version };
                all.Add(access);
                if (isKept)
                    part.Add(access);
            }
            Assert.True(RegisterChecker.IsLinearizable(all, isExcerpt: false));
            Assert.True(RegisterChecker.IsLinearizable(part, isExcerpt: true));
        });

    [Theory]
    [InlineData(LeaseWorkload.LockPath)]
    [InlineData(LeaseWorkload.ElectionPath)]
    public void Lease_holders_must_not_overlap_and_their_tokens_must_increase(string path)
    {
        var (first, next) = (At(0, 5, new Tenure(path, 1)), At(6, 7, new Tenure(path, 2)));
        Check("at the same time", [first, At(1, 9, new Tenure("/other", 7))], next, At(4, 7, next), first);
        Check("does not grow", [first], next, next with { Token = 1 }, first);
    }

    [Fact]
    public void The_checker_reports_lease_guarded_writes_that_are_lost_or_out_of_fencing_token_order()
    {
        var (successor, former) = (At(0, 5, new GuardedWrite("/e", 2, 5)), At(1, 6, new GuardedWrite("/e", 1, 4)));
        Check("after its successor", [successor], former, former with { Version = 6 }, successor);
        Check("is lost", [successor], former, former with { Version = 5 }, successor);
    }

    [Fact]
    public void A_local_read_may_miss_another_sessions_write_but_not_its_own()
    {
        var stale = Register(6, 7, LocalRead, 10, 0);
        Check("older version", [Created, Changed], stale, stale with { Session = Changed.Session }, Changed);
    }

    [Fact]
    public void An_ephemeral_znode_exists_as_long_as_its_session()
    {
        var abandoned = At(0, 2, new Ephemeral("e", TimeSpan.FromSeconds(5)));
        var closed = abandoned with { ClosedAt = TimeSpan.FromSeconds(7) };
        var (gone, there) = (At(4, 7, new Listing([])), At(6, 9, new Listing(["e"])));
        Check("must be alive", [abandoned, At(1, 3, gone)], gone, At(3, 4, gone), abandoned);
        Check("outlives", [closed], there, At(8, 9, there), closed);
        Check("returns", [abandoned, gone], there, At(8, 9, there), abandoned, gone);
    }

    [Theory]
    [InlineData("before its event", false, 3, 1, 0)]
    [InlineData("too many", false, 3, 1, 2)]
    [InlineData("too many", false, 0, 0, 1)]
    [InlineData("before its event", true, 3, 3, 2)]
    [InlineData("too many", true, 3, 3, 4)]
    public void Watch_event_counts_must_match_the_visible_changes(string rule, bool isPersistent, int changes, int right, int wrong)
    {
        var first = At(0, 1, new WatchedRead(1, isPersistent, 5, 0));
        var read = At(4, 5, first with { Version = 5 + changes, Events = right });
        Check(rule, [first, At(2, 3, first)], read, read with { Events = wrong }, first);
    }

    /// <summary>
    /// Asserts that the history is accepted when it ends with <paramref name="right"/>, and violates the given rule when it ends with
    /// <paramref name="wrong"/>. The report must list only the wrong observation and the earlier ones that it contradicts
    /// (<paramref name="witnesses"/>).
    /// </summary>
    private static void Check(string rule, Observation[] history, Observation right, Observation wrong, params Observation[] witnesses)
    {
        Assert.Empty(Anomaly.FindAll([.. history, right]));
        var anomaly = Assert.Single(Anomaly.FindAll([.. history, wrong]));
        Assert.Contains(rule, anomaly.Rule, StringComparison.Ordinal);
        Assert.Equal([.. witnesses, wrong], anomaly.History.OrderBy(seen => seen.Call));
    }

    private static Access Register(int call, int end, AccessKind kind, int value, int version, int? expected = null) =>
        At(call, end, new Access("/r", kind, value, version, expected) { Session = call });

    private static T At<T>(int call, int end, T seen)
        where T : Observation => (T)((Observation)seen with { Call = TimeSpan.FromSeconds(call), Return = TimeSpan.FromSeconds(end) });
}
