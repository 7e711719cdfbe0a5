using Quorate.Simulation.Checking;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class MonotonicReadsTests
{
    private readonly HistoryBuilder _builder = new();

    [Fact]
    public void The_checker_accepts_a_session_that_reconnects_to_an_up_to_date_member()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        a.Read(Get("/x"));
        a.Reconnect().Read(Get("/x"));
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void The_checker_reports_a_session_that_reads_older_state_after_reconnecting()
    {
        var a = _builder.AddClient(1);
        var before = _builder.Head;
        a.Write(Create("/x"));
        a.Reconnect().Read(Exists("/x"), before);
        Assert.NotNull(_builder.Finding<MonotonicReads>());
    }

    [Fact]
    public void The_checker_reports_a_watch_event_that_arrives_after_a_reply_reflecting_its_change()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        a.Read(Exists("/x", watch: true));
        b.Write(Create("/x"));
        a.Read(Sync());
        a.ReceiveEvent(WatchEvent.NodeCreated, "/x");
        Assert.NotNull(_builder.Finding<MonotonicReads>());
    }

    [Fact]
    public void The_checker_reports_a_reply_that_is_older_than_the_preceding_watch_event()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        a.Read(Exists("/x", watch: true));
        var before = _builder.Head;
        b.Write(Create("/x"));
        a.ReceiveEvent(WatchEvent.NodeCreated, "/x");
        a.Read(Get("/"), before);
        Assert.NotNull(_builder.Finding<MonotonicReads>());
    }
}
