using Quorate.Kernel.StateMachine;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class SessionExpiryTests
{
    private readonly HistoryBuilder _builder = new();

    [Fact]
    public void The_checker_accepts_an_ephemeral_that_exists_until_its_session_expires()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        a.Write(Create("/e", flags: 1));
        b.Read(Exists("/e"));
        _builder.Pass(HistoryBuilder.TimeoutMilliseconds);
        _builder.Expire(a);
        b.Read(Exists("/e"));
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void The_checker_reports_an_ephemeral_that_outlives_its_session()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        a.Write(Create("/e", flags: 1));
        var alive = b.Read(Exists("/e"));
        _builder.Expire(a);
        b.Read(Exists("/e"), bend: _ => alive with { Zxid = _builder.Head });
        Assert.NotNull(_builder.Finding<EphemeralOwnership>());
    }

    [Fact]
    public void The_checker_reports_an_ephemeral_that_is_missing_while_its_session_is_open()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        a.Write(Create("/e", flags: 1));
        b.Read(Exists("/e"), bend: answer => new(ErrorCode.NoNode, answer.Zxid));
        Assert.NotNull(_builder.Finding<EphemeralOwnership>());
    }

    [Fact]
    public void The_checker_reports_an_ephemeral_owned_by_an_unknown_session()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/e"));
        a.Read(Exists("/e"), bend: answer => answer with { Stat = answer.Stat!.Value with { EphemeralOwner = new(99) } });
        Assert.NotNull(_builder.Finding<EphemeralOwnership>());
    }

    [Fact]
    public void The_checker_reports_a_session_that_expires_before_its_timeout_has_elapsed()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/e", flags: 1));
        _builder.Pass(HistoryBuilder.TimeoutMilliseconds - 10);
        _builder.Expire(a);
        Assert.NotNull(_builder.Finding<SessionExpiry>());
    }

    /// <summary>From 1 s to 2 s after the write, a member's clock drifts. At 50 %, it gains 500 ms on the timeout of 4 s.</summary>
    [Theory]
    [InlineData(500_000, 3510, false), InlineData(500_000, 3490, true)]
    [InlineData(-500_000, 4000, false), InlineData(-500_000, 3990, true)]
    public void A_session_may_expire_early_only_by_the_time_that_a_members_clock_has_gained(int drift, int expiresAfter, bool isReported)
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/e", flags: 1));
        _builder.Pass(1000);
        _builder.FastestClock.SetDrift(_builder.Now, drift);
        _builder.Pass(1000);
        _builder.FastestClock.SetDrift(_builder.Now, 0);
        _builder.Pass(expiresAfter - 2000);
        _builder.Expire(a);
        Assert.Equal(isReported, _builder.Finding<SessionExpiry>() is not null);
    }

    [Fact]
    public void AnyIsDead_is_true_while_a_session_has_timed_out_but_is_not_yet_closed()
    {
        var a = _builder.AddClient(1);
        _builder.HistoryCheckers.Expiry.Touched(a.Session);
        _builder.Pass(HistoryBuilder.TimeoutMilliseconds);
        Assert.False(_builder.HistoryCheckers.Expiry.AnyIsDead(_builder.Now));
        _builder.Pass();
        Assert.True(_builder.HistoryCheckers.Expiry.AnyIsDead(_builder.Now));
        _builder.Expire(a);
        Assert.False(_builder.HistoryCheckers.Expiry.AnyIsDead(_builder.Now));
    }

    [Fact]
    public void The_checker_reports_a_successful_ping_reply_after_the_session_has_expired()
    {
        var a = _builder.AddClient(1);
        _builder.Pass(HistoryBuilder.TimeoutMilliseconds - 100);
        var ping = a.Ask(new Request.Plain(OpCode.Ping));
        _builder.Pass(200);
        _builder.Expire(a);
        Assert.Null(_builder.Finding<SessionExpiry>());
        a.Return(ping, new(ErrorCode.Ok, _builder.Head));
        Assert.NotNull(_builder.Finding<SessionExpiry>());
    }

    [Fact]
    public void The_checker_accepts_expiry_soon_after_a_plain_read_because_reads_do_not_extend_the_lease()
    {
        var a = _builder.AddClient(1);
        _builder.Pass(HistoryBuilder.TimeoutMilliseconds - 100);
        a.Read(Get("/"));
        _builder.Pass(200);
        _builder.Expire(a);
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void The_checker_accepts_earlier_expiry_once_the_client_has_learned_of_a_shorter_timeout()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/e", flags: 1));
        var asked = _builder.Pass();
        _builder.Append(CommandKind.Attach, a.Session);
        a.Connect(asked, timeout: 1000);
        _builder.Pass(1100);
        _builder.Expire(a);
        Assert.Null(_builder.Finding<SessionExpiry>());
    }

    [Fact]
    public void The_checker_reports_expiry_under_a_shorter_timeout_that_the_client_never_learned_of()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/e", flags: 1));
        _builder.Append(CommandKind.Attach, a.Session);
        _builder.Pass(1100);
        _builder.Expire(a);
        Assert.NotNull(_builder.Finding<SessionExpiry>());
    }

    [Theory]
    [InlineData(-1, false)]
    [InlineData(0, true)]
    public void The_checker_reports_expiry_of_a_throttled_session_that_its_server_had_time_to_renew(int milliseconds, bool isFound)
    {
        var a = _builder.AddClient(1);
        _builder.Pass(HistoryBuilder.TimeoutMilliseconds);
        _builder.ThrottledSince = _builder.Now;
        _builder.Pass(1000 + milliseconds);
        _builder.Expire(a);
        Assert.Equal(isFound, _builder.Close() is not null);
        Assert.Equal(isFound,
            _builder.Finding<SessionExpiry>()?.Contains("a server has not read from its connection", StringComparison.Ordinal) ?? false);
    }

    [Theory]
    [InlineData(999, false)]
    [InlineData(1001, true)]
    public void Expiry_of_a_throttled_session_is_judged_at_decision_time_not_commit_time(int milliseconds, bool isFound)
    {
        var a = _builder.AddClient(1);
        _builder.Pass(HistoryBuilder.TimeoutMilliseconds);
        _builder.ThrottledSince = _builder.Now;
        _builder.Pass(milliseconds);
        _builder.HistoryCheckers.Expiry.TimedOut(a.Session, new(1), position: 0);
        _builder.Pass(1000);
        _builder.Expire(a);
        Assert.Equal(isFound, _builder.Close() is not null);
    }

    [Fact]
    public void A_client_may_close_its_own_session_while_throttled()
    {
        var a = _builder.AddClient(1);
        _builder.ThrottledSince = _builder.Now;
        _builder.Pass(HistoryBuilder.TimeoutMilliseconds);
        a.Write(new Request.Plain(OpCode.CloseSession));
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void The_checker_reports_a_silent_session_that_never_expires()
    {
        _builder.AddClient(1);
        _builder.Pass((3 * HistoryBuilder.TimeoutMilliseconds) + 2000);
        _builder.Close();
        Assert.NotNull(_builder.Finding<SessionExpiry>());
    }

    [Fact]
    public void The_checker_reports_a_silent_session_that_is_kept_alive_by_frequent_leader_changes()
    {
        _builder.AddClient(1);
        LeadersFor(HistoryBuilder.TimeoutMilliseconds * 8 / 10, times: 5);
        Assert.NotNull(_builder.Finding<SessionExpiry>());
    }

    [Fact]
    public void Leaders_whose_terms_are_too_short_need_not_expire_a_silent_session()
    {
        _builder.AddClient(1, timeout: 2 * HistoryBuilder.TimeoutMilliseconds);
        LeadersFor(HistoryBuilder.TimeoutMilliseconds, times: 8);
        Assert.Null(_builder.Finding<SessionExpiry>());
        var other = _builder.AddClient(2);
        LeadersFor(HistoryBuilder.TimeoutMilliseconds, times: 4);
        Assert.Contains(other.Session.ToString(), _builder.Finding<SessionExpiry>(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(5, false), InlineData(7, true)]
    public void Time_without_a_leader_pauses_but_does_not_reset_the_expiry_deadline(int seconds, bool isFound)
    {
        _builder.AddClient(1);
        for (var second = 0; second < seconds; second++)
        {
            _builder.Pass(11_000);
            _builder.Unled += TimeSpan.FromSeconds(10);
        }
        Assert.Equal(isFound, _builder.Close() is not null);
    }

    [Theory]
    [InlineData(true, false), InlineData(false, true)]
    public void Late_activity_reports_may_delay_a_silent_sessions_expiry_only_after_a_fault(bool mayBeLate, bool isFound)
    {
        var a = _builder.AddClient(1);
        for (var reports = 0; reports < 5; reports++)
        {
            _builder.Pass(HistoryBuilder.TimeoutMilliseconds);
            _builder.HistoryCheckers.Expiry.TouchReported(a.Session, mayBeLate);
        }
        Assert.Equal(isFound, _builder.Close() is not null);
    }

    private void LeadersFor(int milliseconds, int times)
    {
        for (; times > 0; times--)
        {
            _builder.Pass(milliseconds);
            _builder.HistoryCheckers.Expiry.LeaderChanged();
        }
    }
}
