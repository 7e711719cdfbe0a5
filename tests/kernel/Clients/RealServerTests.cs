using System.Text;
using Quorate.Hosts.Memory;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Clients;

/// <summary>Tests the client against a real in-memory server: the request types, and the state that survives a reconnect.</summary>
[Slow]
public sealed class RealServerTests : IDisposable
{
    private readonly MemoryEnsemble _ensemble;
    private readonly ManualTime _time;
    private readonly LoopbackClient _owner;

    public RealServerTests()
    {
        (_ensemble, _time) = LoopbackClient.Start();
        _owner = new(_ensemble, _time);
        Assert.Equal(SessionState.Connected, _owner.Client.State);
        _owner.Notifications.Clear();
    }

    public void Dispose()
    {
        _owner.Dispose();
        _ensemble.Dispose();
    }

    [Fact]
    public void Every_create_mode_works_against_a_real_server()
    {
        Assert.Equal("/p", PathOf(_owner.Create("/p")));
        Assert.Equal("/p/s-0000000000", PathOf(_owner.Create("/p/s-", kind: ZnodeKind.PersistentSequential)));
        Assert.Equal("/p/e", PathOf(_owner.Create("/p/e", kind: ZnodeKind.Ephemeral)));
        Assert.Equal("/p/q-0000000002", PathOf(_owner.Create("/p/q-", kind: ZnodeKind.EphemeralSequential)));
        var two = _owner.Ask(OpCode.Create2, w => RequestRecord.Create(w, "/two"u8, "xyz"u8, AclList.Open, ZnodeKind.Persistent));
        Assert.Equal(3, Created(two, OpCode.Create2).Stat.DataLength);
        var container =
            _owner.Ask(OpCode.CreateContainer, w => RequestRecord.Create(w, "/c"u8, default, AclList.Open, ZnodeKind.Container));
        Assert.Equal("/c", PathOf(container));
        var ttl =
            _owner.Ask(OpCode.CreateTtl, w => RareRequests.CreateTtl(w, "/t"u8, default, AclList.Open, ZnodeKind.PersistentTtl, 60_000));
        Assert.Equal("/t", PathOf(ttl));
        var numbered = _owner.Ask(OpCode.CreateTtl,
            w => RareRequests.CreateTtl(w, "/t-"u8, default, AclList.Open, ZnodeKind.PersistentSequentialTtl, 60_000));
        Assert.Equal("/t-0000000004", PathOf(numbered));
        Assert.Equal(ErrorCode.NodeExists, _owner.Create("/p").Error);
        Assert.Equal(["/p/e", "/p/q-0000000002"], Paths(_owner.Path(OpCode.GetEphemerals, "/").Body).Order());
    }

    [Fact]
    public void SetData_checks_the_version_and_reads_return_the_new_data_and_stat()
    {
        _owner.Create("/a", "one");
        Assert.Equal(ErrorCode.BadVersion, _owner.Set("/a", "two", version: 7).Error);
        var set = new JuteReader(_owner.Set("/a", "two", version: 0).Body);
        Assert.Equal(1, Stat.Read(ref set).Version);
        var read = new JuteReader(_owner.Read(OpCode.GetData, "/a").Body);
        var data = DataReply.Read(ref read);
        Assert.Equal("two", Encoding.UTF8.GetString(data.Data));
        Assert.Equal((1, 3), (data.Stat.Version, data.Stat.DataLength));
        var exists = new JuteReader(_owner.Read(OpCode.Exists, "/a").Body);
        Assert.Equal(data.Stat, Stat.Read(ref exists));
        Assert.Equal(ErrorCode.Ok, _owner.Delete("/a").Error);
        Assert.Equal(ErrorCode.NoNode, _owner.Read(OpCode.Exists, "/a").Error);
    }

