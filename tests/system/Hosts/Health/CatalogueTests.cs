using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using static Quorate.Tests.Hosts.Health.Facts;

namespace Quorate.Tests.Hosts.Health;

/// <summary>
/// Tests that every health problem code has an example here, a text in problems.txt, a section in the guide problems.md, and a test with
/// real servers.
/// </summary>
public sealed class CatalogueTests
{
    private const string Message = "(A message of the kernel or the host, with its advice.)";

    private static readonly PeerAddress Second = new("host2", 2888);
    private static readonly ListenAddress Port = new("host1", 2181, "clientPort");
    private static readonly EnsembleMember[] Lines = [new(new(1), "host1:2888:3888"), new(new(2), "host2:2888:3888")];

    /// <summary>Maps each problem code to a function that runs a health rule on input that triggers exactly that problem.</summary>
    private static readonly Dictionary<string, Func<IEnumerable<Problem?>>> Examples = new()
    {
        ["no-ensemble"] = static () => Check(Healthy with { Members = [] }),
        ["cannot-join"] = static () => EnsembleRules.Check(Healthy with { Members = [] }, Message, []),
        ["not-a-member"] = static () => Check(Healthy with { Id = 4, Leader = null }),
        ["ensembles-mixed"] = static () => EnsembleRules.CheckSetup(Healthy, new(), null, null, foreign: [new(4)]),
        ["single-server-data"] = static () => EnsembleRules.CheckSetup(Healthy, WithLines(), new([Lines[0]], false), null, []),
        ["no-majority"] = static () => Check(Healthy with { Leader = null, Missing = "A majority is missing." }),
        ["no-leader"] = static () => Check(Healthy with { FailuresSurvived = null }),
        ["unknown-server"] = static () => EnsembleRules.CheckUnlisted([new(new(4), "host4", default)], new(Lines, false), true),
        ["limit-reached"] = static () => EnsembleRules.CheckLimits(new(99, 0, 0, 0), new(100, 0, 0, 0), Healthy.Members, default),
        ["state-near-limit"] = static () => CapacityRules.CheckState(new(79, 99, 0, 800), new(100, 100, 0, 1000)),
        ["clients-near-limit"] = static () => CapacityRules.CheckClients(WithLoads(new(79, 100), new(80, 100))),
        ["clients-need-all-members"] = static () => [CapacityRules.CheckLossOfMember(WithLoads(new(67, 100), new(67, 100), new(67, 900)))],
        ["writes-stopped"] = static () => [EnsembleRules.WritesStopped()],
        ["member-unreachable"] = static () => Check(Absent),
        ["name-unknown"] = static () => Check(Absent with { DialError = DialError.UnknownName }),
        ["name-server-silent"] = static () => Check(Absent with { DialError = DialError.NoNameServer }),
        ["member-connecting"] = static () => Check(Absent with { Obstacle = MemberRules.Connecting(Absent, runs: true) }),
        ["handshake-failed"] = static () =>
            [MemberRules.HandshakeFailed(Absent, new(Second, PeerFaults.Describe(PeerFault.SecretMismatch), PeerFaults.ShareSecret))],
        ["member-misplaced"] = static () => [MemberRules.Misplaced(Follower, "host4")],
        ["other-ensemble"] = static () => Check(Follower with { HasOtherEnsemble = true }),
        ["other-disk"] = static () => Check(Follower with { HasOtherDisk = true }),
        ["copied-directory"] = static () => Check(Follower with { SharesDiskIdWith = 3 }),
        ["older-release"] = static () => Check(Follower with { SendsOlderFormat = true }),
        ["member-silent"] = static () => Check(Follower with { Mode = null }),
        ["report-missing"] = static () => Check(WithSecond(Follower with { Host = null }) with { Upgrade = new(4, 4, [], []) }),
        ["not-serving"] = static () => Check(Follower with { Mode = "" }),
        ["link-missing"] = static () => Check(Follower with { NotConnectedTo = [3] }),
        ["link-degraded"] = static () => [Assert.Single(LinkRules.Check([WithDegradedLink(2, 3), WithDegradedLink(3, 2)]))],
        ["member-behind"] = static () => Check(Follower with { IsBehind = true }),
        ["address-unreachable"] = static () =>
            Check(Follower with { NotReachedBy = [3], LastAttempt = new(3, 2, Second, new(Second, "it is not responding", null)) }),
        ["settings-differ"] = static () =>
            SettingRules.Differences(WithSettings(new() { ["skipACL"] = "no" }, new() { ["skipACL"] = "yes" })),
        ["secret-rejected"] = static () => [SettingRules.RefusedSecret(
            WithSettings(new() { [SettingIds.OwnSecret] = "#1" }, new() { [SettingIds.AcceptedSecrets] = "#2,#3" }))],
        ["client-address-differs"] = static () =>
            [SettingRules.CheckClientAddress(Follower with { Host = new(null, null, [], SecureClients: "*:2281") }, new(), null)],
        ["server-lines-differ"] = static () => [SettingRules.LinesDiffer(Message)],
        ["members-pending"] = static () =>
            [EnsembleRules.CheckWantedMembers(Healthy with { MembersFile = "/etc/quorate/members" }, new([new(new(1))], []))],
        ["members-file-unusable"] = static () => [EnsembleRules.MembersFileUnusable(Message)],
        ["disk-space-low"] = static () => Check(Healthy with { FreeBytes = 1 << 20 }),
        ["disk-fails"] = static () => Check(Follower with { Host = new(null, null, [], CannotWrite: true) }),
        ["directory-hangs"] = static () => [DiskRules.FolderHangs()],
        ["directory-unusable"] = static () => [DiskRules.NotExamined("Input/output error.")],
        ["directory-lost"] = static () => [DiskRules.FolderLost(Message)],
        ["write-failed"] = static () => [DiskRules.WriteFailed("No space left on device")],
        ["file-size-limit"] = static () => [DiskRules.CheckFileSizeLimit(1 << 20, largestFile: 1 << 30, processId: 77)],
        ["file-corrupt"] = static () => [DiskRules.FileTruncated("/data/journal-1")],
        ["file-missing"] = static () => [DiskRules.FileMissing("/data/journal-1")],
        ["journal-mismatch"] = static () => [DiskRules.JournalMismatch(Message)],
        ["myid-changed"] = static () => [DiskRules.MyidChanged(new(1), "/data/myid")],
        ["files-set-aside"] = static () => [DiskRules.CheckSetAside(["/data/corrupt"])],
        ["zookeeper-not-retired"] = static () => [DiskRules.ZooKeeperNotRetired("Device or resource busy")],
        ["port-unavailable"] = static () => [HostRules.PortUnavailable(Message)],
        ["address-lost"] = static () =>
            [HostRules.Describe(new PortFault(PortFaultKind.AddressLost, Port, IPAddress.Parse("203.0.113.1")))],
        ["loopback-name"] = static () => [HostRules.Describe(new PortFault(PortFaultKind.NameIsLoopback, Port, IPAddress.Loopback))],
        ["clients-rejected"] = static () => [HostRules.CheckShortage(ConnectionShortage.Descriptors)],
        ["clients-wait"] = static () => [HostRules.CheckQueueDelay(TimeSpan.FromSeconds(2))],
        ["audit-log-stalled"] = static () => [HostRules.AuditStalled()],
        ["audit-lines-dropped"] = static () => [HostRules.AuditDropped(12)],
        ["certificate-expires"] = static () => Check(FileFault.ExpiresSoon),
        ["certificate-rejected"] = static () => Check(FileFault.Unfit),
        ["file-not-in-use"] = static () => Check(FileFault.NotInUse),
        ["file-read-hangs"] = static () => Check(FileFault.ReadHangs),
        ["file-superseded"] = static () => Check(FileFault.Superseded),
        ["restart-would-fail"] = static () => [RestartRules.WouldFail(Message)],
        ["restart-unchecked"] = static () => [RestartRules.CheckTimedOut()],
        ["restart-moves-port"] = static () => RestartRules.CheckClientPort(Port, Port with { Port = 2182 }, "clientPort", true),
        ["restart-wrong-line"] = static () => [RestartRules.WrongLine(Lines[1], "it is not responding", isOwn: false)],
        ["restart-changes-certificate"] = static () => [RestartRules.ChangesCertificate(new(Message, MayBePlanned: true))],
        ["further-problems"] = static () => PrivacyRules.WithoutSettings(Healthy with { Problems = [DiskRules.FolderHangs()] }).Problems,
    };

