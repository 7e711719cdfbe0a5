using CsCheck;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

public class WatchTests
{
    private readonly FrontWorld _world = new();
    private readonly TestClient _writer, _watcher;

    public WatchTests()
    {
        (_writer, _watcher) = (_world.Client(), _world.Client());
        Write(RequestFrames.Create(1, "/a"));
    }

    [Fact]
    public void A_data_watch_fires_once_with_the_zxid_of_the_change()
    {
        Watch(OpCode.GetData, "/a");
        Write(RequestFrames.SetData(1, "/a", "1"));
        var received = _watcher.Take();
        Assert.Equal(("NodeDataChanged /a", -1, _world.Machine.Zxid.Value), (received.Event, received.Xid, received.Zxid));
        Write(RequestFrames.SetData(1, "/a", "2"));
        Assert.False(_watcher.HasReceived);
    }

    [Fact]
    public void Setting_a_watch_twice_causes_one_event()
    {
        Watch(OpCode.GetData, "/a");
        Watch(OpCode.Exists, "/a");
        Write(RequestFrames.SetData(1, "/a", "1"));
        Assert.Equal(["NodeDataChanged /a"], _watcher.TakeAll());
    }

    [Fact]
    public void Exists_sets_a_watch_on_a_missing_znode_but_getData_and_getChildren_do_not()
    {
        Watch(OpCode.Exists, "/b");
        Watch(OpCode.GetData, "/c");
        Watch(OpCode.GetChildren, "/c");
        Write(RequestFrames.Create(1, "/b"));
        Write(RequestFrames.Create(2, "/c"));
        Assert.Equal(["NodeCreated /b"], _watcher.TakeAll());
    }

    [Fact]
    public void Exists_on_a_path_with_a_null_character_watches_nothing()
    {
        Assert.Equal(ErrorCode.BadArguments, _watcher.Call(RequestFrames.Read(1, OpCode.Exists, "/x\0", watch: true)).Error);
        Assert.Equal(0, _world.Front.Watches.Count);
    }

    [Fact]
    public void Creating_a_znode_fires_the_child_watches_of_its_parent_including_the_root()
    {
        Watch(OpCode.GetChildren, "/");
        Watch(OpCode.GetChildren2, "/a");
        Write(RequestFrames.Create(1, "/b"));
        Write(RequestFrames.Create(2, "/a/b"));
        Assert.Equal(["NodeChildrenChanged /", "NodeChildrenChanged /a"], _watcher.TakeAll());
    }

    [Fact]
    public void Deleting_a_znode_consumes_its_data_and_child_watches_with_a_single_event()
    {
        Watch(OpCode.GetData, "/a");
        Watch(OpCode.GetChildren, "/a");
        Watch(OpCode.GetChildren, "/");
        Write(RequestFrames.Delete(1, "/a"));
        Assert.Equal(["NodeDeleted /a", "NodeChildrenChanged /"], _watcher.TakeAll());
        Assert.Equal(0, _world.Front.Watches.Count);
    }

    [Fact]
    public void A_child_watch_fires_when_the_watched_znode_itself_is_deleted()
    {
        Watch(OpCode.GetChildren, "/a");
        Write(RequestFrames.Delete(1, "/a"));
        Assert.Equal(["NodeDeleted /a"], _watcher.TakeAll());
    }

    [Fact]
    public void A_persistent_watch_keeps_firing_even_after_its_znode_is_deleted_and_recreated()
    {
        AddWatch("/a", 0);
        Write(RequestFrames.SetData(1, "/a", "1"));
        Write(RequestFrames.Create(2, "/a/k"));
        Write(RequestFrames.SetData(3, "/a/k", "1"));
        Write(RequestFrames.Delete(4, "/a/k"));
        Write(RequestFrames.Delete(5, "/a"));
        Write(RequestFrames.Create(6, "/a"));
        Assert.Equal(
            ["NodeDataChanged /a", "NodeChildrenChanged /a", "NodeChildrenChanged /a", "NodeDeleted /a", "NodeCreated /a"],
            _watcher.TakeAll());
    }

