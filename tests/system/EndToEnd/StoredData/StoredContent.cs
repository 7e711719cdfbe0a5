using System.Globalization;
using System.Text;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.StoredData;

/// <summary>The znodes and sessions of a set of stored data: how to write them, list them, and check that they still work.</summary>
internal static class StoredContent
{
    /// <summary>The subtree that is written before the servers take a snapshot, and the one that only their journals have.</summary>
    public const string InSnapshot = "/in-snapshot", InJournal = "/in-journal";

    public const int SessionTimeout = 3_600_000;

    private const int Ephemeral = 1;

    /// <summary>Writes one znode of each kind below the root. Returns the id and password of the session that stays open.</summary>
    public static async Task<string> Write(ServerProcess server, string root, CancellationToken cancel)
    {
        await using var session = await Connect(server, "super:test", cancel);
        await Create("", "é\0\n"u8.ToArray());
        await Create("/changed");
        await session.SetDataAsync($"{root}/changed", new byte[] { 0, 0x80, 0xff }, cancellationToken: cancel);
        await session.SetAclAsync($"{root}/changed", [new(Permissions.Read, "ip", "127.0.0.0/8")], cancellationToken: cancel);
        AclRule[] onlyCreator = [new(Permissions.All, "auth", "")];
        await session.CreateAsync($"{root}/private", "secret"u8.ToArray(), acl: onlyCreator, cancellationToken: cancel);
        await Create("/zürich");
        await Create("/queue");
        await Create("/queue/item-", kind: ZnodeKind.PersistentSequential);
        await Create("/queue/item-", kind: ZnodeKind.PersistentSequential);
        await session.DeleteAsync($"{root}/queue/item-0000000001", cancellationToken: cancel);
        await Create("/container", kind: ZnodeKind.Container);
        await Create("/container/child");
        await Create("/long-ttl", kind: ZnodeKind.PersistentTtl, timeToLive: TimeSpan.FromDays(30 * 365));
        await Create("/short-ttl", kind: ZnodeKind.PersistentTtl, timeToLive: TimeSpan.FromSeconds(20));
        await Create("/short-ttl/child");
        await Create("/limited");
        var quota = await QuorateProcess.Run(cancel, "quota", $"{root}/limited", "--hard-count", "2", "--dir", server.Config);
        Assert.True(quota.Code == 0, quota.Errors);
        await Create("/limited/child");

        using var owner = await RawClient.Connect(server, SessionTimeout, cancel);
        Assert.Equal(0, (await owner.Create($"{root}/ephemeral", [], Ephemeral, cancel)).Error);
        return $"{owner.Session:x} {Convert.ToHexString(owner.Password)}";

        async Task Create(string path, byte[]? data = null, ZnodeKind kind = ZnodeKind.Persistent, TimeSpan? timeToLive = null) =>
            await session.CreateAsync(root + path, data, kind, timeToLive: timeToLive, cancellationToken: cancel);
    }

    /// <summary>Returns one line for each znode, with its data, Stat and ACL.</summary>
    public static async Task<List<string>> List(ServerProcess server, CancellationToken cancel)
    {
        await using var session = await Connect(server, "super:test", cancel);
        var lines = new List<string>();
        await Add("/");
        return lines;

        async Task Add(string path)
        {
            if (path == "/zookeeper/config")
                return;   // it names the ports, which differ in each run
            var (data, stat) = await session.GetDataAsync(path, cancel);
            var acl = (await session.GetAclAsync(path, cancel)).Entries.Select(static it => $"{it.Scheme}:{it.Id}:{(int)it.Permissions}");
            lines.Add(string.Join(' ',
                path, $"data={Uri.EscapeDataString(Encoding.Latin1.GetString(data ?? []))}", $"acl={string.Join(',', acl)}",
                $"zxids={stat.Czxid.Value:x},{stat.Mzxid.Value:x},{stat.Pzxid.Value:x}", $"times={stat.Ctime},{stat.Mtime}",
                $"versions={stat.Version},{stat.Cversion},{stat.Aversion}", $"owner={stat.EphemeralOwner.Value:x}"));
            foreach (var name in (await session.GetChildrenAsync(path, cancel)).Names.Order(StringComparer.Ordinal))
                await Add($"{path.TrimEnd('/')}/{name}");
        }
    }

    /// <summary>Checks what no read shows: the kinds of znodes, the counters, and the session's password. It changes the tree.</summary>
    public static async Task AssertWorks(ServerProcess server, string root, string owner, CancellationToken cancel)
    {
        await using var session = await Connect(server, credential: null, cancel);
        await Assert.ThrowsAsync<NoAuthException>(async () => await session.GetDataAsync($"{root}/private", cancel));
        await Assert.ThrowsAsync<QuotaExceededException>(
            async () => await session.CreateAsync($"{root}/limited/second", cancellationToken: cancel));
        var item = await session.CreateAsync($"{root}/queue/item-", kind: ZnodeKind.PersistentSequential, cancellationToken: cancel);
        Assert.Equal($"{root}/queue/item-0000000002", item.Path);

        var words = owner.Split(' ');
        var id = long.Parse(words[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        using var resumed = await RawClient.Connect(server.Port, SessionTimeout, cancel, id, Convert.FromHexString(words[1]));
        Assert.Equal(id, resumed.Session);
        await resumed.Close(cancel);
        await session.DeleteAsync($"{root}/container/child", cancellationToken: cancel);
        await session.DeleteAsync($"{root}/short-ttl/child", cancellationToken: cancel);
        foreach (var name in (string[])["ephemeral", "container", "short-ttl"])
            while (await session.ExistsAsync($"{root}/{name}", cancel) is not null)
                await Task.Delay(50, cancel);
        Assert.NotNull(await session.ExistsAsync($"{root}/long-ttl", cancel));
    }

    private static ValueTask<QuorateSession> Connect(ServerProcess server, string? credential, CancellationToken cancel) =>
        QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = server.Endpoint, Credential = credential, SessionTimeout = TimeSpan.FromMinutes(1) },
            cancel);
}
