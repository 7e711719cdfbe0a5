using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Bounds;

/// <summary>
/// Tests that the server closes a connection that exceeds a limit, and logs the limit's name. The client's session survives, and other
/// clients are unaffected.
/// </summary>
public class GreedyConnectionTests
{
    private const int Recursive = 1;

    private static readonly Limits Base = new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };

    /// <summary>
    /// A test case: a limit, its zoo.cfg key, and an action that makes one client exceed it. The action also gets a second client, whose
    /// writes can trigger the first client's watches.
    /// </summary>
    private sealed record Case(Limits Limits, string Key, Action<WorldClient, WorldClient> Exceed);

    private static readonly Dictionary<string, Case> Cases = new()
    {
        ["watches"] = new(
            Base with { WatchesPerConnection = 3 },
            "quorate.maxWatchesPerConnection",
            static (greedy, _) => greedy.Get("/a", true).Get("/b", true).Exists("/c", true).Exists("/d", true).SendAll()),
        ["bytes of watches"] = new(
            Base with { FrameBytes = 1024, ClientBytes = 4200 },
            "quorate.maxClientBytes",
            static (greedy, _) =>
            {
                for (var i = 0; i < 6 && !greedy.IsGone; i++)
                    greedy.Exists($"/{i}{new string('x', 800)}", true).SendAll();
            }),
        ["identities"] = new(
            Base with { IdentityBytes = 500 },
            "quorate.maxIdentityBytes",
            static (greedy, _) =>
            {
                for (var i = 0; i < 20 && !greedy.IsGone; i++)
                    greedy.Auth("digest", $"user{i}:password").SendAll();
            }),
        ["notifications"] = new(
            Base with { NotificationsPerTransaction = 10 },
            "quorate.maxNotificationsPerTransaction",
            static (greedy, other) =>
            {
                greedy.AddWatch("/", Recursive).SendAll();
                other.Multi([.. Enumerable.Repeat(MultiOperations.Set("/a", ""), 10)]).SendAll();
                Assert.False(greedy.IsClosedByServer);
                other.Multi([.. Enumerable.Repeat(MultiOperations.Set("/a", ""), 11)]).SendAll();
            }),
        ["bytes of notifications"] = new(
            Base with { NotificationBytesPerTransaction = 300 },
            "quorate.maxNotificationBytesPerTransaction",
            static (greedy, other) =>
            {
                greedy.AddWatch("/", Recursive).SendAll();
                other.Multi([.. Enumerable.Repeat(MultiOperations.Set("/a", ""), 5)]).SendAll();
                Assert.False(greedy.IsClosedByServer);
                other.Multi([.. Enumerable.Repeat(MultiOperations.Set("/a", ""), 20)]).SendAll();
            }),
        ["entries of ACLs for notifications"] = new(
            Base with { AclEntriesPerTransaction = 50 },
            "quorate.maxAclEntriesPerTransaction",
            static (greedy, other) =>
            {
                for (var i = 0; i < 50; i++)
                    greedy.Auth("digest", $"greedy{i}:x");
                greedy.AddWatch("/", Recursive).SendAll();
                foreach (var (path, users) in new[] { ("/a", 99), ("/b", 98) })
                    other.Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl(path, users, anyone: 31)).SendAll();
                other.Set("/a", "").SendAll();
                Assert.False(greedy.IsClosedByServer);
                other.Multi(MultiOperations.Set("/b", ""), MultiOperations.Set("/a", "")).SendAll();
            }),
    };

    public static TheoryData<string> Names => new(Cases.Keys);

    [Theory]
    [MemberData(nameof(Names))]
    public void A_connection_that_exceeds_a_limit_is_closed_without_affecting_other_clients(string name)
    {
        var limit = Cases[name];
        var world = SoloWorld.Serving(limits: limit.Limits);
        var (greedy, other) = (world.Client(), world.Client());
        other.Create("/a").Create("/b").Create("/kept", "data").SendAll().Take();
        limit.Exceed(greedy, other);
        other.Take();
        greedy.ExpectClose();
        Assert.False(other.IsClosedByServer);
        var line = Assert.Single(world.Log, static note => note.Contains("Closed the connection", StringComparison.Ordinal));
        Assert.Contains(limit.Key, line, StringComparison.Ordinal);
        other.Get("/kept").Ping().Delete("/a").SendAll().Expect("pong", "get data", "delete");
        greedy.Reattach().Expect("granted").Get("/kept").Ping().SendAll().Expect("pong", "get data");
    }
}
