using Quorate.Kernel.StateMachine;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class ZxidReplayTests
{
    private readonly HistoryBuilder _builder = new();

    [Fact]
    public void The_checker_accepts_rejected_writes_and_reads_from_a_lagging_member()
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
    public void The_checker_reports_a_read_whose_data_does_not_match_its_zxid()
    {
        var a = _builder.AddClient(1);
        var created = a.Write(Create("/x", "1"));
        a.Write(Set("/x", "2"));
        a.Read(Get("/x"), bend: _ => _builder.ExpectedAnswer(Get("/x"), created.Zxid, a.Session) with { Zxid = _builder.Head });
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void The_checker_reports_a_getChildren_reply_with_a_missing_child()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        a.Write(Create("/x/c"));
        a.Read(Children("/x"), bend: answer => answer with { Names = [] });
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void The_checker_reports_a_write_reply_that_differs_from_the_model()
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
    public void The_checker_reports_a_reply_whose_zxid_is_not_in_the_log()
    {
        var a = _builder.AddClient(1);
        a.Read(Get("/"), bend: answer => answer with { Zxid = new(_builder.Head.Value + 1) });
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void The_checker_reports_a_sync_that_misses_a_previously_completed_write()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        var before = _builder.Head;
        a.Write(Create("/x"));
        b.Read(Sync(), before);
        Assert.NotNull(_builder.Finding<ZxidReplay>());
    }

    [Fact]
    public void The_checker_accepts_a_sync_that_misses_a_concurrent_write()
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
    public void The_checker_reports_a_stale_read_only_if_linearizable_reads_are_enabled(bool linearizable)
    {
        var stage = new HistoryBuilder(linearizable);
        var (a, b) = (stage.AddClient(1), stage.AddClient(2));
        var before = stage.Head;
        a.Write(Create("/x"));
        b.Read(Get("/x"), before);
        Assert.Equal(linearizable, stage.Finding<ZxidReplay>() is not null);
    }

    [Fact]
    public void The_checker_reports_a_write_whose_zxid_was_observed_before_the_write_was_issued()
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