    [Fact]
    public void Children_can_be_listed_and_counted()
    {
        foreach (var path in new[] { "/a", "/a/x", "/a/y", "/a/y/z" })
            _owner.Create(path);
        var plain = new JuteReader(_owner.Read(OpCode.GetChildren, "/a").Body);
        Assert.Equal(["x", "y"], Names(ChildrenReply.Read(ref plain, OpCode.GetChildren).Children).Order());
        var two = new JuteReader(_owner.Read(OpCode.GetChildren2, "/a").Body);
        var children = ChildrenReply.Read(ref two, OpCode.GetChildren2);
        Assert.Equal(["x", "y"], Names(children.Children).Order());
        Assert.Equal(2, children.Stat.NumChildren);
        var number = new JuteReader(_owner.Path(OpCode.GetAllChildrenNumber, "/a").Body);
        Assert.Equal(3, number.Int());
        var sync = new JuteReader(_owner.Path(OpCode.Sync, "/a").Body);
        Assert.Equal("/a", Encoding.UTF8.GetString(sync.NonNull()));
    }

    [Fact]
    public void ACLs_use_the_authenticated_identity_which_survives_a_reconnect()
    {
        Assert.Equal(ErrorCode.Ok, _owner.Ask(OpCode.Auth, w => RequestRecord.Auth(w, "digest"u8, "me:pw"u8)).Error);
        _owner.Create("/a");
        var own = ClientEffectText.Record(w =>
        {
            w.Int(1);
            new AclEntry { Permissions = Permissions.All, Scheme = "auth"u8, Id = default, HasNull = false }.Write(w);
        });
        Assert.Equal(ErrorCode.Ok, _owner.Ask(OpCode.SetAcl, w => RareRequests.SetAcl(w, "/a"u8, own, 0)).Error);
        var got = new JuteReader(_owner.Path(OpCode.GetAcl, "/a").Body);
        var acl = AclReply.Read(ref got);
        Assert.Equal(1, acl.Stat.Aversion);
        foreach (var entry in acl.Acl)
            Assert.StartsWith("me:", Encoding.UTF8.GetString(entry.Id), StringComparison.Ordinal);
        var who = new JuteReader(_owner.Ask(OpCode.WhoAmI, _ => { }).Body);
        Assert.Equal(2, who.Count(out _));
        Assert.True(new Identities(who.Rest).Contains("digest"u8, "me"u8));

        // Credentials belong to the connection. The client sends them again on the next one, before anything else.
        _owner.Break();
        _owner.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(ErrorCode.Ok, _owner.Set("/a", "mine").Error);
    }

    [Fact]
    public void Multi_and_multiRead_return_a_result_for_each_operation_on_success_and_failure()
    {
        var all = _owner.Ask(OpCode.Multi, w =>
        {
            RequestRecord.Operation(w, OpCode.Create);
            RequestRecord.Create(w, "/a"u8, "1"u8, AclList.Open, ZnodeKind.Persistent);
            RequestRecord.Operation(w, OpCode.SetData);
            RequestRecord.SetData(w, "/a"u8, "2"u8, 0);
            RequestRecord.Operation(w, OpCode.Check);
            RequestRecord.Versioned(w, "/a"u8, 1);
            RequestRecord.Operation(w, OpCode.CreateContainer);
            RequestRecord.Create(w, "/c"u8, default, AclList.Open, ZnodeKind.Container);
            RequestRecord.Operation(w, OpCode.Delete);
            RequestRecord.Versioned(w, "/c"u8, -1);
            MultiHeader.WriteEnd(w);
        });
        Assert.Equal(["Create Ok /a", "SetData Ok ", "Check Ok ", "Create2 Ok /c", "Delete Ok "], Results(all.Body));
        var none = _owner.Ask(OpCode.Multi, w =>
        {
            RequestRecord.Operation(w, OpCode.Delete);
            RequestRecord.Versioned(w, "/a"u8, -1);
            RequestRecord.Operation(w, OpCode.Check);
            RequestRecord.Versioned(w, "/gone"u8, -1);
            RequestRecord.Operation(w, OpCode.Delete);
            RequestRecord.Versioned(w, "/a"u8, -1);
            MultiHeader.WriteEnd(w);
        });
        Assert.Equal(ErrorCode.Ok, none.Error);
        Assert.Equal(["Error Ok ", "Error NoNode ", "Error RuntimeInconsistency "], Results(none.Body));
        var reads = _owner.Ask(OpCode.MultiRead, w =>
        {
            RequestRecord.Operation(w, OpCode.GetData);
            RequestRecord.Read(w, "/a"u8, watch: false);
            RequestRecord.Operation(w, OpCode.GetChildren);
            RequestRecord.Read(w, "/"u8, watch: false);
            RequestRecord.Operation(w, OpCode.GetData);
            RequestRecord.Read(w, "/gone"u8, watch: false);
            MultiHeader.WriteEnd(w);
        });
        Assert.Equal(["GetData Ok 2", "GetChildren Ok a zookeeper", "Error NoNode "], Results(reads.Body));
    }

