using System.Text;
using CsCheck;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Clients;

/// <summary>Tests how the client registers watches, dispatches their events, and restores them after a reconnect.</summary>
public class WatchTests
{
    [Theory]
    [InlineData(OpCode.GetData, ErrorCode.Ok, "data [/a] exist [] child []")]
    [InlineData(OpCode.GetData, ErrorCode.NoNode, null)]
    [InlineData(OpCode.Exists, ErrorCode.Ok, "data [/a] exist [] child []")]
    [InlineData(OpCode.Exists, ErrorCode.NoNode, "data [] exist [/a] child []")]
    [InlineData(OpCode.Exists, ErrorCode.BadArguments, null)]
    [InlineData(OpCode.GetChildren, ErrorCode.Ok, "data [] exist [] child [/a]")]
    [InlineData(OpCode.GetChildren2, ErrorCode.Ok, "data [] exist [] child [/a]")]
    [InlineData(OpCode.GetChildren2, ErrorCode.NoAuth, null)]
    public void A_successful_reply_sets_the_watch(OpCode op, ErrorCode error, string? rearmed)
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, op, watch: true).Reply(1, 5, error);
        Assert.Equal(rearmed is null ? 0 : 1, client.Client.WatchedPaths);
        client.Reconnect();
        Assert.Equal(
            rearmed is null ? [] : [$"send 2: rearm since 0x5 {rearmed} persistent [] recursive []"], client.TakeEffects().Skip(2));
    }

    [Fact]
    public void No_watch_is_registered_if_a_read_did_not_request_one_or_got_no_reply()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.GetData, watch: false).Reply(1, 5).Ask(2, OpCode.GetData, watch: true).Reconnect();
        Assert.Equal(0, client.Client.WatchedPaths);
        Assert.DoesNotContain(client.TakeEffects(), line => line.Contains("rearm", StringComparison.Ordinal));
    }

    [Fact]
    public void A_request_that_waited_for_a_connection_sets_a_watch_only_if_requested()
    {
        var client = new ScriptedClient();
        client.Tick().Ask(1, OpCode.SetData, "/a").Ask(2, OpCode.GetData, "/b").Ask(3, OpCode.GetChildren, "/c", watch: true).Grant();
        client.Reply(1, 5).Reply(2, 5).Reply(3, 5).Reconnect();
        Assert.Equal("send 2: rearm since 0x5 data [] exist [] child [/c] persistent [] recursive []", client.TakeEffects()[^1]);
        Assert.Equal(1, client.Client.WatchedPaths);
    }

    [Theory]
    [InlineData(OpCode.GetData, WatchEvent.NodeDataChanged, nameof(ClientWatchKinds.Data))]
    [InlineData(OpCode.GetData, WatchEvent.NodeDeleted, nameof(ClientWatchKinds.Data))]
    [InlineData(OpCode.GetChildren, WatchEvent.NodeChildrenChanged, nameof(ClientWatchKinds.Child))]
    [InlineData(OpCode.GetChildren, WatchEvent.NodeDeleted, nameof(ClientWatchKinds.Child))]
    [InlineData(OpCode.GetChildren, WatchEvent.NodeDataChanged, null)]
    [InlineData(OpCode.GetData, WatchEvent.NodeChildrenChanged, null)]
    public void A_one_shot_watch_ends_with_its_first_event(OpCode op, WatchEvent what, string? sees)
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, op, watch: true).Reply(1, 5).TakeEffects();
        client.Event(what, "/a", 6).Event(what, "/a", 7);
        Assert.Equal(sees is null ? [] : [$"{what} /a for {sees}"], client.TakeEffects());
        Assert.Equal(sees is null ? 1 : 0, client.Client.WatchedPaths);
    }

    [Fact]
    public void A_watch_on_a_missing_znode_sees_its_creation()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.Exists, watch: true).Reply(1, 5, ErrorCode.NoNode).TakeEffects();
        client.Event(WatchEvent.NodeCreated, "/a", 6).Event(WatchEvent.NodeCreated, "/a", 8);
        Assert.Equal(["NodeCreated /a for Exist"], client.TakeEffects());
    }

    [Fact]
    public void A_deletion_ends_all_one_shot_watches_of_its_path()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.GetData, watch: true).Ask(2, OpCode.GetChildren, watch: true).Reply(1, 5).Reply(2, 5).TakeEffects();
        client.Event(WatchEvent.NodeDeleted, "/a", 6);
        Assert.Equal(["NodeDeleted /a for Data, Child"], client.TakeEffects());
        Assert.Equal(0, client.Client.WatchedPaths);
    }

    [Fact]
    public void A_persistent_watch_fires_for_every_event_on_its_path_and_stays_registered()
    {
        var client = new ScriptedClient().Attached();
        Add(client, 1, "/a", AddWatchMode.Persistent).Ask(2, OpCode.GetData, watch: true).Reply(2, 5).TakeEffects();
        foreach (var what in Enum.GetValues<WatchEvent>())
            client.Event(what, "/a", 6);
        client.Event(WatchEvent.NodeCreated, "/a/b", 7);
        Assert.Equal(
            [
                "NodeCreated /a for Data, Persistent", "NodeDeleted /a for Persistent", "NodeDataChanged /a for Persistent",
                "NodeChildrenChanged /a for Persistent",
            ],
            client.TakeEffects());
        Assert.Equal(1, client.Client.WatchedPaths);
    }

    [Theory]
    [InlineData("/a", "/a", true)]
    [InlineData("/a", "/a/b/c", true)]
    [InlineData("/a", "/ab", false)]
    [InlineData("/a/b", "/a", false)]
    [InlineData("/", "/a/b", true)]
    [InlineData("/", "/", true)]
    public void A_recursive_watch_sees_its_subtree_but_no_child_events(string watched, string path, bool sees)
    {
        var client = new ScriptedClient().Attached();
        Add(client, 1, watched, AddWatchMode.Recursive).TakeEffects();
        client.Event(WatchEvent.NodeDeleted, path, 6).Event(WatchEvent.NodeChildrenChanged, path, 6);
        Assert.Equal(sees ? [$"NodeDeleted {path} for Recursive"] : [], client.TakeEffects());
    }

    [Theory]
    [InlineData(WatcherType.Children, ErrorCode.Ok, "data [/a] exist [] child [] persistent [/a] recursive []")]
    [InlineData(WatcherType.Data, ErrorCode.Ok, "data [] exist [] child [/a] persistent [/a] recursive []")]
    [InlineData(WatcherType.Persistent, ErrorCode.Ok, "data [/a] exist [] child [/a] persistent [] recursive []")]
    [InlineData(WatcherType.Recursive, ErrorCode.NoWatcher, "data [/a] exist [] child [/a] persistent [/a] recursive []")]
    [InlineData(WatcherType.Data, ErrorCode.MarshallingError, "data [/a] exist [] child [/a] persistent [/a] recursive []")]
    [InlineData(WatcherType.Any, ErrorCode.Ok, null)]
    public void A_removed_watch_is_not_restored_on_reconnect(WatcherType type, ErrorCode error, string? rearmed)
    {
        var client = new ScriptedClient().Attached();
        Add(client, 1, "/a", AddWatchMode.Persistent)
            .Ask(2, OpCode.GetData, watch: true).Reply(2, 5).Ask(3, OpCode.GetChildren, watch: true).Reply(3, 5)
            .Ask(4, OpCode.RemoveWatches, ClientEffectText.Record(w => RequestRecord.Watches(w, "/a"u8, type))).Reply(4, 5, error)
            .Reconnect();
        Assert.Equal(rearmed is null ? [] : [$"send 2: rearm since 0x5 {rearmed}"], client.TakeEffects().Skip(2));
    }

    [Fact]
    public void Watches_are_restored_on_reconnect_in_frames_of_at_most_SetWatchesBytes()
    {
        const int Paths = 3000, Bound = 512;
        var client = new ScriptedClient(new() { SetWatchesBytes = Bound }).Attached();
        for (var i = 1; i <= Paths; i++)
            client.Ask((ulong)i, i % 2 == 0 ? OpCode.GetData : OpCode.GetChildren, $"/some/path/{i}", watch: true).Reply(i, 5);
        client.Ask(Paths + 1, OpCode.Auth, "me:pw").Reply(-4, 0);
        client.Closed().Ask(Paths + 2, OpCode.GetData).Frames.Clear();
        client.Advance(2).Grant();
        Assert.All(client.Frames, frame => Assert.True(frame.Length + sizeof(int) <= Bound));
        var said = client.TakeEffects();
        Assert.Equal("send 2: -4 Auth me:pw", said[^(client.Frames.Count - 1)]);
        Assert.Equal($"send 2: {Paths + 1} GetData /a", said[^1]);
        var rearmed = client.Frames.Skip(2).SkipLast(1).SelectMany(PathsOf).ToList();
        Assert.Equal(
            Enumerable.Range(1, Paths).Select(i => $"/some/path/{i}").Order(StringComparer.Ordinal), rearmed.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void The_client_retries_setWatches_with_smaller_frames_if_the_server_closes_the_connection()
    {
        const int Paths = 1000, MostOfServer = 4096;
        var client = new ScriptedClient().Attached();
        for (var i = 1; i <= Paths; i++)
            client.Ask((ulong)i, OpCode.GetData, $"/some/path/{i}", watch: true).Reply(i, 5);
        for (var attempts = 0; client.Frames.Exists(static frame => frame.Length > MostOfServer) || attempts == 0; attempts++)
        {
            Assert.InRange(attempts, 0, 10);
            client.Frames.Clear();
            client.Reconnect();
        }
        Assert.Equal(Paths, client.Frames.Skip(1).SelectMany(PathsOf).Count());
    }

    [Fact]
    public void SetWatches_uses_a_zxid_before_the_last_event_in_case_its_transaction_had_more_events()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.GetData, "/a", watch: true).Ask(2, OpCode.GetData, "/b", watch: true).Reply(1, 5).Reply(2, 5);
        // A multi changed both /a and /b, but the connection breaks before the event for /b arrives.
        client.Event(WatchEvent.NodeDataChanged, "/a", 6).Reconnect();
        Assert.Equal(
            [
                "send 2: session 0x51 zxid 0x6 timeout 10000 password 7", "Connected",
                "send 2: rearm since 0x5 data [/b] exist [] child [] persistent [] recursive []",
            ],
            client.TakeEffects());
    }

    [Fact]
    public void The_zxid_for_restoring_watches_advances_only_after_all_setWatches_frames_are_answered()
    {
        var client = new ScriptedClient(new() { SetWatchesBytes = 64 }).Attached();
        client.Ask(1, OpCode.GetData, "/a", watch: true).Ask(2, OpCode.GetData, "/a/long/name/that/fills/a/frame", watch: true)
            .Reply(1, 5).Reply(2, 5);
        client.Reconnect();
        Assert.Equal(2, client.TakeEffects().Count(line => line.Contains("rearm since 0x5", StringComparison.Ordinal)));
        // The server answers the first setWatches, and a pong with a newer zxid arrives while the second is unanswered. Then the connection
        // breaks.
        client.Reply(-8, 9).Advance(3).Pong(10).Reconnect();
        Assert.Equal(2, client.TakeEffects().Count(line => line.Contains("rearm since 0x5", StringComparison.Ordinal)));
        client.Reply(-8, 11).Reply(-8, 11).Reconnect();
        Assert.Equal(2, client.TakeEffects().Count(line => line.Contains("rearm since 0xb", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_missed_event_delivered_on_reconnect_without_a_zxid_fires_and_removes_the_watch()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.GetData, watch: true).Reply(1, 5).Reconnect();
        client.TakeEffects();
        client.Event(WatchEvent.NodeDataChanged, "/a", -1).Reply(-8, 9);
        Assert.Equal(["NodeDataChanged /a for Data"], client.TakeEffects());
        Assert.Equal(0, client.Client.WatchedPaths);
    }

    [Fact]
    public void The_client_disconnects_if_setWatches_fails()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.GetData, watch: true).Reply(1, 5).Reconnect();
        client.TakeEffects();
        client.Reply(-8, 9, ErrorCode.ThrottledOp);
        Assert.Equal(["close 2", "Suspended"], client.TakeEffects());
        Assert.Equal(1, client.Client.WatchedPaths);
    }

    [Fact]
    public void The_watch_table_matches_a_dictionary_model_under_random_operations()
    {
        var paths = new[]
        {
            "/",
            "/a",
            "/a/b",
            "/a/b/c",
            "/ab",
            "/b",
            "/c",
            "/d",
            "/e",
            "/f",
            "/g/h",
            "/g",
            "/i/j",
            "/k",
            "/l",
            "/m",
            "/n",
            "/o",
            "/p",
        };
        var kinds = new[]
        {
            ClientWatchKinds.Data,
            ClientWatchKinds.Exist,
            ClientWatchKinds.Child,
            ClientWatchKinds.Persistent,
            ClientWatchKinds.Recursive,
        };
        var step = Gen.Select(Gen.Int[0, 9], Gen.Int[0, paths.Length - 1], Gen.Int[0, 4], Gen.Enum<WatchEvent>());
        step.Array[0, 200].Sample(steps =>
        {
            var watches = new ClientWatchTable(7);
            var model = new SortedDictionary<string, ClientWatchKinds>(StringComparer.Ordinal);
            foreach (var (what, place, kind, happened) in steps)
            {
                var path = paths[place];
                var held = model.GetValueOrDefault(path);
                var bytes = Encoding.UTF8.GetBytes(path);
                if (what < 5)
                {
                    watches.Add(bytes, kinds[kind]);
                    held |= kinds[kind];
                }
                else if (what < 7)
                {
                    watches.Remove(bytes, kinds[kind]);
                    held &= ~kinds[kind];
                }
                else
                {
                    var (expected, left) = Fired(model, path, happened);
                    Assert.Equal(expected, watches.Fire(happened, bytes));
                    held = left;
                }
                model[path] = held;
                if (held == ClientWatchKinds.None)
                    model.Remove(path);
                Assert.Equal(model.Count, watches.Count);
                Assert.Equal(held, watches.KindsOf(bytes));
            }
            var listed = Enumerable.Range(0, watches.Entries).Where(i => watches.KindsAt(i) != ClientWatchKinds.None)
                .ToDictionary(i => Encoding.UTF8.GetString(watches.PathAt(i)), watches.KindsAt);
            Assert.Equal(model, listed.OrderBy(pair => pair.Key, StringComparer.Ordinal));
        });
    }

    private static (ClientWatchKinds Seen, ClientWatchKinds Left) Fired(
        SortedDictionary<string, ClientWatchKinds> model, string path, WatchEvent what)
    {
        var held = model.GetValueOrDefault(path);
        var usedUp = held & what switch
        {
            WatchEvent.NodeDeleted => ClientWatchKinds.Data | ClientWatchKinds.Exist | ClientWatchKinds.Child,
            WatchEvent.NodeChildrenChanged => ClientWatchKinds.Child,
            _ => ClientWatchKinds.Data | ClientWatchKinds.Exist,
        };
        var isAbove = model.Any(pair => pair.Value.HasFlag(ClientWatchKinds.Recursive) &&
            (pair.Key == path || path.StartsWith(pair.Key.TrimEnd('/') + "/", StringComparison.Ordinal)));
        var seen = usedUp | held & ClientWatchKinds.Persistent;
        return (isAbove && what != WatchEvent.NodeChildrenChanged ? seen | ClientWatchKinds.Recursive : seen, held & ~usedUp);
    }

    private static ScriptedClient Add(ScriptedClient client, int xid, string path, AddWatchMode mode) =>
        client.Ask((ulong)xid, OpCode.AddWatch, ClientEffectText.Record(w => RequestRecord.AddWatch(w, Encoding.UTF8.GetBytes(path), mode)))
            .Reply(xid, 5);

    private static List<string> PathsOf(byte[] frame)
    {
        var paths = new List<string>();
        var reader = new JuteReader(frame.AsSpan(RequestHeader.Length));
        var request = SetWatchesRequest.Read(ref reader, OpCode.SetWatches2);
        foreach (var path in request.Data)
            paths.Add(Encoding.UTF8.GetString(path));
        foreach (var path in request.Child)
            paths.Add(Encoding.UTF8.GetString(path));
        return paths;
    }
}