    [Fact]
    public void A_recursive_watch_reports_changes_in_its_subtree_but_never_NodeChildrenChanged()
    {
        AddWatch("/a", 1);
        Write(RequestFrames.SetData(1, "/a", "1"));
        Write(RequestFrames.Create(2, "/a/b"));
        Write(RequestFrames.Create(3, "/a/b/c"));
        Write(RequestFrames.Delete(4, "/a/b/c"));
        Write(RequestFrames.Create(5, "/ab"));
        Write(RequestFrames.SetData(6, "/", "x"));
        Assert.Equal(["NodeDataChanged /a", "NodeCreated /a/b", "NodeCreated /a/b/c", "NodeDeleted /a/b/c"], _watcher.TakeAll());
    }

    [Fact]
    public void A_recursive_watch_on_the_root_sees_everything()
    {
        AddWatch("/", 1);
        Write(RequestFrames.Create(1, "/b"));
        Write(RequestFrames.Create(2, "/b/c"));
        Write(RequestFrames.SetData(3, "/", "x"));
        Assert.Equal(["NodeCreated /b", "NodeCreated /b/c", "NodeDataChanged /"], _watcher.TakeAll());
    }

    [Fact]
    public void Overlapping_watches_of_one_client_deliver_each_event_only_once()
    {
        AddWatch("/", 1);
        AddWatch("/a", 1);
        AddWatch("/a", 0);
        Watch(OpCode.GetData, "/a");
        Write(RequestFrames.SetData(1, "/a", "1"));
        Assert.Equal(["NodeDataChanged /a"], _watcher.TakeAll());
        Watch(OpCode.GetChildren, "/a");
        Write(RequestFrames.Create(2, "/a/b"));
        Assert.Equal(["NodeCreated /a/b", "NodeChildrenChanged /a"], _watcher.TakeAll());
    }

    [Fact]
    public void An_event_consumes_a_one_shot_watch_but_not_a_persistent_watch_on_the_same_path()
    {
        AddWatch("/a", 0);
        Watch(OpCode.GetData, "/a");
        Write(RequestFrames.SetData(1, "/a", "1"));
        Assert.Equal(["NodeDataChanged /a"], _watcher.TakeAll());
        Assert.Equal(ErrorCode.NoWatcher, Call(RequestFrames.PathInt(2, OpCode.CheckWatches, "/a", 2)));
        Write(RequestFrames.Create(3, "/a/b"));
        Assert.Equal(["NodeChildrenChanged /a"], _watcher.TakeAll());
    }

    private static readonly (int Type, WatchSet Kind)[] TypeOfKind =
        [(1, WatchSet.Child), (2, WatchSet.Data), (4, WatchSet.Persistent), (5, WatchSet.Recursive)];

    [Theory]
    [InlineData(1, WatchSet.Child)]
    [InlineData(2, WatchSet.Data)]
    [InlineData(3, WatchSet.Child | WatchSet.Data | WatchSet.Persistent | WatchSet.Recursive)]
    [InlineData(4, WatchSet.Persistent)]
    [InlineData(5, WatchSet.Recursive)]
    public void RemoveWatches_removes_only_watches_of_the_requested_type(int type, WatchSet removed)
    {
        ArmAll("/a");
        Assert.Equal(ErrorCode.Ok, Call(RequestFrames.PathInt(1, OpCode.RemoveWatches, "/a", type)));
        foreach (var (other, kind) in TypeOfKind)
            Assert.Equal(
                (removed & kind) != 0 ? ErrorCode.NoWatcher : ErrorCode.Ok,
                Call(RequestFrames.PathInt(2, OpCode.CheckWatches, "/a", other)));
    }

    [Theory]
    [InlineData(OpCode.RemoveWatches, 0)]
    [InlineData(OpCode.RemoveWatches, 7)]
    [InlineData(OpCode.CheckWatches, 9)]
    [InlineData(OpCode.AddWatch, 2)]
    [InlineData(OpCode.AddWatch, -1)]
    public void A_watch_request_with_an_unknown_watcher_type_or_mode_is_malformed(OpCode op, int value) =>
        Assert.Equal(ErrorCode.MarshallingError, Call(RequestFrames.PathInt(1, op, "/a", value)));