    [Fact]
    public void Every_watch_type_fires_against_a_real_server_and_only_persistent_watches_remain()
    {
        using var other = new LoopbackClient(_ensemble, _time, seed: 2);
        _owner.Create("/a");
        _owner.Create("/p");
        _owner.Create("/r");
        _owner.Read(OpCode.GetData, "/a", watch: true);
        _owner.Read(OpCode.GetChildren, "/a", watch: true);
        _owner.Read(OpCode.Exists, "/new", watch: true);
        _owner.Ask(OpCode.AddWatch, w => RequestRecord.AddWatch(w, "/p"u8, AddWatchMode.Persistent));
        _owner.Ask(OpCode.AddWatch, w => RequestRecord.AddWatch(w, "/r"u8, AddWatchMode.Recursive));
        other.Set("/a", "1");
        other.Create("/a/b");
        other.Create("/new");
        other.Create("/p/x");
        other.Set("/p", "1");
        other.Create("/r/x");
        other.Delete("/r/x");
        other.Set("/a", "2");
        _owner.RunClient();
        Assert.Equal(
            [
                "NodeDataChanged /a for Data", "NodeChildrenChanged /a for Child", "NodeCreated /new for Exist",
                "NodeChildrenChanged /p for Persistent",
                "NodeDataChanged /p for Persistent", "NodeCreated /r/x for Recursive", "NodeDeleted /r/x for Recursive",
            ],
            _owner.Notifications);
        Assert.Equal(2, _owner.Client.WatchedPaths);
        var remove = _owner.Ask(OpCode.RemoveWatches, w => RequestRecord.Watches(w, "/p"u8, WatcherType.Persistent));
        Assert.Equal((ErrorCode.Ok, 1), (remove.Error, _owner.Client.WatchedPaths));
        Assert.Equal(ErrorCode.NoWatcher, _owner.Ask(OpCode.CheckWatches, w => RequestRecord.Watches(w, "/p"u8, WatcherType.Any)).Error);
        Assert.Equal(ErrorCode.Ok, _owner.Ask(OpCode.CheckWatches, w => RequestRecord.Watches(w, "/r"u8, WatcherType.Any)).Error);
    }

    [Fact]
    public void Missed_events_arrive_after_a_reconnect_and_other_watches_are_set_again()
    {
        using var other = new LoopbackClient(_ensemble, _time, seed: 2);
        foreach (var path in new[] { "/changed", "/deleted", "/grown", "/quiet", "/p" })
            _owner.Create(path);
        foreach (var path in new[] { "/changed", "/deleted", "/quiet" })
            _owner.Read(OpCode.GetData, path, watch: true);
        _owner.Read(OpCode.GetChildren, "/grown", watch: true);
        _owner.Read(OpCode.Exists, "/made", watch: true);
        _owner.Read(OpCode.Exists, "/never", watch: true);
        _owner.Ask(OpCode.AddWatch, w => RequestRecord.AddWatch(w, "/p"u8, AddWatchMode.Recursive));

        _owner.IsCutOff = true;
        _owner.Break();
        other.Set("/changed", "x");
        other.Delete("/deleted");
        other.Create("/grown/child");
        other.Create("/made");
        _owner.IsCutOff = false;
        _owner.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(
            [
                "Suspended", "Connected", "NodeDataChanged /changed for Data", "NodeDeleted /deleted for Data",
                "NodeCreated /made for Exist",
                "NodeChildrenChanged /grown for Child",
            ],
            _owner.Notifications);
        _owner.Notifications.Clear();
        other.Set("/quiet", "x");
        other.Create("/never");
        other.Create("/p/x");
        other.Set("/changed", "y");
        _owner.RunClient();
        Assert.Equal(
            ["NodeDataChanged /quiet for Data", "NodeCreated /never for Exist", "NodeCreated /p/x for Recursive"], _owner.Notifications);
    }

