using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Tests.StateMachine;

/// <summary>A write is applied only if it has the next expected sequence number (kernel/docs/design.md#the-apply-rule).</summary>
public class ApplyRuleTests
{
    private readonly MachineDriver _driver = new();

    [Fact]
    public void A_write_that_is_in_the_log_several_times_is_applied_once()
    {
        var session = _driver.OpenSession();
        var first = _driver.Create(session, 1, "/a");
        var again = _driver.Create(session, 1, "/a");
        Assert.Equal((ApplyStatus.Applied, ErrorCode.Ok), (first.Status, first.Error));
        Assert.Equal(ApplyStatus.Duplicate, again.Status);
        Assert.Equal(first.Zxid, _driver.Machine.Zxid);
    }

    [Fact]
    public void A_write_after_a_gap_in_the_sequence_numbers_is_skipped_without_a_zxid()
    {
        var session = _driver.OpenSession();
        var before = _driver.Machine.Zxid;
        Assert.Equal(ApplyStatus.Gap, _driver.Create(session, 2, "/b").Status);
        Assert.Equal(before, _driver.Machine.Zxid);
        Assert.Equal(Tree.None, _driver.Machine.Tree.Find("/b"u8));
    }

    [Fact]
    public void A_rejected_write_consumes_its_sequence_number()
    {
        var session = _driver.OpenSession();
        Assert.Equal(ErrorCode.NoNode, _driver.Create(session, 1, "/none/a").Error);
        Assert.Equal(ErrorCode.Ok, _driver.Create(session, 2, "/a").Error);
    }

    [Fact]
    public void A_write_from_a_previous_connection_fails_with_SessionMoved_and_consumes_a_zxid()
    {
        var session = _driver.OpenSession();
        Assert.Equal(2u, _driver.MemberProposal(CommandKind.Attach, session, default).Attachment);
        var before = _driver.Machine.Zxid;
        Assert.Equal(ErrorCode.SessionMoved, _driver.Create(session, 1, "/a").Error);
        Assert.Equal(before.Counter + 1, _driver.Machine.Zxid.Counter);
        Assert.Equal(ErrorCode.Ok, _driver.Create(session, 1, "/a", attachment: 2).Error);
    }

    [Fact]
    public void A_write_from_an_expired_session_fails_with_SessionExpired()
    {
        var session = _driver.OpenSession();
        _driver.Apply(new() { Kind = CommandKind.ExpireSession, Session = session });
        Assert.Equal(ErrorCode.SessionExpired, _driver.Create(session, 1, "/a").Error);
    }

    [Fact]
    public void A_session_is_created_once_although_its_proposal_was_sent_twice()
    {
        Assert.Equal(ApplyStatus.Applied, _driver.MemberProposal(CommandKind.CreateSession, default, 1, number: 1).Status);
        var zxid = _driver.Machine.Zxid;
        Assert.Equal(ApplyStatus.Duplicate, _driver.MemberProposal(CommandKind.CreateSession, default, 1, number: 1).Status);
        Assert.Equal(1, _driver.Machine.Sessions.Count);
        Assert.Equal(zxid, _driver.Machine.Zxid);
    }

    [Fact]
    public void A_restarted_member_numbers_its_proposals_from_one_and_proposals_from_before_the_restart_are_ignored()
    {
        _driver.MemberProposal(CommandKind.CreateSession, default, 1, number: 1, new(77, 1));
        Assert.Equal(ApplyStatus.Applied, _driver.MemberProposal(CommandKind.CreateSession, default, 1, number: 1, new(77, 2)).Status);
        Assert.Equal(ApplyStatus.Duplicate, _driver.MemberProposal(CommandKind.CreateSession, default, 1, number: 2, new(77, 1)).Status);
    }

    [Fact]
    public void Resuming_a_session_with_a_wrong_password_fails_without_consuming_a_zxid()
    {
        var session = _driver.OpenSession(password: 42);
        var before = (_driver.Machine.Zxid, _driver.Machine.Sessions.Digest);
        Assert.Equal(ErrorCode.SessionExpired, _driver.MemberProposal(CommandKind.Attach, session, 43).Error);
        Assert.Equal(before, (_driver.Machine.Zxid, _driver.Machine.Sessions.Digest));
        Assert.Equal(ErrorCode.Ok, _driver.MemberProposal(CommandKind.Attach, session, 42).Error);
    }

    [Fact]
    public void Closing_a_session_deletes_its_ephemerals_with_one_zxid()
    {
        var session = _driver.OpenSession();
        _driver.Create(session, 1, "/e1", flags: 1);
        _driver.Create(session, 2, "/e2", flags: 1);
        var outcome = _driver.Apply(new() { Kind = CommandKind.CloseSession, Session = session, Attachment = 1, Sequence = 3 });
        Assert.Equal(outcome.Zxid, _driver.Machine.Zxid);
        Assert.Equal(2, _driver.Changes.Count);
        Assert.Equal(0, _driver.Machine.Tree.EphemeralCount);
        Assert.Equal(0, _driver.Machine.Sessions.Count);
    }

    [Fact]
    public void The_first_entry_of_a_term_resets_the_zxid_counter()
    {
        _driver.OpenSession();
        _driver.Apply(new() { Kind = CommandKind.NoOp }, new Term(7));
        Assert.Equal(new Zxid(new Term(7), 0), _driver.Machine.Zxid);
    }

    [Fact]
    public void Session_and_ephemeral_limits_set_by_a_log_entry_are_enforced()
    {
        var driver = new MachineDriver(new() { Sessions = 1, EphemeralsPerSession = 1 });
        var session = driver.OpenSession();
        Assert.Equal(ErrorCode.SessionExpired, driver.MemberProposal(CommandKind.CreateSession, default, 0).Error);
        Assert.Equal(ErrorCode.Ok, driver.Create(session, 1, "/e1", flags: 1).Error);
        Assert.Equal(ErrorCode.QuotaExceeded, driver.Create(session, 2, "/e2", flags: 1).Error);
    }

    /// <summary>
    /// The leader calls <c>IsNextWrite</c> before it appends a reconfig, because the new membership would take effect even if the write
    /// were later skipped.
    /// </summary>
    [Fact]
    public void IsNextWrite_is_false_for_a_write_from_a_previous_connection()
    {
        var session = _driver.OpenSession();
        _driver.MemberProposal(CommandKind.Attach, session, password: default);
        Assert.False(_driver.Machine.IsNextWrite(new() { Kind = CommandKind.Write, Session = session, Attachment = 1, Sequence = 1 }));
        Assert.True(_driver.Machine.IsNextWrite(new() { Kind = CommandKind.Write, Session = session, Attachment = 2, Sequence = 1 }));
    }
}