    /// <summary>
    /// The problem codes that are exempt from needing a test with real servers, because a real server reports them only briefly, or only
    /// while a system call hangs.
    /// </summary>
    private static readonly string[] NotShownByServers =
        ["no-leader", "member-connecting", "report-missing", "member-behind", "directory-hangs"];

    /// <summary>
    /// Additional problems for the golden file. Each has a code from <c>Examples</c>, but a different detail or next-step text.
    /// </summary>
    private static IEnumerable<Problem> Variations =>
    [
        Unreached("10.0.0.2", SocketError.Success),
        Unreached("host2", SocketError.Success),
        Unreached("host2", SocketError.HostNotFound),
        Unreached("host2", SocketError.TryAgain),
        Unreached("HOST2.", SocketError.ConnectionRefused),
        .. SettingRules.Differences(WithSettings(OwnSecret("#1"), OwnSecret("#1"), OwnSecret("#2"), OwnSecret(""))),
        .. EnsembleRules.CheckLimits(new(16, 0, 0, 0), default, [], next: new(16, 0, 0, 0)),
        DiskRules.CheckNextSegment(free: 280 << 20, segmentBytes: 300 << 20)!,
        HostRules.CheckShortage(ConnectionShortage.Connections)!,
        HostRules.Describe(new PortFault(PortFaultKind.NameMoved, Port, IPAddress.Parse("203.0.113.1"))),
        RestartRules.MovesPeerPort(new(1), IPEndPoint.Parse("203.0.113.1:2888"), new("host1", 2889, "server.1")),
    ];

