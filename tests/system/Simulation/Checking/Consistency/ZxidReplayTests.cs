using Quorate.Kernel.StateMachine;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class ZxidReplayTests
{
    private readonly HistoryBuilder _builder = new();

    [Fact]
    public void Lagging_members_and_refused_writes_pass()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        var created = a.Write(Create("/x", "1"));
        a.Write(Create("/x"));
        a.Write(Set("/x", "2", version: 9));
        a.Write(Set("/x", "2"));
        b.Read(Get("/x"), created.Zxid);   // a lagging follower returns old data, with the matching old zxid
        b.Read(Sync());
        b.Read(Get("/x"));
        a.Write(Delete("/x"));
        b.Read(Exists("/x"));
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void A_read_with_the_data_of_another_zxid_is_found()
    {
        var a = _builder.AddClient(1);
        var created = a.Write(Create("/x", "1"));
        a.Write(Set("/x", "2"));
        a.Read(Get("/x"), bend: _ => _builder.ExpectedAnswer(Get("/x"), created.Zxid, a.Session) with { Zxid = _builder.Head });
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void A_list_with_a_missing_child_is_found()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        a.Write(Create("/x/c"));
        a.Read(Children("/x"), bend: answer => answer with { Names = [] });
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void A_write_answered_differently_from_the_model_is_found()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        a.Write(Set("/x", "1"), answer => answer with { Stat = answer.Stat!.Value with { Version = 7 } });
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    /// <summary>
    /// While a reconfig is in progress, an earlier attempt from the client's previous connection is logged and rejected. The header of the
    /// successful reply then carries the rejected entry's zxid, so the checker must use the Stat's mzxid to find the right entry.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_reconfig_reply_is_matched_to_its_entry_by_the_mzxid_in_its_Stat(bool namesRefusal)
    {
        var request = new Request.Reconfig(null, "3", null, -1);
        var a = _builder.AddClient(1);
        a.Reconnect(lost: a.Ask(request));
        var operation = a.Ask(request);
        var own = _builder.Append(CommandKind.Write, a.Session, a.Attachment, 1, request, ErrorCode.Ok);
        var refusal = _builder.Append(CommandKind.Write, a.Session, a.Attachment - 1, 1, request);
        Assert.Equal(ErrorCode.SessionMoved, refusal.Answer);
        a.Return(operation, new(ErrorCode.Ok, refusal.Zxid) { Stat = default(Stat) with { Mzxid = (namesRefusal ? refusal : own).Zxid } });
        Assert.Equal(namesRefusal, _builder.Finding<ZxidReplay>() is not null);
    }

    [Fact]
    public void A_zxid_without_an_entry_is_found()
    {
        var a = _builder.AddClient(1);
        a.Read(Get("/"), bend: answer => answer with { Zxid = new(_builder.Head.Value + 1) });
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void A_sync_that_returns_older_state_than_was_seen_before_its_call_is_found()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        var before = _builder.Head;
        a.Write(Create("/x"));
        b.Read(Sync(), before);
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void A_sync_called_before_a_write_returned_may_miss_it()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        var before = _builder.Head;
        var sync = b.Ask(Sync());
        a.Write(Create("/x"));
        b.Return(sync, _builder.ExpectedAnswer(Sync(), before, b.Session));
        Assert.Null(_builder.Close());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_stale_read_is_found_if_reads_are_linearizable(bool linearizable)
    {
        var stage = new HistoryBuilder(linearizable);
        var (a, b) = (stage.AddClient(1), stage.AddClient(2));
        var before = stage.Head;
        a.Write(Create("/x"));
        b.Read(Get("/x"), before);
        Assert.Equal(linearizable, stage.Finding<ZxidReplay>() is not null);
    }

    [Fact]
    public void A_write_with_a_zxid_that_was_seen_before_its_call_is_found()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        var early = a.Ask(Create("/x"));
        a.Apply(early);
        b.Read(Exists("/x"));
        a.Return(a.Ask(Create("/x")), new Quorate.Simulation.Histories.Answer(ErrorCode.Ok, _builder.Head));
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void An_entry_whose_result_differs_from_the_model_is_detected_without_a_client_reply()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        _builder.Append(CommandKind.Write, a.Session, 1, 2, Create("/x"), answered: ErrorCode.Ok);
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void A_write_that_succeeds_despite_a_sequence_gap_is_detected()
    {
        var a = _builder.AddClient(1);
        _builder.Append(CommandKind.Write, a.Session, 1, 5, Create("/x"), answered: ErrorCode.Ok);
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }
}
