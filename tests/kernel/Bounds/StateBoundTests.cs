using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Bounds;

/// <summary>
/// Tests the size limits of the replicated state. At each limit, a write fails with a standard ZooKeeper error, and deletions free up
/// space.
/// </summary>
public class StateBoundTests
{
    private static readonly Limits Base = new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };

    [Fact]
    public void At_the_session_limit_new_sessions_are_rejected_until_one_closes()
    {
        var world = SoloWorld.Serving(limits: Base with { Sessions = 2 });
        var (first, _) = (world.Client(), world.Client());
        var third = world.Open().Handshake(0, new byte[16], 8000).SendAll();
        third.Expect("refused");
        third.ExpectClose();
        first.CloseSession().SendAll().Expect("close");
        world.Open().Handshake(0, new byte[16], 8000).SendAll().Expect("granted");
    }

    [Fact]
    public void The_EphemeralsPerSession_limit_rejects_only_further_ephemerals_of_the_same_session()
    {
        var world = SoloWorld.Serving(limits: Base with { EphemeralsPerSession = 2 });
        var (client, other) = (world.Client(), world.Client());
        client.Ephemeral("/1").Ephemeral("/2").Ephemeral("/3").Create("/persistent").Delete("/1").Ephemeral("/3").SendAll();
        client.Expect("create /1", "create /2", "create QuotaExceeded", "create /persistent", "delete", "create /3");
        other.Ephemeral("/4").SendAll().Expect("create /4");
    }

    [Fact]
    public void The_znode_limit_rejects_further_creates_even_in_a_multi()
    {
        var world = SoloWorld.Serving(limits: Base with { Znodes = 16 });
        var client = world.Client();
        for (var i = 0; i < 12; i++)
            client.Create($"/{i}");
        client.SendAll().Take();
        Assert.Equal(16, world.Server.ZnodeCount);
        client.Create("/more").Set("/1", "longer").Delete("/2").SendAll().Expect("create QuotaExceeded", "set v1", "delete");
        client.Multi(MultiOperations.Create("/x"), MultiOperations.Create("/y")).SendAll().Take();
        Assert.Equal(15, world.Server.ZnodeCount);
        client.Create("/x").SendAll().Expect("create /x");
    }

    [Fact]
    public void Writes_that_would_exceed_the_DataBytes_limit_are_rejected()
    {
        var world = SoloWorld.Serving(limits: Base with { DataBytes = 1000 });
        var client = world.Client();
        client.Create("/a", new string('d', 500)).Create("/b", new string('d', 500)).SendAll();
        client.Set("/a", new string('e', 990)).Set("/a", new string('e', 499)).SendAll();
        client.Expect("create /a", "create QuotaExceeded", "set QuotaExceeded", "set v1");
        client.Delete("/a").Create("/b", new string('d', 500)).SendAll().Expect("delete", "create /b");
    }

    [Fact]
    public void A_multi_with_too_many_operations_fails_with_MarshallingError()
    {
        var world = SoloWorld.Serving(limits: Base with { MultiOperations = 3 });
        var client = world.Client();
        var creates = Enumerable.Range(1, 7).Select(i => MultiOperations.Create($"/{i}")).ToArray();
        client.Multi(creates[..3]).Multi(creates[3..]).SendAll();
        client.Expect("multi", "multi MarshallingError");
        client.Exists("/3").Exists("/4").SendAll().Expect("exists v0", "exists NoNode");
    }

    [Fact]
    public void By_default_only_the_frame_size_limits_the_number_of_operations_in_a_multi()
    {
        var world = SoloWorld.Serving(limits: Base);
        var client = world.Client();
        string[] paths = [.. Enumerable.Range(0, 18_000).Select(static i => $"/{i}")];
        client.Multi([.. paths.Select(static path => MultiOperations.Create(path))]).SendAll().Expect("multi");
        client.Multi([.. Enumerable.Repeat(MultiOperations.Set("/0", ""), 45_000)]).SendAll().Expect("multi");
        client.Exists("/0").Exists(paths[^1]).SendAll().Expect("exists v45000", "exists v0");
        client.Multi([.. paths.Select(static path => MultiOperations.Delete(path))]).SendAll().Expect("multi");
        client.Exists(paths[^1]).SendAll().Expect("exists NoNode");
    }

    [Fact]
    public void Creating_a_znode_deeper_than_the_PathDepth_limit_is_rejected()
    {
        var world = SoloWorld.Serving(limits: Base with { PathDepth = 9 });
        var client = world.Client();
        for (var levels = 1; levels <= 9; levels++)
            client.Create(string.Concat(Enumerable.Repeat("/l", levels))).SendAll().Take();
        client.Create("/l/l/l/l/l/l/l/l/l/l").Create("/l/l/l/l/l/l/l/l/m").SendAll();
        client.Expect("create QuotaExceeded", "create /l/l/l/l/l/l/l/l/m");
    }

    [Fact]
    public void An_ACL_with_more_entries_than_the_AclEntries_limit_is_rejected()
    {
        var world = SoloWorld.Serving(limits: Base with { AclEntries = 10 });
        var client = world.Client();
        client.Create("/a").SendAll().Take();
        client.Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl("/a", users: 10)).SendAll().Expect("setACL InvalidAcl");
        client.Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl("/a", users: 9)).SendAll().Expect("setACL");
    }

    [Fact]
    public void An_ACL_larger_than_the_BytesPerAcl_limit_is_rejected()
    {
        const string shortId = "u:1", longId = "u:12345678901234567890";
        var world = SoloWorld.Serving(limits: Base with { BytesPerAcl = 64 });
        var client = world.Client();
        client.Create("/a").SendAll().Take();
        foreach (var (user, answer) in new[] { (longId, "setACL InvalidAcl"), (shortId, "setACL") })
        {
            client.Request("setACL", OpCode.SetAcl, w =>
            {
                RequestFrames.Text(w, "/a");
                RequestFrames.Acl(w, (31, "digest", user), (30, "digest", user));
                w.Int(-1);
            }).SendAll().Expect(answer);
        }
    }

    [Fact]
    public void At_the_StateBytes_limit_new_ACLs_are_rejected_but_stored_ACLs_can_be_reused()
    {
        var world = SoloWorld.Serving(limits: Base with { StateBytes = 4500 });
        var client = world.Client();
        client.Create("/a").Create("/b").SendAll().Take();
        client.Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl("/a", users: 15)).SendAll().Expect("setACL");
        client.Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl("/b", users: 14)).SendAll().Expect("setACL QuotaExceeded");
        client.Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl("/b", users: 15)).Create("/c").SendAll()
            .Expect("setACL", "create /c");
        client.Delete("/a").Delete("/b").Create("/d").SendAll().Take();
        client.Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl("/c", users: 14)).SendAll().Expect("setACL");
    }

    /// <summary>
    /// Regression test: rechecking the same long ACL for every operation of a multi used to stall all members for half a minute.
    /// </summary>
    [Fact]
    public void A_multi_checks_a_long_ACL_only_once()
    {
        var world = SoloWorld.Serving(limits: Base);
        var client = world.Client();
        client.Create("/a").SendAll().Take();
        client.Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl("/a", users: 900)).SendAll().Take();
        var before = world.Server.Machine.Access.EntriesRead;
        client.Multi([.. Enumerable.Repeat(MultiOperations.Check("/a"), 2500)]).SendAll().Expect("multi");
        Assert.InRange(world.Server.Machine.Access.EntriesRead - before, 1, 2000);
    }

    /// <summary>
    /// Each client has different identities, so each ACL is checked per client. The cost must not grow with the ACL's length.
    /// </summary>
    [Fact]
    public void Checking_a_long_ACL_compares_only_a_few_entries()
    {
        var world = SoloWorld.Serving(limits: Base);
        var writer = world.Client();
        string[] paths = [.. Enumerable.Range(0, 100).Select(static i => $"/{i}")];
        for (var i = 0; i < paths.Length; i++)
            writer.Create(paths[i])
                .Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl(paths[i], users: 800 + i, anyone: 31)).SendAll().Take();
        WorldClient[] watchers =
            [.. Enumerable.Range(0, 20).Select(i => world.Client().Auth("digest", $"user{i}:x").AddWatch("/", 1).SendAll())];
        foreach (var watcher in watchers)
            watcher.Take();

        var before = world.Server.Machine.Access.EntriesRead;
        writer.Multi([.. Enumerable.Repeat(MultiOperations.Set(paths[0], ""), 2000)]).SendAll().Expect("multi");
        // The ACL is checked once per client, not once per notification.
        Assert.InRange(world.Server.Machine.Access.EntriesRead - before, 1, 100);
        Assert.All(watchers, static watcher => Assert.Equal(2000, watcher.Take().Length));

        before = world.Server.Machine.Access.EntriesRead;
        writer.Multi([.. paths.Select(static path => MultiOperations.Set(path, ""))]).SendAll().Expect("multi");
        Assert.InRange(world.Server.Machine.Access.EntriesRead - before, 2000, 10_000);
        Assert.All(watchers, static watcher => Assert.Equal(100, watcher.Take().Length));
    }

    /// <summary>
    /// The watchers share the same encoded notifications, so the fan-out is stopped by the work limit, <c>WatchTrigger.WorkMax</c>. Each
    /// notification is charged <c>WorkMeter.ItemBytes</c> against that limit.
    /// </summary>
    [Fact]
    public void A_transaction_causes_a_bounded_number_of_notifications()
    {
        const int Sets = 10_000, Watchers = (int)(Kernel.Frontend.WatchTrigger.WorkMax / WorkMeter.ItemBytes / Sets) + 2;
        var world = SoloWorld.Serving(limits: Base);
        var writer = world.Client();
        writer.Create("/a").SendAll().Take();
        WorldClient[] watchers = [.. Enumerable.Range(0, Watchers).Select(_ => world.Client().AddWatch("/", 1).SendAll())];
        foreach (var watcher in watchers)
            watcher.IgnoresReplies = true;
        writer.Multi([.. Enumerable.Repeat(MultiOperations.Set("/a", ""), Sets)]).SendAll().Expect("multi");
        Assert.InRange(watchers.Count(static watcher => watcher.IsClosedByServer), 1, Watchers);
        Assert.Equal(Watchers + 1, world.Server.SessionCount);   // the disconnected watchers keep their sessions
    }

    /// <summary>
    /// A watcher gets all notifications of a transaction in a single reply effect, which keeps the server's effects buffer small.
    /// </summary>
    [Fact]
    public void Notifications_of_one_transaction_are_batched_into_one_send_per_watcher()
    {
        var world = SoloWorld.Serving(limits: Base);
        var writer = world.Client();
        writer.Create("/a").SendAll().Take();
        WorldClient[] watchers = [.. Enumerable.Range(0, 5).Select(_ => world.Client().AddWatch("/", 1).SendAll())];
        var replies = 0;
        world.Replied = to => replies += to == writer.Id ? 0 : 1;
        writer.Multi([.. Enumerable.Repeat(MultiOperations.Set("/a", ""), 100)]).SendAll().Expect("multi");
        Assert.Equal(watchers.Length, replies);
        Assert.All(watchers, static watcher => Assert.Equal(101, watcher.Take().Length));
    }
}