    [Fact]
    public void A_session_and_its_ephemerals_outlive_the_connection()
    {
        _owner.Create("/e", kind: ZnodeKind.Ephemeral);
        var session = _owner.Client.Session;
        for (var i = 0; i < 5; i++)
        {
            _owner.Break();
            _owner.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal((SessionState.Connected, session), (_owner.Client.State, _owner.Client.Session));
        }
        Assert.Equal(ErrorCode.Ok, _owner.Read(OpCode.Exists, "/e").Error);
    }

    [Fact]
    public void An_idle_session_stays_alive_and_keeps_extending_its_lease()
    {
        _owner.Create("/e", kind: ZnodeKind.Ephemeral);
        for (var i = 0; i < 60; i++)
        {
            _owner.Advance(TimeSpan.FromSeconds(1));
            Assert.True(_owner.Client.FenceAt > _owner.Now + _owner.Client.Timeout / 2);
        }
        Assert.Equal(ErrorCode.Ok, _owner.Read(OpCode.Exists, "/e").Error);
        Assert.Empty(_owner.Notifications);
    }

    [Fact]
    public void A_suspended_clients_lease_ends_before_the_server_expires_its_session()
    {
        using var other = new LoopbackClient(_ensemble, _time, seed: 2);
        _owner.Create("/e", kind: ZnodeKind.Ephemeral);
        other.Read(OpCode.Exists, "/e", watch: true);
        other.Notifications.Clear();
        // The owner is suspended, and the other client sees the deletion of its ephemeral.
        while (other.Notifications.Count == 0)
        {
            Assert.True(_owner.Now < _owner.Client.FenceAt + _owner.Client.Timeout, "never expired");
            other.Advance(TimeSpan.FromMilliseconds(10));
        }
        Assert.Equal(["NodeDeleted /e for Data"], other.Notifications);
        Assert.True(_owner.Now >= _owner.Client.FenceAt);
        _owner.RunClient();
        _owner.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(SessionState.Expired, _owner.Client.State);
    }

    /// <summary>
    /// A wiped server derives its initial term from the clock. The test first restarts the server 100 times, so that the client has seen a
    /// higher term than that.
    /// </summary>
    [Fact]
    public void The_session_ends_if_a_wiped_server_is_in_an_earlier_term_than_the_client_has_seen()
    {
        var member = _ensemble.Members[0];
        for (var i = 0; i < 100; i++)
        {
            member.Kill();
            member.Restart();
        }
        _owner.Advance(TimeSpan.FromSeconds(4));
        Assert.Equal(ErrorCode.Ok, _owner.Create("/a").Error);

        member.Kill();
        member.Wipe();
        member.Restart();
        using var next = new LoopbackClient(_ensemble, _time, seed: 2);
        Assert.Equal(ErrorCode.Ok, next.Create("/a").Error);
        Assert.True(next.Client.LastZxidSeen < _owner.Client.LastZxidSeen);
        _owner.Advance(2 * _owner.Client.Timeout);
        Assert.Equal(SessionState.Expired, _owner.Client.State);
    }