    [Fact]
    public void With_a_null_path_addWatch_is_malformed_and_removeWatches_returns_NoWatcher()
    {
        Assert.Equal(ErrorCode.MarshallingError, Call(RequestFrames.Request(1, OpCode.AddWatch, w => { w.Null(); w.Int(0); })));
        Assert.Equal(ErrorCode.NoWatcher, Call(RequestFrames.Request(1, OpCode.RemoveWatches, w => { w.Null(); w.Int(3); })));
    }

    [Fact]
    public void RemoveWatches_removes_a_watch_set_by_the_preceding_pipelined_read()
    {
        _watcher.Send(RequestFrames.Read(1, OpCode.GetData, "/a", watch: true), RequestFrames.PathInt(2, OpCode.RemoveWatches, "/a", 2));
        _world.AnswerReads();
        Assert.Equal(["1 Ok", "2 Ok"], _watcher.TakeAll());
        Assert.Equal(0, _world.Front.Watches.Count);
    }

    [Fact]
    public void An_event_is_sent_before_the_reply_to_the_clients_own_write_and_before_a_later_read()
    {
        Watch(OpCode.GetData, "/a");
        _watcher.Send(RequestFrames.SetData(5, "/a", "1"), RequestFrames.Read(6, OpCode.GetData, "/a"));
        _world.Settle();
        Assert.Equal(["NodeDataChanged /a", "5 Ok", "6 Ok"], _watcher.TakeAll());
    }

    [Fact]
    public void A_client_without_read_permission_gets_no_event_and_loses_its_watch()
    {
        _writer.Call(RequestFrames.Auth("digest", "bob:pw"));
        Write(RequestFrames.Create(1, "/p", acl: OnlyBob));
        Watch(OpCode.Exists, "/p");
        AddWatch("/p", 0);
        Write(RequestFrames.SetData(2, "/p", "1"));
        Write(RequestFrames.Create(3, "/p/k"));
        Write(RequestFrames.Delete(4, "/p/k"));
        Write(RequestFrames.Delete(5, "/p"));
        Assert.False(_watcher.HasReceived);
        Assert.Equal(ErrorCode.NoWatcher, Call(RequestFrames.PathInt(6, OpCode.CheckWatches, "/p", 2)));
        Assert.Equal(ErrorCode.Ok, Call(RequestFrames.PathInt(7, OpCode.CheckWatches, "/p", 4)));
    }

    [Fact]
    public void Child_events_require_read_permission_on_the_parent_and_other_events_on_the_znode_itself()
    {
        _writer.Call(RequestFrames.Auth("digest", "bob:pw"));
        Write(RequestFrames.Create(1, "/p", acl: OnlyBob));
        AddWatch("/p", 0);
        AddWatch("/p", 1);
        Write(RequestFrames.Create(2, "/p/open"));
        Assert.Equal(["NodeCreated /p/open"], _watcher.TakeAll());
        Write(RequestFrames.SetAcl(3, "/p", RequestFrames.Open));
        Write(RequestFrames.Create(4, "/p/closed", acl: OnlyBob));
        Assert.Equal(["NodeChildrenChanged /p"], _watcher.TakeAll());
    }

    [Fact]
    public void ACL_changes_and_failed_writes_trigger_no_watch_events()
    {
        ArmAll("/a");
        Write(RequestFrames.SetAcl(1, "/a", RequestFrames.Open));
        _writer.Call(RequestFrames.Create(2, "/a"));
        Assert.False(_watcher.HasReceived);
    }

    [Fact]
    public void Closing_a_session_triggers_watch_events_for_each_of_its_ephemeral_znodes()
    {
        Write(RequestFrames.Create(1, "/a/x", flags: 1));
        Write(RequestFrames.Create(2, "/a/y", flags: 1));
        AddWatch("/a", 0);
        AddWatch("/a", 1);
        _writer.Send(RequestFrames.Close(3));
        _world.Settle();
        Assert.Equal(
            ["NodeDeleted /a/x", "NodeChildrenChanged /a", "NodeDeleted /a/y", "NodeChildrenChanged /a"],
            _watcher.TakeAll());
    }

