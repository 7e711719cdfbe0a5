using System.Diagnostics;
using System.Globalization;
using System.Net;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>A test harness that runs a three-member cluster, with each member in its own process.</summary>
internal sealed class Trio : IAsyncDisposable
{
    /// <summary>The timeout of all waits. It is much longer than a slow machine needs, because the tests do not measure time.</summary>
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(120);

    /// <summary>
    /// A setting that stops a leaderless member from disconnecting its clients, since an election can take long on a slow test machine.
    /// Tests of the leaderless timeout override it.
    /// </summary>
    private static readonly (string, string) KeepsClients = ("quorate.leaderlessTimeout", "3600000");

    /// <summary>
    /// A long election timeout, so that a stall on a busy test machine does not cause a leader change. For tests that depend on which
    /// member is the leader.
    /// </summary>
    public static readonly (string, string) KeepsLeader = ("quorate.electionTimeout", "3000");

    private readonly ServerProcess[] _members;
    private readonly MemberLinks? _links;

    private Trio(ServerProcess[] members, MemberLinks? links) => (_members, _links) = (members, links);

    public IReadOnlyList<ServerProcess> Members => _members;

    public static Trio OfQuorate(params (string Key, string Value)[] more) =>
        Make(static (settings, _) => new QuorateProcess(settings), FreePorts(), links: null, [KeepsClients, .. more]);

    /// <summary>
    /// Creates three members whose links can be cut, using either network namespaces or proxies in the test process.
    /// </summary>
    public static Trio OnLinks(bool inNamespaces) => On(ports => inNamespaces ? NamespaceLinks.Create(ports) : new ProxyLinks(ports));

    /// <summary>Creates three members in network namespaces if permitted, and otherwise behind proxies.</summary>
    public static Trio OnAnyLinks(params (string Key, string Value)[] more) =>
        On(static ports => NamespaceLinks.TryCreate(ports, out _) ?? (MemberLinks)new ProxyLinks(ports), more);

    /// <summary>Creates a cluster whose three server processes come from the given factory.</summary>
    public static Trio Of(Func<IReadOnlyDictionary<string, string>, ServerProcess> create, params (string Key, string Value)[] more) =>
        Make((settings, _) => create(settings), FreePorts(), links: null, more);

    public static Trio OfZooKeeper() =>
        Make(static (settings, _) => new ZooKeeperProcess(settings), FreePorts(), links: null, ("initLimit", "120"), ("syncLimit", "60"));

    /// <summary>
    /// Creates a real three-member ZooKeeper cluster whose links can be cut. This needs network namespaces instead of proxies, because
    /// ZooKeeper members connect on two ports, one for replication and one for elections.
    /// </summary>
    public static Trio OfZooKeeperInNamespaces()
    {
        var ports = FreePorts();
        var links = NamespaceLinks.Create(ports);
        return Make((settings, i) => new ZooKeeperProcess(settings, links.AddressOf(i), links.NamespaceOf(i)), ports, links,
            ("initLimit", "120"), ("syncLimit", "4"));
    }

    /// <summary>Starts all members, and waits until they serve clients.</summary>
    public async Task Start(CancellationToken cancel)
    {
        // Start ZooKeeper's third member only once the first two are serving. If all three start at once, they can elect two leaders, one
        // of which then waits a minute (initLimit) for followers.
        foreach (var group in _members.Chunk(_members[0].IsZooKeeper ? 2 : _members.Length))
        {
            foreach (var member in group)
                member.Launch();
            foreach (var member in group)
                await Serves(member, cancel);
        }
    }

    /// <summary>Starts a member with its existing data, and waits until it serves clients.</summary>
    public async Task Restart(ServerProcess member, CancellationToken cancel)
    {
        member.Launch();
        await Serves(member, cancel);
    }

    /// <summary>Waits until a member serves clients.</summary>
    public Task Serves(ServerProcess member, CancellationToken cancel) =>
        Until(async () => await member.Mode(cancel) is not null, $"{member.Endpoint} serves", cancel);