    [Fact]
    public void Requests_made_while_disconnected_are_sent_after_reconnecting_and_rejected_after_the_session_closes()
    {
        _owner.IsCutOff = true;
        _owner.Break();
        var waiting = _owner.Begin(OpCode.Create, w => RequestRecord.Create(w, "/a"u8, default, AclList.Open, ZnodeKind.Persistent));
        _owner.Advance(TimeSpan.FromSeconds(4));
        Assert.Null(_owner.Find(waiting));
        _owner.IsCutOff = false;
        _owner.Advance(TimeSpan.FromSeconds(4));
        Assert.Equal((RequestOutcome.Answered, ErrorCode.Ok), (_owner.Find(waiting)!.Outcome, _owner.Find(waiting)!.Error));
        Assert.Equal(ErrorCode.Ok, _owner.Ask(OpCode.CloseSession, _ => { }).Error);
        Assert.Equal(SessionState.Closed, _owner.Client.State);
        Assert.Equal((RequestOutcome.NotExecuted, ErrorCode.SessionExpired), (_owner.Create("/b").Outcome, _owner.Create("/b").Error));
    }

    [Fact]
    public void Closing_a_session_deletes_its_ephemerals_immediately()
    {
        using var other = new LoopbackClient(_ensemble, _time, seed: 2);
        _owner.Create("/e", kind: ZnodeKind.Ephemeral);
        Assert.Equal(ErrorCode.Ok, other.Read(OpCode.Exists, "/e").Error);
        _owner.Ask(OpCode.CloseSession, _ => { });
        Assert.Equal(ErrorCode.NoNode, other.Read(OpCode.Exists, "/e").Error);
    }

    [Fact]
    public void The_session_has_the_timeout_that_the_server_grants()
    {
        using var owner = new LoopbackClient(_ensemble, _time, new() { SessionTimeout = TimeSpan.FromMilliseconds(1) }, seed: 3);
        Assert.Equal(TimeSpan.FromSeconds(4), owner.Client.Timeout);
    }

    [Fact]
    public void More_watches_than_fit_into_a_frame_survive_a_reconnect()
    {
        const int Watches = 20_000, Long = 60;   // 1.3 MB of paths: more than the largest frame of a server
        var name = new string('x', Long);
        for (var i = 0; i < Watches; i++)
            _owner.Read(OpCode.Exists, $"/{name}{i}", watch: true);
        Assert.Equal(Watches, _owner.Client.WatchedPaths);
        _owner.Break();
        _owner.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(SessionState.Connected, _owner.Client.State);
        _owner.Notifications.Clear();
        _owner.Create($"/{name}{Watches - 1}");
        Assert.Equal([$"NodeCreated /{name}{Watches - 1} for Exist"], _owner.Notifications);
    }

    private static string PathOf(LoopbackClient.Reply reply) => Encoding.UTF8.GetString(Created(reply, OpCode.Create).Path);

    private static CreateReply Created(LoopbackClient.Reply reply, OpCode op)
    {
        Assert.Equal(ErrorCode.Ok, reply.Error);
        var reader = new JuteReader(reply.Body);
        var created = CreateReply.Read(ref reader, op);
        Assert.False(reader.Failed);
        return created;
    }

    private static List<string> Paths(byte[] body)
    {
        var reader = new JuteReader(body);
        return Names(PathList.Read(ref reader));
    }

    private static List<string> Names(PathList paths)
    {
        var names = new List<string>();
        foreach (var path in paths)
            names.Add(Encoding.UTF8.GetString(path));
        return names;
    }

    private static List<string> Results(byte[] body)
    {
        var results = new List<string>();
        foreach (var result in new MultiReply(body))
        {
            var text = result.Op switch
            {
                OpCode.GetData => Encoding.UTF8.GetString(result.Data),
                OpCode.GetChildren => string.Join(' ', Names(result.Children).Order(StringComparer.Ordinal)),
                _ => Encoding.UTF8.GetString(result.Path),
            };
            results.Add($"{result.Op} {result.Error} {text}");
        }
        return results;
    }
}
