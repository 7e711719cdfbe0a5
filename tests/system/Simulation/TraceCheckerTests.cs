using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Simulation.Checking;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests the checkers that observe the members' role changes, commits and applied entries. Each checker must accept a correct trace and
/// report a faulty one.
/// </summary>
public class TraceCheckerTests
{
    private static readonly ServerId A = new(1), B = new(2);

    [Fact]
    public void ElectionSafety_reports_two_leaders_in_one_term()
    {
        var checker = new ElectionSafety();
        checker.Became(A, Role.Leader, new(3), A);
        checker.Became(B, Role.Follower, new(3), A);
        checker.Became(A, Role.Leader, new(3), A);
        checker.Became(B, Role.Leader, new(4), B);
        Assert.Null(checker.Finding);
        checker.Became(A, Role.Leader, new(4), A);
        Assert.Equal("Members 2 and 1 both lead term 4.", checker.Finding);
    }

    [Fact]
    public void ElectionSafety_lets_a_restarted_member_forget_a_term_in_which_it_was_only_a_candidate()
    {
        var checker = new ElectionSafety();
        checker.Became(A, Role.Leader, new(2), A);
        checker.Became(A, Role.Candidate, new(4), default);
        checker.Ended(A);
        checker.Became(A, Role.Candidate, new(3), default);
        Assert.Null(checker.Finding);
        checker.Became(A, Role.Follower, new(2), default);
        Assert.Equal("Member 1 is in term 2 after it was in term 3.", checker.Finding);
    }

    [Fact]
    public void ElectionSafety_reports_a_member_whose_term_decreases_unless_its_disk_was_wiped()
    {
        var checker = new ElectionSafety();
        checker.Became(A, Role.Follower, new(5), default);
        checker.Wiped(A);
        checker.Became(A, Role.Leader, new(2), A);
        Assert.Null(checker.Finding);
        checker.Ended(A);
        checker.Started(A);
        checker.Became(A, Role.Candidate, new(1), default);
        Assert.Equal("Member 1 is in term 1 after it was in term 2.", checker.Finding);
    }

    [Fact]
    public void LogAgreement_accepts_identical_logs_even_across_restarts_and_snapshots()
    {
        var checker = new LogAgreement();
        Walk(checker, A, 1, 6);
        Walk(checker, B, 1, 3);
        checker.Started(B);
        Walk(checker, B, 2, 4);
        checker.Installed(B, new(5), default, default);
        Walk(checker, B, 6, 6);
        Assert.Null(checker.Finding);
        Assert.Equal(new LogIndex(6), checker.Last);
    }