    private static string GuidePath => Path.Combine(DotnetCommand.Root, "hosts", "docs", "operating", "problems.md");

    private static IEnumerable<string> Codes =>
        typeof(ProblemKinds).GetFields().Select(static kind => ((ProblemKind)kind.GetValue(null)!).Code);

    [Fact]
    public void Healthy_members_have_no_problem() => Assert.Empty(Check(Healthy));

    [Fact]
    public void Every_problem_code_has_a_test_case() =>
        Assert.All(Codes, static code => Assert.Equal([code], Examples[code]().Select(static problem => problem?.Code)));

    [Fact]
    public void Each_problem_code_has_a_section_in_the_operating_guide()
    {
        const string Heading = "### ";
        var guide = File.ReadLines(GuidePath);
        var sections = guide.Where(static line => line.StartsWith(Heading, StringComparison.Ordinal));
        Assert.Equal(Codes, sections.Select(static line => line[Heading.Length..]));
    }

    [Fact]
    public void Problem_texts_match_the_golden_file()
    {
        string[] lines = [.. Codes.Select(static code => Examples[code]().Single()!).Concat(Variations).SelectMany(Describe)];
        if (File.ReadLines(Path.Combine(DotnetCommand.Root, "tests", "system", "Hosts", "Health", "problems.txt")).SequenceEqual(lines))
            return;
        var actual = Path.Combine(AppContext.BaseDirectory, "problems.txt");
        File.WriteAllLines(actual, lines);
        Assert.Fail($"The texts have changed. If that is intended, copy {actual} to tests/system/Hosts/Health.");
    }

    /// <summary>
    /// Wiping a data directory is safe only under conditions that are too long for a status line. So only the guide, which states those
    /// conditions, may advise it.
    /// </summary>
    [Fact]
    public void No_status_message_advises_wiping_a_data_directory() => Assert.All(Codes, static code =>
        Assert.DoesNotMatch("(?i)move everything|empty|wipe", Examples[code]().Single()!.NextStep));