    [Fact]
    public void Every_watcher_of_a_znode_gets_the_event()
    {
        var others = Enumerable.Range(0, 50).Select(_ => _world.Client()).ToArray();
        foreach (var other in others)
            other.Call(RequestFrames.Read(1, OpCode.GetData, "/a", watch: true));
        Write(RequestFrames.SetData(1, "/a", "1"));
        Assert.All(others, other => Assert.Equal(["NodeDataChanged /a"], other.TakeAll()));
    }

    [Fact]
    public void A_connection_that_exceeds_its_watch_limit_is_closed()
    {
        var world = new FrontWorld(limits: new() { WatchesPerConnection = 2 });
        var client = world.Client();
        foreach (var path in (string[])["/x", "/y", "/x"])
            client.Call(RequestFrames.Read(1, OpCode.Exists, path, watch: true));
        Assert.False(client.IsClosedByServer);
        client.Send(RequestFrames.Read(1, OpCode.Exists, "/z", watch: true));
        world.Settle();
        Assert.True(client.IsClosedByServer);
        Assert.Equal(0, world.Front.Watches.Count);
    }

    [Fact]
    public void Watches_of_a_closed_connection_send_no_events_while_they_await_cleanup()
    {
        string[] paths = [.. Enumerable.Range(0, 20_000).Select(static i => $"/x{i}")];
        _watcher.Send(RequestFrames.SetWatches(0, [], paths, []));
        _world.Settle();
        _world.Close(_watcher);
        Assert.InRange(_world.Front.Watches.Count, 1, paths.Length - 1);
        var next = _world.Client();
        next.Call(RequestFrames.Read(1, OpCode.Exists, paths[0], watch: true));
        next.Call(RequestFrames.Read(1, OpCode.Exists, paths[^1], watch: true));
        Write(RequestFrames.Create(1, paths[0]));
        Write(RequestFrames.Create(2, paths[^1]));
        Assert.Equal([$"NodeCreated {paths[0]}", $"NodeCreated {paths[^1]}"], next.TakeAll());
    }

    [Fact]
    public void The_data_watch_summary_counts_connections_paths_and_watches()
    {
        Watch(OpCode.GetData, "/a");
        Watch(OpCode.GetChildren, "/");
        AddWatch("/x", 0);
        var other = _world.Client();
        other.Call(RequestFrames.Read(1, OpCode.Exists, "/a", watch: true));
        other.Call(RequestFrames.Read(1, OpCode.GetChildren, "/a", watch: true));
        Assert.Equal((2, 2, 3), _world.Front.Watches.DataWatches);
        Assert.Equal(6, _world.Front.Watches.Count);
    }

    /// <summary>
    /// Checks the events of random watches and writes against a reference model that keeps one set of paths per watch type.
    /// </summary>
    [Fact]
    public void Watch_events_match_a_reference_model_for_random_operations() => Gen.Select(
        Gen.Int[0, 11], Gen.Int[0, Nodes.Length - 1]).Array[1, 80].Sample(steps =>
        {
            var world = new FrontWorld();
            var (writer, watcher) = (world.Client(), world.Client());
            var model = new WatchModel();
            foreach (var (step, node) in steps)
            {
                Step(writer, watcher, model, step, Nodes[node]);
                Assert.Equal(
                    model.TakeEvents(), watcher.TakeAll().Where(received => received.StartsWith("Node", StringComparison.Ordinal)));
            }
        }, iter: 150);

    private static readonly string[] Nodes = ["/", "/a", "/a/b", "/a/b/c", "/ab"];

