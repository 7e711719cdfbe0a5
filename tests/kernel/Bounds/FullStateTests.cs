using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Bounds;

/// <summary>
/// Tests that a server at a state size limit rejects only requests that would exceed it, even after a restart, and logs which limit was
/// hit.
/// </summary>
public class FullStateTests
{
    private static readonly Limits Base = new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };

    /// <summary>
    /// A test case: a limit's zoo.cfg key and value, the requests that reach the limit, a request that would exceed it, and the expected
    /// error reply.
    /// </summary>
    private sealed record Case(
        string Key, Limits Limits, Action<WorldClient> Fill, Func<SoloWorld, WorldClient, WorldClient> Grow, string Refusal);

    private static readonly Dictionary<string, Case> Cases = new()
    {
        ["znodes"] = new(
            "quorate.maxZnodes",
            Base with { Znodes = 16 },
            static client => Creates(client, 20, ""),
            static (_, client) => client.Create("/more"),
            "create QuotaExceeded"),
        ["bytes of data"] = new(
            "quorate.maxDataBytes",
            Base with { DataBytes = 2000 },
            static client => Creates(client, 20, new string('d', 100)),
            static (_, client) => client.Create("/more", new string('d', 200)),
            "create QuotaExceeded"),
        ["bytes of data, by setData"] = new(
            "quorate.maxDataBytes",
            Base with { DataBytes = 2000 },
            static client => Creates(client, 20, new string('d', 100)),
            static (_, client) => client.Set("/kept", new string('d', 200)),
            "set QuotaExceeded"),
        ["entries of an ACL"] = new(
            "quorate.maxAclEntries",
            Base with { AclEntries = 10 }, static _ => { }, static (_, client) => SetAcl(client, "/kept", 10), "setACL InvalidAcl"),
        ["bytes of an ACL"] = new(
            "quorate.maxBytesPerAcl",
            Base with { BytesPerAcl = 2000 },
            static _ => { },
            static (_, client) => client.Request("setACL", OpCode.SetAcl, static w =>
            {
                RequestFrames.Text(w, "/kept");
                RequestFrames.Acl(w, (31, "digest", "user:" + new string('x', 2000)));
                w.Int(-1);
            }),
            "setACL InvalidAcl"),
        ["bytes of ACLs"] = new(
            "quorate.maxStateBytes",
            Base with { StateBytes = 4500 },
            static client => SetAcl(client, "/gone", 15),
            static (_, client) => SetAcl(client, "/kept", 14),
            "setACL QuotaExceeded"),
        ["levels of a path"] = new(
            "quorate.maxPathLevels",
            Base with { PathDepth = 8 },
            static client =>
            {
                for (var levels = 1; levels <= 8; levels++)
                    client.Create(string.Concat(Enumerable.Repeat("/l", levels)));
            },
            static (_, client) => client.Create(string.Concat(Enumerable.Repeat("/l", 9))),
            "create QuotaExceeded"),
        ["ephemerals of a session"] = new(
            "quorate.maxEphemeralsPerSession",
            Base with { EphemeralsPerSession = 2 },
            static client => client.Ephemeral("/e1").Ephemeral("/e2"),
            static (_, client) => client.Ephemeral("/e3"),
            "create QuotaExceeded"),
        ["operations of a multi"] = new(
            "quorate.maxMultiOperations",
            Base with { MultiOperations = 3 },
            static _ => { },
            static (_, client) => client.Multi([.. Enumerable.Range(1, 4).Select(static i => MultiOperations.Create($"/{i}"))]),
            "multi MarshallingError"),
        ["sessions"] = new(
            "quorate.maxSessions",
            Base with { Sessions = 1 },
            static _ => { },
            static (world, _) => world.Open().Handshake(0, new byte[16], 8000),
            "refused"),
    };

    public static TheoryData<string> Names => new(Cases.Keys);

    [Theory]
    [MemberData(nameof(Names))]
    public void At_a_state_size_limit_growth_is_rejected_but_reads_deletes_and_pings_succeed(string name)
    {
        var limit = Cases[name];
        var world = SoloWorld.Serving(limits: limit.Limits);
        var client = world.Client();
        client.Create("/kept", "data").Create("/gone").SendAll().Expect("create /kept", "create /gone");
        limit.Fill(client);
        client.SendAll().Take();
        limit.Grow(world, client).SendAll().Expect(limit.Refusal);
        client.Get("/kept").Ping().SendAll().Expect("pong", "get data");
        Assert.Single(world.Log, note => note.Contains($" exceeds {limit.Key} (", StringComparison.Ordinal));

        world.KillAndRestart();
        client = client.Reattach().Expect("granted");
        limit.Grow(world, client).SendAll().Expect(limit.Refusal);
        client.Get("/kept").Ping().Delete("/gone").SendAll().Expect("pong", "get data", "delete");
        world.CheckInvariants();
    }

    private static void Creates(WorldClient client, int count, string data)
    {
        for (var i = 0; i < count; i++)
            client.Create($"/{i}", data);
    }

    private static WorldClient SetAcl(WorldClient client, string path, int users) =>
        client.Request("setACL", OpCode.SetAcl, MultiOperations.SetAcl(path, users));
}
