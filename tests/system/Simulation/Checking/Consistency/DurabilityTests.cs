using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Simulation.Checking;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class DurabilityTests
{
    private readonly HistoryBuilder _builder = new();

    [Fact]
    public void The_checker_accepts_write_replies_that_match_the_log()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        a.Write(Create("/x"));
        Assert.Null(_builder.Finding<Durability>());
    }

    [Fact]
    public void The_checker_reports_an_acknowledged_write_that_is_not_in_the_log()
    {
        var a = _builder.AddClient(1);
        a.Return(a.Ask(Create("/x")), new(ErrorCode.Ok, new(_builder.Head.Value + 1)));
        Assert.NotNull(_builder.Finding<Durability>());
    }

    [Fact]
    public void The_checker_reports_a_write_acknowledged_with_another_writes_zxid()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        b.Write(Create("/y"));
        a.Return(a.Ask(Create("/x")), new(ErrorCode.Ok, _builder.Head));
        Assert.NotNull(_builder.Finding<Durability>());
    }

    [Fact]
    public void The_checker_reports_a_write_whose_logged_data_differs_from_the_request()
    {
        var a = _builder.AddClient(1);
        var asked = a.Ask(Create("/x", "1"));
        var entry = _builder.Append(CommandKind.Write, a.Session, 1, 1, Create("/x", "2"));
        a.Return(asked, entry.Expected!);
        Assert.NotNull(_builder.Finding<Durability>());
    }

    [Fact]
    public void The_checker_reports_a_rejected_write_that_was_acknowledged_as_successful()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        a.Write(Create("/x"), answer => new(ErrorCode.Ok, answer.Zxid));
        Assert.NotNull(_builder.Finding<Durability>());
    }

    [Fact]
    public void The_checker_reports_members_that_apply_different_entries_at_the_same_index()
    {
        var history = new CommittedHistory();
        Apply(history, member: 1, term: 1);
        Apply(history, member: 2, term: 1);
        Assert.Null(history.Finding);
        Apply(history, member: 3, term: 2);
        Assert.NotNull(history.Finding);
    }

    [Fact]
    public void The_checker_reports_a_gap_in_the_applied_log_entries()
    {
        var history = new CommittedHistory();
        Apply(history, member: 1, term: 1, index: 2);
        Assert.NotNull(history.Finding);
    }

    private static void Apply(CommittedHistory history, byte member, uint term, ulong index = 1) => history.Applied(new(member),
        new AppliedEntry
        {
            Index = new(index),
            Term = new(term),
            Time = default,
            Command = new() { Kind = CommandKind.NoOp },
            Answer = ErrorCode.Ok,
            Zxid = new(new Term(term), 0),
            Digest = default,
        });
}