    private static void Step(TestClient writer, TestClient watcher, WatchModel model, int step, string path)
    {
        switch (step)
        {
            case 0 or 1:
                model.Created(path, writer.Call(RequestFrames.Create(1, path)).Error);
                break;
            case 2:
                model.Deleted(path, writer.Call(RequestFrames.Delete(1, path)).Error);
                break;
            case 3 or 4:
                model.Set(path, writer.Call(RequestFrames.SetData(1, path, "x")).Error);
                break;
            case 5 or 6:
                watcher.Call(RequestFrames.Read(1, OpCode.Exists, path, watch: true));
                model.Data.Add(path);
                break;
            case 7 or 8:
                if (watcher.Call(RequestFrames.Read(1, OpCode.GetChildren, path, watch: true)).Error == ErrorCode.Ok)
                    model.Child.Add(path);
                break;
            case 9:
                watcher.Call(RequestFrames.PathInt(1, OpCode.AddWatch, path, 0));
                model.Persistent.Add(path);
                break;
            case 10:
                watcher.Call(RequestFrames.PathInt(1, OpCode.AddWatch, path, 1));
                model.Recursive.Add(path);
                break;
            default:
                watcher.Call(RequestFrames.PathInt(1, OpCode.RemoveWatches, path, 3));
                model.Remove(path);
                break;
        }
    }

    [Flags]
    public enum WatchSet { Data = 1, Child = 2, Persistent = 4, Recursive = 8 }

    private sealed class WatchModel
    {
        private List<string> _events = [];
        public HashSet<string> Data { get; } = [];
        public HashSet<string> Child { get; } = [];
        public HashSet<string> Persistent { get; } = [];
        public HashSet<string> Recursive { get; } = [];

        public void Created(string path, ErrorCode error)
        {
            if (error != ErrorCode.Ok)
                return;
            if (DataFires(path))
                _events.Add("NodeCreated " + path);
            ChildrenChanged(path);
        }

        public void Set(string path, ErrorCode error)
        {
            if (error == ErrorCode.Ok && DataFires(path))
                _events.Add("NodeDataChanged " + path);
        }

        public void Deleted(string path, ErrorCode error)
        {
            if (error != ErrorCode.Ok)
                return;
            if (DataFires(path) | Child.Remove(path))
                _events.Add("NodeDeleted " + path);
            ChildrenChanged(path);
        }

        public void Remove(string path)
        {
            foreach (var set in (HashSet<string>[])[Data, Child, Persistent, Recursive])
                set.Remove(path);
        }

        public List<string> TakeEvents()
        {
            var events = _events;
            _events = [];
            return events;
        }

        private bool DataFires(string path) =>
            Data.Remove(path) | Persistent.Contains(path) | Recursive.Any(above => IsAtOrBelow(path, above));

        private void ChildrenChanged(string path)
        {
            var parent = path.LastIndexOf('/') is var slash && slash == 0 ? "/" : path[..slash];
            if (Child.Remove(parent) | Persistent.Contains(parent))
                _events.Add("NodeChildrenChanged " + parent);
        }

        private static bool IsAtOrBelow(string path, string above) =>
            path == above || above == "/" || path.StartsWith(above + "/", StringComparison.Ordinal);
    }

    private static void OnlyBob(JuteWriter writer) => RequestFrames.Acl(writer, (31, "digest", "bob:ikIaKsbtGweaHnb/jKn7OHqbunM="));

    private void ArmAll(string path)
    {
        Watch(OpCode.GetData, path);
        Watch(OpCode.GetChildren, path);
        AddWatch(path, 0);
        AddWatch(path, 1);
    }

    private void Watch(OpCode op, string path) => _watcher.Call(RequestFrames.Read(1, op, path, watch: true));

    private void AddWatch(string path, int mode)
    {
        var reply = _watcher.Call(RequestFrames.PathInt(1, OpCode.AddWatch, path, mode));
        Assert.Equal(ErrorCode.Ok, reply.Error);
        Assert.Equal(new byte[4], reply.Body);
    }

    private ErrorCode Call(byte[] frame) => _watcher.Call(frame).Error;

    private void Write(byte[] frame) => Assert.Equal(ErrorCode.Ok, _writer.Call(frame).Error);
}
