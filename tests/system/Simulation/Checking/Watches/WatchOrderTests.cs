using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class WatchOrderTests
{
    private readonly HistoryBuilder _builder = new();
    private readonly HistoryClient _a, _b;

    public WatchOrderTests() => (_a, _b) = (_builder.AddClient(1), _builder.AddClient(2));

    private string? Finding => _builder.Finding<WatchOrder>();

    [Fact]
    public void The_checker_accepts_one_event_per_triggered_watch_delivered_before_the_next_reply()
    {
        _a.Read(Exists("/x", watch: true));
        _a.Read(Children("/", watch: true));
        _b.Write(Create("/x"));
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x");
        _a.ReceiveEvent(WatchEvent.NodeChildrenChanged, "/");
        _b.Write(Set("/x", "1"));          // no event is due, because both one-shot watches have fired
        _a.Read(Get("/x", watch: true));
        _b.Write(Delete("/x"));
        _a.ReceiveEvent(WatchEvent.NodeDeleted, "/x");
        _a.Read(Sync());
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void The_checker_lets_a_lagging_member_delay_a_watch_event_until_it_has_applied_the_change()
    {
        _a.Read(Exists("/x", watch: true));
        var before = _builder.Head;
        var created = _b.Write(Create("/x")).Zxid;
        _b.Write(Set("/x", "1"));
        _a.Read(Get("/"), before);
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x", created);
        _a.Read(Get("/x"), created);
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void The_checker_reports_a_read_that_shows_a_change_before_its_watch_event_arrives()
    {
        _a.Read(Exists("/x", watch: true));
        _b.Write(Create("/x"));
        _a.Read(Get("/x"));
        Assert.NotNull(Finding);
    }

    [Fact]
    public void The_checker_reports_a_duplicate_watch_event()
    {
        _a.Read(Exists("/x", watch: true));
        _b.Write(Create("/x"));
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x");
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x");
        Assert.NotNull(Finding);
    }

    [Fact]
    public void The_checker_reports_a_watch_that_fires_for_the_second_change_instead_of_the_first()
    {
        _a.Read(Exists("/x", watch: true));
        _b.Write(Create("/x"));
        _b.Write(Set("/x", "1"));
        _a.ReceiveEvent(WatchEvent.NodeDataChanged, "/x");
        Assert.NotNull(Finding);
    }

    [Fact]
    public void The_checker_reports_an_event_for_a_watch_requested_by_a_failed_getData()
    {
        _a.Read(Get("/x", watch: true));
        _b.Write(Create("/x"));
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x");
        Assert.NotNull(Finding);
    }

    [Fact]
    public void The_checker_reports_watch_events_of_a_multi_that_arrive_out_of_order()
    {
        _a.Read(Exists("/x", watch: true));
        _a.Read(Exists("/y", watch: true));
        _b.Write(new Request.Multi([Create("/x"), Create("/y")]));
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/y");
        Assert.NotNull(Finding);
    }

    [Fact]
    public void Delete_events_for_an_expired_sessions_ephemerals_may_arrive_in_any_order()
    {
        _b.Write(Create("/x", flags: 1));
        _b.Write(Create("/y", flags: 1));
        _a.Read(Get("/x", watch: true));
        _a.Read(Get("/y", watch: true));
        _builder.Expire(_b);
        _a.ReceiveEvent(WatchEvent.NodeDeleted, "/y");
        _a.ReceiveEvent(WatchEvent.NodeDeleted, "/x");
        _a.Read(Sync());
        Assert.Null(Finding);
    }

    [Fact]
    public void The_checker_requires_persistent_and_recursive_watches_to_fire_for_every_change()
    {
        _a.Read(new Request.AddWatch("/x", Recursive: false));
        _a.Read(new Request.AddWatch("/", Recursive: true));
        _b.Write(Create("/x"));
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x");
        _b.Write(Create("/x/c"));
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x/c");
        _a.ReceiveEvent(WatchEvent.NodeChildrenChanged, "/x");
        _b.Write(Set("/x", "1"));
        _a.ReceiveEvent(WatchEvent.NodeDataChanged, "/x");
        _a.Read(Sync());
        Assert.Null(_builder.Close());
        _b.Write(Set("/x/c", "1"));
        _a.Read(Sync());
        Assert.NotNull(Finding);
    }

    [Fact]
    public void The_checker_accepts_a_setWatches_that_restores_all_watches_and_delivers_missed_events()
    {
        Arm(out var seen);
        _b.Write(Create("/x"));
        _b.Write(Create("/d/c"));
        _a.Reconnect();
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x", ObservedEvent.CaughtUp);
        _a.ReceiveEvent(WatchEvent.NodeChildrenChanged, "/d", ObservedEvent.CaughtUp);
        _a.Read(Replay(seen, data: ["/d"], exist: ["/x"], child: ["/d"]));
        _b.Write(Set("/d", "1"));
        _a.ReceiveEvent(WatchEvent.NodeDataChanged, "/d");
        _a.Read(Sync());
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void A_watch_missing_from_setWatches_is_detected()
    {
        Arm(out var seen);
        _a.Reconnect();
        _a.Read(Replay(seen, data: ["/d"], child: ["/d"]));
        _a.Read(Sync());
        Assert.NotNull(Finding);
    }

    [Fact]
    public void The_checker_reports_a_setWatches_that_includes_a_watch_that_was_never_set()
    {
        Arm(out var seen);
        _a.Reconnect();
        _a.Read(Replay(seen, data: ["/d", "/e"], exist: ["/x"], child: ["/d"]));
        Assert.NotNull(Finding);
    }

    [Fact]
    public void The_checker_reports_a_setWatches_that_sends_no_event_for_a_missed_change()
    {
        Arm(out var seen);
        _b.Write(Create("/x"));
        _a.Reconnect();
        _a.Read(Replay(seen, data: ["/d"], exist: ["/x"], child: ["/d"]));
        Assert.NotNull(Finding);
    }

    [Fact]
    public void The_checker_reports_a_setWatches_that_sends_an_event_for_an_already_seen_change()
    {
        Arm(out var seen);
        _a.Reconnect();
        _a.ReceiveEvent(WatchEvent.NodeDataChanged, "/d", ObservedEvent.CaughtUp);
        _a.Read(Replay(seen, data: ["/d"], exist: ["/x"], child: ["/d"]));
        Assert.NotNull(Finding);
    }

    [Fact]
    public void An_event_sent_by_setWatches_clears_both_the_exists_and_the_data_watch_on_its_path()
    {
        ArmBothOnOnePath(out var seen);
        _a.Reconnect();
        _a.Read(Replay(seen));
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void The_checker_reports_a_setWatches_that_omits_a_watch_that_was_set_again_after_firing()
    {
        ArmBothOnOnePath(out var seen);
        _a.Read(Get("/x", watch: true));
        _a.Reconnect();
        _a.Read(Replay(seen));
        _a.Read(Sync());
        Assert.NotNull(Finding);
    }

    [Fact]
    public void The_checker_accepts_watch_events_of_one_multi_that_are_split_by_a_reconnect()
    {
        Arm(out var seen);
        _b.Write(new Request.Multi([Create("/x"), Set("/d", "1")]));
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x");
        _a.Reconnect();
        _a.ReceiveEvent(WatchEvent.NodeDataChanged, "/d", ObservedEvent.CaughtUp);
        _a.Read(Replay(seen, data: ["/d"], child: ["/d"]));
        Assert.Null(_builder.Close());
    }

    [Fact]
    public void A_removed_watch_has_no_events_and_a_missing_watch_cannot_be_removed()
    {
        Arm(out _);
        _a.Read(new Request.Watches(OpCode.RemoveWatches, "/d", 3));
        _b.Write(Set("/d", "1"));
        _a.Read(Sync());
        Assert.Null(Finding);
        _a.Read(new Request.Watches(OpCode.RemoveWatches, "/d", 3));
        Assert.NotNull(Finding);
    }

    private void Arm(out Zxid seen)
    {
        _b.Write(Create("/d"));
        _a.Read(Get("/d", watch: true));
        _a.Read(Exists("/x", watch: true));
        seen = _a.Read(Children("/d", watch: true)).Zxid;
    }

    /// <summary>
    /// Gives client A both an exists watch and a data watch on /x. The client still has the exists watch because an ACL suppressed its
    /// NodeCreated event. The client then reconnects, and setWatches restores the data watch and delivers the missed NodeCreated event.
    /// </summary>
    private void ArmBothOnOnePath(out Zxid seen)
    {
        _a.Read(Exists("/x", watch: true));
        _b.Write(new Request.Create(OpCode.Create2, "/x", [], new([new(Permissions.All & ~Permissions.Read, "world", "anyone")]), 0));
        _b.Write(new Request.SetAcl("/x", Acl.Open));
        seen = _a.Read(Get("/x", watch: true)).Zxid;
        _a.Reconnect();
        _a.ReceiveEvent(WatchEvent.NodeCreated, "/x", ObservedEvent.CaughtUp);
        _a.Read(Replay(seen, data: ["/x"], exist: ["/x"]));
    }
}
