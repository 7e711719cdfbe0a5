using Quorate.Simulation.Checking;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class MonotonicReadsTests
{
    private readonly HistoryBuilder _builder = new();

    [Fact]
    public void A_session_that_moves_to_an_up_to_date_member_passes()
    {
        var a = _builder.AddClient(1);
        a.Write(Create("/x"));
        a.Read(Get("/x"));
        a.Reconnect().Read(Get("/x"));
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void A_session_that_sees_older_state_at_its_new_member_is_found()
    {
        var a = _builder.AddClient(1);
        var before = _builder.Head;
        a.Write(Create("/x"));
        a.Reconnect().Read(Exists("/x"), before);
        Assert.NotNull(_builder.Finding<MonotonicReads>());
    }

    [Fact]
    public void An_event_after_a_reply_that_shows_the_change_is_found()
    {
        var (a, b) = (_builder.AddClient(1), _builder.AddClient(2));
        a.Read(Exists("/x", watch: true));
        b.Write(Create("/x"));
        a.Read(Sync());
        a.ReceiveEvent(WatchEvent.NodeCreated, "/x");
        Assert.NotNull(_builder.Finding<MonotonicReads>());
    }

    [Fact]
    public void A_reply_with_older_state_than_the_event_before_it_is_found()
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
