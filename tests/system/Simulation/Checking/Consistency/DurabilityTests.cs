using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Simulation.Checking;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class DurabilityTests
{
    private readonly HistoryBuilder _builder = new();

    [Fact]
    public void A_write_acknowledged_as_it_was_applied_passes()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        a.Write(Create("/x"));
        Assert.Null(_builder.Finding<Durability>());
    }

    [Fact]
    public void An_acknowledged_write_without_an_entry_is_found()
    {
        var a = _builder.AddClient(1);
        a.Return(a.Ask(Create("/x")), new(ErrorCode.Ok, new(_builder.Head.Value + 1)));
        Assert.NotNull(_builder.Finding<Durability>());
    }

    [Fact]
    public void A_write_acknowledged_with_the_zxid_of_another_is_found()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        b.Write(Create("/y"));
        a.Return(a.Ask(Create("/x")), new(ErrorCode.Ok, _builder.Head));
        Assert.NotNull(_builder.Finding<Durability>());
    }

    [Fact]
    public void A_write_with_changed_data_is_found()
    {
        var a = _builder.AddClient(1);
        var asked = a.Ask(Create("/x", "1"));
        var entry = _builder.Append(CommandKind.Write, a.Session, 1, 1, Create("/x", "2"));
        a.Return(asked, entry.Expected!);
        Assert.NotNull(_builder.Finding<Durability>());
    }

    [Fact]
    public void A_refused_write_acknowledged_as_successful_is_found()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        a.Write(Create("/x"), answer => new(ErrorCode.Ok, answer.Zxid));
        Assert.NotNull(_builder.Finding<Durability>());
    }

    [Fact]
    public void Members_that_apply_different_entries_at_one_index_are_found()
    {
        var history = new CommittedHistory();
        Apply(history, member: 1, term: 1);
        Apply(history, member: 2, term: 1);
        Assert.Null(history.Finding);
        Apply(history, member: 3, term: 2);
        Assert.NotNull(history.Finding);
    }

    [Fact]
    public void A_gap_in_the_applied_entries_is_found()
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