    [Fact]
    public void LogAgreement_reports_two_different_entries_committed_at_one_index()
    {
        var checker = new LogAgreement();
        Walk(checker, A, 1, 3);
        Walk(checker, B, 1, 2);
        checker.Committed(B, new(3), new(1), 99);
        Assert.StartsWith("Entry 3 is of term 1 with chain", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void LogAgreement_reports_a_member_that_skips_or_repeats_a_committed_entry()
    {
        var skips = new LogAgreement();
        Walk(skips, A, 1, 2);
        skips.Committed(A, new(4), new(1), 4);
        Assert.Equal("Member 1 committed entry 4 after entry 2.", skips.Finding);

        var repeats = new LogAgreement();
        Walk(repeats, A, 1, 2);
        repeats.Committed(A, new(2), new(1), 2);
        Assert.NotNull(repeats.Finding);
    }

    [Fact]
    public void LogAgreement_reports_a_term_that_decreases_along_the_log()
    {
        var checker = new LogAgreement();
        checker.Committed(A, new(1), new(4), 1);
        checker.Committed(A, new(2), new(3), 2);
        Assert.Equal("Entry 2 of term 3 follows one of term 4 on member 1.", checker.Finding);
    }

    [Fact]
    public void Installing_a_snapshot_older_than_the_commit_index_is_detected()
    {
        var checker = new LogAgreement();
        Walk(checker, A, 1, 5);
        checker.Installed(A, new(4), default, default);
        Assert.Equal("Member 1 installed a snapshot up to entry 4 after it had committed entry 5.", checker.Finding);
    }

    [Fact]
    public void Different_state_digests_after_the_same_entry_are_detected()
    {
        var checker = new TreeAgreement();
        checker.Applied(A, Entry(1, 1, 10));
        checker.Applied(B, Entry(1, 1, 10));
        checker.Installed(B, new(1), new(1), new(10));
        Assert.Null(checker.Finding);
        checker.Applied(A, Entry(2, 2, 20));
        checker.Applied(B, Entry(2, 2, 21));
        Assert.StartsWith("After entry 2 (zxid 0x2) the state of member 1 has digest", checker.Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void Different_zxids_after_the_same_entry_are_detected()
    {
        var checker = new TreeAgreement();
        checker.Applied(A, Entry(1, 1, 10));
        checker.Installed(B, new(1), new(2), new(10));
        Assert.Equal("After entry 1 member 1 is at zxid 0x1 and member 2 at 0x2.", checker.Finding);
    }

    [Theory]
    [InlineData(0x1_0000_0000, 0x1_0000_0001, null)]
    [InlineData(0x1_0000_0001, 0x1_0000_0001, null)]                     // an entry that consumes no zxid
    [InlineData(0x1_0000_0005, 0x2_0000_0000, null)]
    [InlineData(0x1_0000_0005, 0x1_0000_0004, "Member 1 is at zxid 0x100000004 after 0x100000005 (entry 2).")]
    [InlineData(0x1_0000_0001, 0x1_0000_0003, "Member 1 went from zxid 0x100000001 to 0x100000003 by one entry (2).")]
    [InlineData(0x1_0000_0001, 0x2_0000_0001, "Member 1 went from zxid 0x100000001 to 0x200000001 by one entry (2).")]
    public void ZxidOrder_reports_zxids_that_decrease_or_skip_a_value(long first, long second, string? finding)
    {
        var checker = new ZxidOrder();
        checker.Applied(A, Entry(1, first, 0));
        checker.Applied(A, Entry(2, second, 0));
        Assert.Equal(finding, checker.Finding);
    }

    [Fact]
    public void A_restarted_member_may_reapply_entries_but_not_skip_any()
    {
        var checker = new ZxidOrder();
        checker.Applied(A, Entry(7, 7, 0));
        checker.Started(A);
        checker.Applied(A, Entry(5, 5, 0));
        Assert.Null(checker.Finding);
        checker.Applied(A, Entry(7, 6, 0));
        Assert.Equal("Member 1 applied entry 7 after entry 5.", checker.Finding);
    }

    [Fact]
    public void ZxidOrder_reports_a_zxid_counter_that_reaches_its_limit_within_a_term()
    {
        var checker = new ZxidOrder(static _ => 16);
        checker.Applied(A, Entry(1, 0x1_0000_000E, 0));
        checker.Applied(A, Entry(2, 0x1_0000_000F, 0));
        Assert.Null(checker.Finding);
        checker.Applied(A, Entry(3, 0x1_0000_0010, 0));
        Assert.Equal("Entry 3 has zxid 0x100000010, but a term must end before its counter reaches 16.", checker.Finding);
    }

    [Fact]
    public void ZxidOrder_reports_decreasing_entry_timestamps_except_right_after_a_snapshot()
    {
        var checker = new ZxidOrder();
        checker.Applied(A, Entry(1, 1, 0) with { Time = new(1000) });
        checker.Installed(A, new(2), new(2), default);
        checker.Applied(A, Entry(3, 3, 0) with { Time = new(900) });
        checker.Applied(A, Entry(4, 4, 0) with { Time = new(900) });
        Assert.Null(checker.Finding);
        checker.Applied(A, Entry(5, 5, 0) with { Time = new(899) });
        Assert.Equal("Entry 5 has the time 899 ms, and the one before it 900 ms.", checker.Finding);
    }

    [Fact]
    public void CommitRule_reports_a_leader_that_commits_only_entries_of_older_terms()
    {
        var checker = new CommitRule();
        checker.Committed(A, new(1), new(1), 1);
        checker.Became(A, Role.Leader, new(3), A);
        checker.Applied(A, Entry(1, 1, 0));   // This entry of an older term is allowed, because A committed it before becoming leader.
        checker.Committed(A, new(2), new(1), 2);
        checker.Committed(A, new(3), new(3), 3);
        checker.Applied(A, Entry(2, 2, 0));
        checker.Became(B, Role.Follower, new(3), A);
        checker.Committed(B, new(2), new(1), 2);
        checker.Applied(B, Entry(2, 2, 0));
        Assert.Null(checker.Finding);
        checker.Became(A, Role.Leader, new(5), A);
        checker.Committed(A, new(4), new(3), 4);
        checker.Applied(A, Entry(4, 4, 0));
        Assert.Equal("Member 1, which leads term 5, has committed up to entry 4, which is of term 3.", checker.Finding);
    }

    [Fact]
    public void OwnProposals_reports_a_proposal_applied_twice_but_accepts_a_duplicate_that_was_skipped()
    {
        var checker = new OwnProposals();
        checker.Applied(A, Opening(1, starts: 1, number: 1));
        checker.Applied(B, Opening(1, starts: 1, number: 1));
        checker.Applied(A, Opening(2, starts: 1, number: 1) with { Answer = null });
        checker.Applied(A, Opening(3, starts: 1, number: 2));
        checker.Applied(A, Opening(4, starts: 2, number: 1));
        Assert.Null(checker.Finding);
        checker.Applied(B, Opening(5, starts: 1, number: 2));
        Assert.Equal("Entry 5 (CreateSession) was applied as number 2 of member 1, whose previous one was number 2.", checker.Finding);
    }

    private static AppliedEntry Opening(ulong index, uint starts, ulong number) => Entry(index, (long)index, 0) with
    {
        Command = new() { Kind = CommandKind.CreateSession, Origin = A, Incarnation = new(7, starts), Sequence = number },
        Answer = ErrorCode.Ok,
    };

    private static void Walk(LogAgreement checker, ServerId member, ulong from, ulong to)
    {
        for (var index = from; index <= to; index++)
            checker.Committed(member, new(index), new(1), index * 17);
    }

    private static AppliedEntry Entry(ulong index, long zxid, uint digest) => new()
    {
        Index = new(index),
        Term = new(1),
        Time = default,
        Command = new() { Kind = CommandKind.NoOp },
        Answer = null,
        Zxid = new(zxid),
        Digest = new(digest),
    };
}
