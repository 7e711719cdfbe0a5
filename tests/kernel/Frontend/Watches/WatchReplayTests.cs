namespace Quorate.Tests.Frontend;

public class WatchReplayTests
{
    private readonly FrontWorld _world = new();
    private readonly TestClient _writer, _client;
    private long _seen;

    public WatchReplayTests()
    {
        _writer = _world.Client();
        foreach (var path in (string[])["/same", "/changed", "/deleted", "/kids", "/kids2", "/gone"])
            _writer.Call(RequestFrames.Create(1, path));
        _seen = _world.Machine.Zxid.Value;
        _writer.Call(RequestFrames.SetData(1, "/changed", "x"));
        _writer.Call(RequestFrames.Delete(1, "/deleted"));
        _writer.Call(RequestFrames.Create(1, "/kids/k"));
        _writer.Call(RequestFrames.Create(1, "/new"));
        _writer.Call(RequestFrames.Delete(1, "/gone"));
        _client = _world.Client();
    }

    [Fact]
    public void SetWatches_sends_missed_events_before_its_reply_and_restores_the_remaining_watches()
    {
        _client.Send(RequestFrames.SetWatches(
            _seen, ["/same", "/changed", "/deleted"], ["/new", "/missing", "/same"], ["/kids", "/kids2", "/gone"]));
        _world.Settle();
        Assert.Equal(
            [
                "NodeDataChanged /changed", "NodeDeleted /deleted", "NodeCreated /new", "NodeCreated /same", "NodeChildrenChanged /kids",
                "NodeDeleted /gone", "-8 Ok",
            ],
            _client.TakeAll());
        _writer.Call(RequestFrames.SetData(1, "/same", "y"));
        _writer.Call(RequestFrames.Create(1, "/kids2/k"));
        _writer.Call(RequestFrames.Create(1, "/missing"));
        _writer.Call(RequestFrames.SetData(1, "/changed", "y"));
        _writer.Call(RequestFrames.Create(1, "/kids/k2"));
        Assert.Equal(["NodeDataChanged /same", "NodeChildrenChanged /kids2", "NodeCreated /missing"], _client.TakeAll());
    }

    [Fact]
    public void Missed_events_sent_by_setWatches_carry_no_zxid()
    {
        _client.Send(RequestFrames.SetWatches(_seen, ["/changed"], [], []));
        _world.Settle();
        Assert.Equal(-1, _client.Take().Zxid);
    }

    [Fact]
    public void SetWatches_sends_no_event_for_a_change_at_exactly_the_clients_last_seen_zxid()
    {
        _seen = _world.Machine.Zxid.Value;
        _writer.Call(RequestFrames.SetData(1, "/changed", "z"));
        _seen = _world.Machine.Zxid.Value;
        _client.Send(RequestFrames.SetWatches(_seen, ["/changed"], [], []));
        _world.Settle();
        Assert.Equal(["-8 Ok"], _client.TakeAll());
    }

    [Fact]
    public void SetWatches_restores_persistent_watches_without_sending_missed_events()
    {
        _client.Send(RequestFrames.SetWatches(0, [], [], [], ["/changed"], ["/kids"]));
        _world.Settle();
        Assert.Equal(["-8 Ok"], _client.TakeAll());
        _writer.Call(RequestFrames.SetData(1, "/changed", "z"));
        _writer.Call(RequestFrames.SetData(1, "/kids/k", "z"));
        Assert.Equal(["NodeDataChanged /changed", "NodeDataChanged /kids/k"], _client.TakeAll());
    }

    [Fact]
    public void SetWatches_with_null_path_lists_is_malformed_and_sets_no_watches()
    {
        var reply = _client.Call(RequestFrames.Request(-8, OpCode.SetWatches, w =>
        {
            w.Long(0);
            w.Int(1);
            RequestFrames.Text(w, "/missing");
            w.Null();
            w.Null();
        }));
        Assert.Equal(ErrorCode.MarshallingError, reply.Error);
        Assert.Equal(0, _world.Front.Watches.Count);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("/other")]
    public void A_client_gets_missed_events_only_for_znodes_that_it_may_read(string? persistent)
    {
        Hide("/changed", "/new", "/kids");
        var request = RequestFrames.SetWatches(
            _seen, ["/changed", "/deleted"], ["/new"], ["/kids"], persistent is null ? null : [persistent], []);
        _client.Send(request);
        _world.Settle();
        Assert.Equal(["NodeDeleted /deleted", "-8 Ok"], _client.TakeAll());
        _writer.Send(request);
        _world.Settle();
        Assert.Equal(
            ["NodeDataChanged /changed", "NodeDeleted /deleted", "NodeCreated /new", "NodeChildrenChanged /kids", "-8 Ok"],
            _writer.TakeAll());
    }

    [Theory]
    [InlineData(OpCode.CheckWatches)]
    [InlineData(OpCode.RemoveWatches)]
    public void Checking_or_removing_a_watch_does_not_reveal_whether_an_unreadable_znode_has_changed(OpCode op)
    {
        Hide("/changed", "/same", "/kids2");
        _client.Call(RequestFrames.SetWatches(_seen, ["/changed", "/same", "/kids2"], [], []));
        _writer.Call(RequestFrames.SetData(1, "/kids2", "x"));
        foreach (var path in (string[])["/changed", "/same", "/kids2"])
            Assert.Equal(ErrorCode.NoWatcher, _client.Call(RequestFrames.PathInt(2, op, path, 3)).Error);
    }

    [Fact]
    public void A_client_that_authenticates_after_setWatches_keeps_its_watches()
    {
        Hide("/same");
        _client.Call(RequestFrames.SetWatches(_seen, ["/same"], [], []));
        _client.Call(RequestFrames.Auth("digest", "bob:pw"));
        _writer.Call(RequestFrames.SetData(1, "/same", "x"));
        Assert.Equal(["NodeDataChanged /same"], _client.TakeAll());
    }

    private void Hide(params string[] paths)
    {
        _writer.Call(RequestFrames.Auth("digest", "bob:pw"));
        foreach (var path in paths)
            Assert.Equal(ErrorCode.Ok, _writer.Call(RequestFrames.SetAcl(1, path, w => RequestFrames.Acl(w, (31, "auth", "")))).Error);
    }
}