    [Fact]
    public void The_guide_states_the_preconditions_wherever_it_advises_wiping_a_server()
    {
        Dictionary<string, string> conditions = new()
        {
            ["not-a-member"] = "If the members were wiped on purpose",
            ["ensembles-mixed"] = "Do not wipe any server until you know which data you need",
            ["single-server-data"] = "Wipe this server only if you do not need the data",
            ["other-ensemble"] = "Wipe it only if its address is correct, you do not need its data, and this cluster has a leader",
            ["copied-directory"] = "Wait until this is the only problem and the cluster can tolerate a failure",
        };
        var sections = File.ReadAllText(GuidePath).ReplaceLineEndings(" ").Split("### ").Skip(1)
            .Where(static section => Regex.IsMatch(section, "(?i)empty|wipe"))
            .ToDictionary(static section => section.Split(' ')[0]);
        Assert.Equal(conditions.Keys, sections.Keys);
        Assert.All(conditions, condition => Assert.Contains(condition.Value, sections[condition.Key], StringComparison.Ordinal));
    }

    [Fact]
    public void Problem_codes_are_covered_by_tests_with_real_servers()
    {
        var sources = string.Concat(
            from folder in (string[])["EndToEnd", "Hosts/Tcp"]
            let path = Path.Combine(DotnetCommand.Root, "tests", "system", folder)
            from file in Directory.EnumerateFiles(path, "*", SearchOption.AllDirectories)
            where file.EndsWith("Tests.cs", StringComparison.Ordinal) || file.EndsWith(".py", StringComparison.Ordinal)
            select File.ReadAllText(file));
        Assert.Equal(NotShownByServers, Codes.Where(code => !Regex.IsMatch(sources, $"{code}[\":]")));
    }

    private static MemberStatus WithDegradedLink(int from, int to)
    {
        var host = new HostStatus(null, null, []) { DegradedLinks = [new(to, TimeSpan.FromSeconds(0.25), TimeSpan.FromMilliseconds(2))] };
        return Follower with { Id = from, Host = HostReporter.Parse(HostReporter.Serialize(host)) };
    }

    private static Dictionary<string, string> OwnSecret(string hash) => new() { [SettingIds.OwnSecret] = hash };

    /// <summary>
    /// Returns the problem that is reported for member 2 when member 3 says that its last attempt to reach member 2 at
    /// <paramref name="host"/> ended with <paramref name="error"/>.
    /// </summary>
    private static Problem Unreached(string host, SocketError error)
    {
        var tried = new PeerAddress(host, 2888);
        var exception = new SocketException((int)error, $"{error}");
        var failure = error is SocketError.Success ? null : LinkFailure.Of(tried, exception, wasEndedByPeer: false);
        var report = HostReporter.Serialize(new(null, null, [], Attempts: [new(3, 1, new("host1", 1), null), new(3, 2, tried, failure)]));
        var status = Healthy with { Members = [Follower with { Id = 3, Host = HostReporter.Parse(report) }] };
        var member = Follower with { NotReachedBy = [3] };
        return MemberRules.Check(member with { LastAttempt = MemberRules.LastAttempt(member, status) }, status)!;
    }

    private static IEnumerable<string> Describe(Problem problem)
    {
        yield return $"{problem.Code} ({problem.Severity})";
        yield return $"  detail    {problem.Detail}";
        if (problem.NextStep is not "")
            yield return $"  next step {problem.NextStep}";
        if (problem.ExpectedWhileChanging.Count > 0)
            yield return $"  changing  {string.Join(", ", problem.ExpectedWhileChanging)}";
    }

    private static List<Problem> Check(ServerStatus status) => EnsembleRules.Check(status, joinObstacle: null, awaited: []);

    private static List<Problem> Check(MemberStatus second) => Check(WithSecond(second));

    private static List<Problem> Check(FileFault fault) => [HostRules.Describe(new FileWarning(fault, Message))];

    private static ServerOptions WithLines()
    {
        var options = new ServerOptions();
        return options with { Settings = options.Settings with { Ensemble = Lines } };
    }
}
