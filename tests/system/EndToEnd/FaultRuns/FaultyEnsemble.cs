using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// A cluster of real server processes for fault injection. If the machine allows it, each member gets its own network namespace and block
/// device, so that its links and its disk can be made to fail.
/// </summary>
internal sealed class FaultyEnsemble(FaultOptions options, RecordedHistory history) : IAsyncDisposable
{
    public const int LongSession = 30_000;

    /// <summary>
    /// Server settings with low limits, so that even a one-minute run triggers snapshots, new log segments and request throttling.
    /// </summary>
    private readonly Dictionary<string, string> _settings = new(ServerSettings.LongSessions)
    {
        // ZooKeeper counts preallocated space toward snapSizeLimitInKb, so preallocating 4096 KB would trigger a snapshot after every
        // write.
        ["preAllocSize"] = options.IsZooKeeper ? "1024" : "4096",
        ["snapCount"] = "2000",
        ["snapSizeLimitInKb"] = "4096",
        ["globalOutstandingLimit"] = "1000",
        ["initLimit"] = "20",
        ["syncLimit"] = "4",
        ["skipACL"] = "yes",
        ["quorate.peerSecret"] = "members-of-the-same-test",
    };

    public List<FaultyMember> Members { get; } = [];

    /// <summary>The network links between the members, or null if network namespaces cannot be created on this machine.</summary>
    public NamespaceLinks? Links { get; private set; }

    public ServerProcess AnyServer => Members[Random.Shared.Next(Members.Count)].Server;

    /// <summary>Creates the members, and waits until they serve clients.</summary>
    public async Task Start(CancellationToken cancel)
    {
        var ports = Enumerable.Range(0, options.Members).Select(_ => ServerProcess.FreePort()).ToArray();
        Links = NamespaceLinks.TryCreate(ports, out var problem, options.Members);
        if (Links is null)
            history.Note($"no network namespaces: {problem}");
        var servers = Enumerable.Range(0, options.Members).Select(CreateServer).ToList();
        var lines = servers.Select((server, i) => $"{server.Address}:{ports[i]}:{ServerProcess.FreePort()}:participant;{server.Endpoint}")
            .ToList();
        foreach (var (i, server) in servers.Index())
        {
            foreach (var (key, value) in lines.Select((line, other) => ($"server.{other + 1}", line)).Concat(options.Settings))
                server.Configure(key, value);
            Members.Add(new(i, server, lines[i], options.Output));
        }
        foreach (var member in Members)
        {
            // ZooKeeper needs a larger disk, because it does not delete its old logs and snapshots.
            (member.Disk, var refusal) = await FaultyDisk.TryBelow(member.Server, mebibytes: options.IsZooKeeper ? 1024 : 64);
            if (member.Disk is null)
                history.Note($"no block device for {member}: {refusal}");
            await member.Reset();
        }
        await Recover(cancel);
    }

    /// <summary>Starts any stopped members, and waits until a session can be opened and closed on each member.</summary>
    public async Task Recover(CancellationToken cancel)
    {
        foreach (var member in Members)
            member.Start();
        foreach (var member in Members)
            await Attempts.Until($"{member} serves", async token =>
            {
                if (Members.Find(other => other.ExitCode is not null) is { } ended)
                    Assert.Fail($"The process of {ended} ended by itself with {ended.ExitCode}. See its log.");
                Attempts.Require(await member.Server.Mode(token) is not null, "It has no leader, or does not answer.");
                using var client = await RawClient.Connect(member.Server, LongSession, token);
                await client.Close(token).Ok();
            }, cancel);
    }

    /// <summary>Returns a member that reports itself as the leader, or null if none does.</summary>
    public async Task<FaultyMember?> Leader(CancellationToken cancel)
    {
        var modes = await Task.WhenAll(Members.Select(member => member.Server.Mode(cancel)));
        return Members.Find(member => modes[member.Index] == "leader");
    }

    /// <summary>
    /// Opens a session that connects to the member <paramref name="only"/>, or to any member if that is null. The session timeout is in
    /// milliseconds.
    /// </summary>
    public ValueTask<QuorateSession> Connect(FaultyMember? only, int timeout, CancellationToken cancel) => QuorateSession.ConnectAsync(
        new QuorateOptions
        {
            ConnectionString = only?.Server.Endpoint ?? string.Join(',', Members.Select(member => member.Server.Endpoint)),
            SessionTimeout = TimeSpan.FromMilliseconds(timeout),
        }, cancel);

    public async ValueTask DisposeAsync()
    {
        foreach (var member in Members)
            await member.DisposeAsync();
        Links?.Dispose();
    }

    private ServerProcess CreateServer(int i) => options.IsZooKeeper
        ? new ZooKeeperProcess(_settings, Links?.AddressOf(i), Links?.NamespaceOf(i))
        : new QuorateProcess(_settings, Links?.AddressOf(i), Links?.NamespaceOf(i))
        {
            Program = options.Server ?? QuorateProcess.DefaultProgram,
        };
}
