using Quorate.Simulation.Checking;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class SessionOrderTests
{
    private readonly HistoryBuilder _builder = new();

    [Fact]
    public void A_prefix_of_the_unanswered_writes_of_a_lost_connection_may_take_effect()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        var (first, second, third) = (a.Ask(Set("/x", "1")), a.Ask(Set("/x", "2")), a.Ask(Set("/x", "3")));
        a.Apply(first);
        a.Apply(second);
        a.Reconnect(2, first, second, third).Write(Set("/x", "4"));
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void The_checker_reports_a_write_that_is_applied_a_second_time_after_a_reconnect()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        var lost = a.Ask(Set("/x", "1"));
        a.Apply(lost);
        a.Reconnect(2, lost);
        // Simulate a server bug: the same write is logged again, with a sequence number of the new connection.
        a.Apply(lost);
        var next = a.Ask(Set("/x", "2"));
        a.Return(next, a.Apply(next).Expected!);
        Assert.NotNull(_builder.Finding<SessionOrder>());
    }

    [Fact]
    public void The_checker_reports_a_duplicate_of_a_sessions_last_write_at_the_end_of_the_run()
    {
        var a = _builder.AddClient(1);
        var lost = a.Ask(Create("/x"));
        a.Apply(lost);
        a.Reconnect(2, lost);
        a.Apply(lost);
        _builder.Close();
        Assert.NotNull(_builder.Finding<SessionOrder>());
    }

    [Fact]
    public void The_checker_reports_writes_of_one_session_that_are_applied_out_of_order()
    {
        var a = _builder.AddClient(1);
        var (first, second) = (a.Ask(Create("/x")), a.Ask(Create("/y")));
        var (early, late) = (a.Apply(second).Expected!, a.Apply(first).Expected!);
        a.Return(first, late);
        a.Return(second, early);
        Assert.NotNull(_builder.Finding<SessionOrder>());
    }

    [Fact]
    public void The_checker_reports_a_write_that_is_applied_although_the_preceding_write_was_lost()
    {
        var a = _builder.AddClient(1);
        var (first, second) = (a.Ask(Create("/x")), a.Ask(Create("/y")));
        a.Apply(second);
        a.Reconnect(2, first, second);
        _builder.Close();
        Assert.NotNull(_builder.Finding<SessionOrder>());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_old_connection_may_take_the_session_from_a_newer_one_only_if_it_never_got_a_ConnectResponse(bool hasResponse)
    {
        var a = _builder.AddClient(1);
        if (!hasResponse)
            a.Dial(server: 2);
        var late = a.Ask(Create("/x"));
        a.Reconnect(3, late).Write(Create("/y"));
        _builder.Append(Kernel.StateMachine.CommandKind.Attach, a.Session);
        a.Apply(late, attachment: 3, sequence: 1);
        _builder.Close();
        Assert.Equal(hasResponse, _builder.Finding<SessionOrder>() is not null);
    }

    [Fact]
    public void The_checker_reports_a_logged_write_that_no_client_sent()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        _builder.Append(Kernel.StateMachine.CommandKind.Write, a.Session, 1, 2, Create("/z"));
        _builder.Close();
        Assert.NotNull(_builder.Finding<SessionOrder>());
    }

    [Fact]
    public void The_checker_does_not_mistake_identical_writes_on_different_connections_for_duplicates()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        var lost = a.Ask(Delete("/y"));                    // never reaches the server
        a.Reconnect(2, lost);
        var lostToo = a.Ask(Delete("/y"));
        a.Apply(lostToo);
        a.Reconnect(3, lostToo).Write(Delete("/y"));
        Assert.Null(_builder.Close());
    }
}