    /// <summary>Waits until one of the given members leads.</summary>
    public async Task<ServerProcess> Leader(CancellationToken cancel, params ServerProcess[] among)
    {
        ServerProcess? leader = null;
        await Until(
            async () => (leader = await LeaderNow(among.Length > 0 ? among : _members, cancel)) is not null, "a member leads", cancel);
        return leader!;
    }

    /// <summary>Waits until a condition is true, and fails the test on timeout.</summary>
    public async Task Until(Func<Task<bool>> condition, string what, CancellationToken cancel)
    {
        for (var waited = Stopwatch.StartNew(); !await condition(); await Task.Delay(10, cancel))
            if (waited.Elapsed > TestTimeout)
                Assert.Fail($"Timed out waiting until {what}.");
    }

    /// <summary>Waits until a condition is true.</summary>
    public Task Until(Func<bool> condition, string what, CancellationToken cancel) =>
        Until(() => Task.FromResult(condition()), what, cancel);

    /// <summary>
    /// Waits until one of the given members has logged the given text. A test must wait for it, because a log line can arrive after the
    /// reply to the request that caused it.
    /// </summary>
    public Task Logs(string text, ServerProcess[] among, CancellationToken cancel) =>
        Until(() => among.Any(member => member.Output.Contains(text, StringComparison.Ordinal)), $"a member logs \"{text}\"", cancel);

    public ServerProcess[] Others(params ServerProcess[] members) => [.. _members.Except(members)];

    /// <summary>Cuts the network links between the given member and each of the <paramref name="others"/>.</summary>
    public void Cut(ServerProcess member, params ServerProcess[] others)
    {
        foreach (var other in others)
            _links!.Cut(Array.IndexOf(_members, member), Array.IndexOf(_members, other));
    }

    /// <summary>Restores the network links between the given member and each of the <paramref name="others"/>.</summary>
    public void Heal(ServerProcess member, params ServerProcess[] others)
    {
        foreach (var other in others)
            _links!.Heal(Array.IndexOf(_members, member), Array.IndexOf(_members, other));
    }

    public async ValueTask DisposeAsync()
    {
        // Attach the members' logs to the test output, which xunit shows only if the test fails.
        for (var i = 0; i < _members.Length; i++)
            TestContext.Current.TestOutputHelper?.WriteLine($"member {i + 1} at {_members[i].Endpoint}:\n{_members[i].Output}");
        foreach (var member in _members)
            await member.DisposeAsync();
        _links?.Dispose();
    }

    public static Trio On(Func<int[], MemberLinks> lay, params (string Key, string Value)[] more)
    {
        var ports = FreePorts();
        var links = lay(ports);
        return Make((settings, i) => new QuorateProcess(settings, links.AddressOf(i), links.NamespaceOf(i)), ports, links,
            [("quorate.peerSecret", "members-of-the-same-test"), KeepsClients, .. more]);
    }

    private static Trio Make(
        Func<IReadOnlyDictionary<string, string>, int, ServerProcess> make, int[] ports, MemberLinks? links,
        params (string Key, string Value)[] more)
    {
        var members = new ServerProcess[MemberLinks.Members];
        for (var i = 0; i < members.Length; i++)
        {
            var settings = new Dictionary<string, string>(ServerSettings.LongSessions);
            foreach (var (key, value) in more)
                settings[key] = value;
            for (var other = 0; other < members.Length; other++)
                settings[$"server.{other + 1}"] =
                    $"{links?.AddressOf(other) ?? IPAddress.Loopback}:{links?.PortOf(other, i) ?? ports[other]}:"
                    + $"{ports[members.Length + other]}";
            members[i] = make(settings, i);
            File.WriteAllText(Path.Combine(members[i].Data, "myid"), (i + 1).ToString(CultureInfo.InvariantCulture));
        }
        return new(members, links);
    }

    private static async Task<ServerProcess?> LeaderNow(IEnumerable<ServerProcess> among, CancellationToken cancel)
    {
        foreach (var member in among)
            if (await member.Mode(cancel) == "leader")
                return member;
        return null;
    }

    private static int[] FreePorts()
    {
        var ports = new HashSet<int>();
        while (ports.Count < 2 * MemberLinks.Members)
            ports.Add(ServerProcess.FreePort());
        return [.. ports];
    }
}
