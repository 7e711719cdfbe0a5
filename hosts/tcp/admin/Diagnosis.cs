using Quorate.Kernel.Consensus;

namespace Quorate.Hosts.Tcp;

/// <summary>Finds what is wrong with a member and its ensemble, and what to do.</summary>
internal static class Diagnosis
{
    /// <summary>Where an operator finds the way out if too many disks are lost.</summary>
    public const string LostMajority = "hosts/docs/operating/recovery.md, Lost majority";

    public const string HowToBegin = "A new ensemble begins when all its members run and are connected.";
    public const string RunsAlone =
        "This is a single server without a port for members. See hosts/docs/operating/ensembles.md, From one server to three.";
    public const string CannotWrite = "cannot write to its disk: a test write has failed, or hangs. Check the device and the system log.";

    public const long FreeBytesMin = 256 << 20;

    private const long LagMax = 10_000;
    private const string NoLeader = "No leader with a majority has answered. An election may be under way: run quorate status again.";
    private const string EmptyIt = "move everything but myid out of its data folder, start it with the server lines of all members";
    private const string EmptyThem =
        "Then move everything but myid out of their data folders, and start them with the server lines of all members.";

    /// <summary>Returns a sentence or two for each problem. There is none only if every member has answered that it works.</summary>
    /// <param name="status">The state of the server.</param>
    /// <param name="joinObstacle">What keeps a server without an ensemble from those it is connected with.</param>
    /// <param name="awaited">The servers in the configuration of such a server with which it is not connected.</param>
    public static IEnumerable<string> Problems(ServerStatus status, string? joinObstacle, IReadOnlyList<MemberStatus> awaited)
    {
        // The cause comes first: a wrong secret or certificate also looks like a lost majority.
        var others = status.Members.Concat(awaited).ToLookup(static it => it.Obstacle is not null, it => ProblemOf(it, status));
        List<string?> problems = [.. others[true], joinObstacle ?? OwnProblem(status), .. others[false]];
        if (status.FailuresSurvived is null && problems.TrueForAll(static problem => problem is null))
            problems.Add(NoLeader);
        foreach (var member in status.Members.Where(member => member.Id != status.Id && member.Host is not null))
        {
            problems.Add(DiskProblem(member.Host!.FreeBytes, member, $"the data or the journal of member {member.Id}"));
            // A problem that names another member is the same, whoever has found it.
            foreach (var problem in member.Host.Problems?.OfType<string>() ?? [])
                problems.Add(problem.StartsWith("Member ", StringComparison.Ordinal) ? problem : $"Member {member.Id}: {problem}");
        }
        problems.Add(DiskProblem(status.FreeBytes, status.Self, status.DataDir + (status.DataLogDir is { } log ? $" or {log}" : "")));
        return problems.OfType<string>();
    }

    /// <summary>Says what is wrong with a member, and what to do; null if nothing is.</summary>
    public static string? ProblemOf(MemberStatus member, ServerStatus status) =>
        member.Obstacle ?? (Absence(member, status) ?? Weakness(member, status.Id)) switch
        {
            null => null,
            var text => $"Member {member.Id} {text}",
        };

    /// <summary>Returns the attempt that says most about why others have not reached a member; null if there is none.</summary>
    public static ContactAttempt? LastAttempt(MemberStatus member, ServerStatus status) => status.Members
        .Where(other => member.NotReachedBy?.Contains(other.Id) == true)
        .Select(other => other.Host?.Attempts?.Where(it => it?.To == member.Id).MaxBy(it => IsAt(member, it.Address)))
        .OfType<ContactAttempt>().MaxBy(it => (!IsAt(member, it.Address), it.Failure is not null));

    /// <summary>Describes a server that runs at the address of a member, and with which the handshake fails.</summary>
    public static string Refused(MemberStatus member, LinkFailure failure) =>
        $"Member {member.Id} {(member.IsConnected ? "could not be connected again" : "is not connected")}, although a server runs at "
        + $"{failure.Address}: {failure.Why}. {failure.Remedy}";

    /// <summary>Describes a member for which no attempt to connect has failed yet.</summary>
    public static string Connecting(MemberStatus member, bool runs) => runs
        ? $"Member {member.Id} runs, but has not connected yet. If that lasts, run quorate status on its machine."
        : $"Member {member.Id} is not connected yet: the lookup of {member.PeerAddress} or the attempt to connect has not ended. "
            + "Run quorate status again.";

    /// <summary>Describes a server that has connected under the id of a member, with another data folder and from elsewhere.</summary>
    public static string Misplaced(MemberStatus member, string from) =>
        $"The server that has connected from {from} claims to be member {member.Id}, but has another data folder. It does not answer at "
        + $"{member.PeerAddress}, or that name leads to a second server with this id. If its myid is wrong, correct it and restart that "
        + "server. If the member runs on another machine, stop that server. If it is of another ensemble, remove "
        + "this server from its lines. Start the member if it is down. If the member has moved there: "
        + CommandToAdd(member.Id, member.IsObserver);

    /// <summary>Returns the command that adds a member or changes its address. Without its role, an observer becomes a voter.</summary>
    public static string CommandToAdd(int id, bool isObserver) =>
        $"quorate members add \"server.{id}=HOST:PEERPORT:ELECTIONPORT{(isObserver ? ":observer" : "")};CLIENTPORT\"";

    /// <summary>Returns a few sentences for each mistake that keeps a server apart from the members in its server lines.</summary>
    /// <param name="status">The state of the server.</param>
    /// <param name="options">Its configuration.</param>
    /// <param name="list">Its member list; null if it has none yet.</param>
    /// <param name="listening">The endpoint on which it listens for members; null if there is none, or they share its machine.</param>
    /// <param name="foreign">See <see cref="EnsembleReport.OfOtherEnsemble"/>.</param>
    public static IEnumerable<string> SetupProblems(
        ServerStatus status, ServerOptions options, MemberList? list, IPEndPoint? listening, IReadOnlyList<ServerId> foreign)
    {
        if (foreign.Count > 0)
            yield return $"The server lines mix two ensembles: this one of {string.Join(", ", status.Members.Select(static it => it.Id))}, "
                + $"and another with server {string.Join(", ", foreign)}. Look at the data of both: quorate ls / --dir PATH. If a "
                + "server has no leader, stop it and use: quorate inspect PATH --tree. Stop all servers of the ensemble that you do not "
                + $"need. {EmptyThem} Then run quorate status there.";
        else if (list is { IsReconfigured: false, Members.Count: 1 } && options.Settings.Ensemble.Count > 1 && status.Self is not null)
            yield return "This server serves alone in spite of its server lines, because it has the data of a single server. To grow an "
                + "ensemble from its data, start the others as new servers, and add them: quorate members add. "
                + $"Only if its data are not needed, stop it, {EmptyIt}, and run quorate status.";
        if ((status.Members.Count == 0 || status.Missing is not null || status.Self is { NotReachedBy: [_, ..] })
            && listening is not null && IPAddress.IsLoopback(listening.Address)
            && (list is { IsReconfigured: true } && status.Self is { } self ? HostName.Of(self.PeerAddress) : options.Peers?.Listen.Host)
                is { } host and not "localhost" && !IPAddress.TryParse(host, out _))
            yield return $"If members run on other machines, they cannot connect, because {host} is {listening.Address} on this one. "
                + "Then correct /etc/hosts or set quorumListenOnAllIPs=true, and restart the server.";
        foreach (var (member, hasPlain) in status.Members.Select(static it => (it, it.Host?.Clients is not null)))
            if (!PeerAddress.TryParse(member.Host?.Clients ?? member.Host?.SecureClients ?? "", out var open)
                || !PeerAddress.TryParse(member.ClientAddress, out var listed))
                continue;
            else if (!hasPlain && open.Port != listed.Port)
                yield return $"The members differ in server.{member.Id} (clientPort, secureClientPort): it has only port {open.Port}, with "
                    + $"TLS, but the member list has {listed.Port}. Name the open port: {CommandToAdd(member.Id, member.IsObserver)}";
            else if (hasPlain && list is { IsReconfigured: false } && (Differ(open.Host, listed.Host) || (open.Port != listed.Port
                && options.Settings.Ensemble.Any(it => it.Id.Value == member.Id && it.ClientAddress is not ""))))
                yield return $"The members differ in server.{member.Id}: it listens for clients on {open}, but the member list has "
                    + $"{listed}. Give all members the same server lines, and restart them one at a time.";

        static bool Differ(params string[] hosts) => hosts.Distinct().Count(it => IPAddress.IsValid(it) && !ServerLine.IsAny(it)) > 1;
    }

    /// <summary>
    /// Whether the ensemble would have no working majority without some voters, for a reason that the leader does not see: a voter whose
    /// disk takes no new file, or voters that could elect no successor because they are not connected to each other.
    /// </summary>
    /// <param name="status">The state of the ensemble.</param>
    /// <param name="leaving">The members that are removed, or become observers.</param>
    /// <param name="joining">The servers that become or stay voters. The leader checks new ones.</param>
    public static bool WouldStop(ServerStatus status, int[] leaving, int[] joining)
    {
        var rest = status.Members.Where(it => !it.IsObserver && !leaving.Contains(it.Id)).ToArray();
        var (added, elects) = (joining.Except(rest.Select(static it => it.Id)).Count(), leaving.Contains(status.Leader ?? 0));
        var working = Array.FindAll(rest, static it => it.Host?.IsStuck() == false);
        var most = working.Select(one => working.Count(it => !elects || one.NotConnectedTo?.Contains(it.Id) != true)).Append(0).Max();
        return rest.Length > 0 && status.Members.Any(it => !it.IsObserver && leaving.Contains(it.Id))
            && (elects || rest.Any(static it => it.Host?.IsStuck() == true)) && 2 * (most + added) <= rest.Length + added;
    }

    /// <summary>Returns the lines of the members whose addresses worked before a change that gives them others.</summary>
    public static ServerSpec[] LinesToRestore(ServerStatus before, IEnumerable<ServerSpec> joining) =>
        [.. from next in joining
            join it in before.Members on next.Member.Id.Value equals it.Id
            where it is { HasOtherDisk: false, HasOtherEnsemble: false, NotReachedBy: [], Host: not null }
            where it.Host!.Clients is null || MemberListPorts.IsBoundAt(it.Host.Clients, it.ClientAddress)
            // Until the first reconfig, a line need not have a client port.
            let clients = it.ClientAddress is not "" ? it.ClientAddress
                : it.Host!.Clients?.Replace("*", "0.0.0.0", StringComparison.Ordinal) ?? next.Member.ClientAddress
            let former = next.Member with { PeerAddress = it.PeerAddress, ClientAddress = clients }
            where former != next.Member && clients is not ""
            select new ServerSpec(former, it.IsObserver)];

    /// <summary>Describes the callers of a member whose list may be outdated: it has only founders, or lacks a majority.</summary>
    /// <remarks>With TLS they get no link, so the kernel cannot learn whether they have the data of a former ensemble.</remarks>
    public static IEnumerable<string> UnlistedProblems(IEnumerable<UnlistedCall> calls, MemberList? list, bool hasMajority) =>
        from call in calls
        where list is not null && !(list.IsReconfigured && hasMajority) && list.Members.All(it => it.Id != call.Id)
        select $"Server {call.Id} calls from {call.From} with a trusted certificate, but is not in the member list here. Run quorate "
            + "status on its machine. " + (hasMajority
                ? "If it belongs to no ensemble yet, add it with quorate members add, or stop it. If it has data that you need, and the "
                    + "members here have lost theirs, stop them, and do what its status says. Otherwise correct its lines, or stop it."
                : "If that lists both servers, this one has missed changes of the members: give it those server lines, and restart it.");

    /// <summary>Describes the servers that call other members, except the <paramref name="known"/> ones, which call this one.</summary>
    public static IEnumerable<string> StrangerProblems(ServerStatus status, MemberList? list, IEnumerable<ServerId> known) =>
        from member in status.Members
        from id in (member.Host?.Foreign ?? []).Concat(list is { IsReconfigured: false } ? member.Host?.Unlisted ?? [] : [])
        where status.Members.All(it => it.Id != id) && known.All(it => it.Value != id)
        select $"Member {member.Id} is called by server {id}, which is no member, and may have the data of another ensemble. "
            + $"Run quorate status on the machine of member {member.Id}.";

    /// <summary>Describes the data folder of a member whose configuration names no other member.</summary>
    public static string LacksLines(string folder) =>
        $"{folder} belongs to an ensemble with other members, which the configuration does not name. Add the server lines of all members.";

    /// <summary>
    /// Describes a server that would listen on all addresses of another member's machine; otherwise null. With a copy of a member's data
    /// folder, it would take that member's place, and make the original an older copy. It can wait for a name server.
    /// </summary>
    public static (string Text, bool MayPass)? FindWrongId(ServerOptions options)
    {
        var (id, listen) = (options.Settings.Id, options.Peers?.Listen);
        // All at the same time: behind a dead name server, each lookup takes seconds.
        var lines = (from line in listen is { Host: null } ? options.Settings.Ensemble : []
                     let name = PeerAddress.TryParse(line.PeerAddress, out var at) && at.Port == listen!.Port ? at.Host : null
                     where name is not null
                     select (line.Id, Host: name, IsHere: HostConnector.OnOwnThread(() => ListenAddress.IsLocal(name)))).ToList();
        return lines.Count > 1 && lines.Find(it => it.Id == id) is { Host: { } own, IsHere.Result: false }
            && lines.Find(static it => it.IsHere.Result) is (var other, { } host, _)
            && !IPAddress.TryParse(own, out _) is var isName
            ? ($"This server has the id {id}, but this machine is {host} of server.{other}, and not {own} of server.{id}. "
                + (isName ? "If DNS is not up to date, wait or correct it: the server tries again. " : "") + PeerFaults.SwappedIds
                + $" If it is to be member {other}, write {other} into the file myid in {options.DataDir}, and restart it. "
                + "Otherwise correct those lines.", isName)
            : null;
    }

    /// <summary>Describes the limits that are reached. Those of another voter count, because they apply as soon as it leads.</summary>
    public static IEnumerable<string> LimitProblems(EnsembleReport report, IEnumerable<MemberStatus> members, StateSize next) =>
        report.Used.Reached(report.Limits).Select(static it => (it, Whose: "", When: "")).Concat(
            from other in members.Where(static it => !it.IsObserver)
                .Select(static it => (Limits: it.Host?.Limits ?? default, Whose: $" at member {it.Id}", When: " when it leads"))
                .Append((Limits: next, Whose: " in the changed configuration", When: " after a restart"))
            from it in report.Used.Reached(other.Limits).Except(report.Used.Reached(report.Limits))
            select (it, other.Whose, other.When))
        .Select(static found => $"{found.it.Key} is {found.it.Limit}{found.Whose}, and {found.it.Used} are in use. Requests that need more "
            + $"fail{found.When}. Remove what is not needed, or raise the limit, whose default grows with the memory. Between the restarts "
            + $"for that: quorate status --changing {found.it.Key}");

    /// <summary>Returns a few sentences if a repair has left folders with files that are set aside.</summary>
    public static IEnumerable<string> SetAsideProblems(IReadOnlyList<string> folders)
    {
        if (folders.Count > 0)
            yield return $"A repair has set damaged files aside in {string.Join(" and ", folders)}. They prevent the next repair. "
                + $"When the ensemble serves your data, delete {(folders.Count == 1 ? "that folder" : "both folders")}. "
                + "If no member has the data: hosts/docs/operating/recovery.md, Files set aside.";
    }

    public static string Bytes(long bytes) =>
        bytes < 1 << 20 ? string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0:0} KiB")
        : bytes < 1 << 30 ? string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):0} MiB")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 30):0.0} GiB");

    private static string? DiskProblem(long? free, MemberStatus? member, string what) =>
        free < Math.Max(FreeBytesMin, member?.DiskBytes ?? 0)
            ? $"Only {Bytes(free.Value)} are free for {what}. A server that cannot write stops. Make room." : null;

    private static string? OwnProblem(ServerStatus status) =>
        status.Members.Count == 0
            ? $"This server belongs to no ensemble yet. {HowToBegin}"
        : status.Self is not { } self
            ? "This server is not a member of the ensemble, and serves no clients. "
                + (status.Leader is not null ? "Stop it, or" : "If the members were emptied on purpose, it has their former data, and "
                    + $"prevents a new ensemble: stop all servers that report this. {EmptyThem} Otherwise stop it, or")
                + $" add it on the machine of a member: {CommandToAdd(status.Id, status.IsConfiguredAsObserver)}"
        : status.Leader is null && status.Members.Any(static member => member is { HasOtherEnsemble: true, Obstacle: null })
            ? "This server has no leader, and other members have the data of another ensemble. Run quorate status on their machines. If "
                + $"they have a leader and the right data, stop this server, {EmptyIt}, and run quorate status here again. "
                + $"If they have lost their data, keep this folder, and stop them: {LostMajority}."
        : status.Missing is { } missing
            ? $"{missing} It takes no writes until it reaches enough of them. " + (status.Members.Any(static it => it.HasOtherDisk)
                ? "If their former data folders are not mounted, mount them and restart those members. " : "")
                + "If members were changed while this one was down, give it the present server lines and restart it. "
                + $"If their data folders are lost for good: {LostMajority}."
        : status.Leader is null && status.Members.FirstOrDefault(static member => member.Mode is "leader") is { } leader
            ? $"This member does not follow the leader. Run quorate status on the machine of member {leader.Id}."
        : self.Mode is "" && !self.HasOtherDisk
            ? "This member serves no clients: it has no leader, or has to catch up. If that lasts, check its log and network."
        : self.Mode is "read-only" ? "This member has no leader, and serves only reads."
        : status.FailuresSurvived is null && !self.HasOtherDisk ? NoLeader
        : null;

    /// <summary>Says why a member does not take part at all. Only a leader can accept another data folder.</summary>
    private static string? Absence(MemberStatus member, ServerStatus status)
    {
        // A leader steps down only a moment after it has lost its majority.
        var replace = status is { Leader: null } or { Missing: not null } or { FailuresSurvived: null, Self.HasOtherDisk: false } ? null
            : $"{(member.Id == status.Id ? " on the machine of another member" : "")}: quorate members replace {member.Id}";
        return member switch
        {
            { HasOtherEnsemble: true } => "belongs to another ensemble, and counts for nothing." + (replace is null ? ""
                : $" If its address is right and its data are not needed, stop it, {EmptyIt}, and run{replace}"),
            { HasOtherDisk: true } => "runs with another data folder than before, and counts for nothing." + (replace is null ? ""
                : $" If the former one is not mounted, mount it and restart the member. If it is lost, accept the new one{replace}"),
            { IsConnected: false, Unreached: { } lookup } when lookup.Contains(HostConnector.NoNameServer, StringComparison.Ordinal) =>
                $"is not connected ({lookup}). Check the name servers of this machine, or put the name into /etc/hosts.",
            { IsConnected: false, IsBehind: false } when status.Leader != status.Id
                && status.Members.Any(it => it.Id == status.Leader && it is { IsConnected: true, Mode: "leader" }) =>
                $"follows the leader, but is not connected to this member{(member.Unreached is { } why ? $" ({why})" : "")}. "
                + "If that lasts, check its address and the firewall.",
            { IsConnected: false } => $"is not connected{(member.Unreached is { } why ? $" ({why})" : "")}. "
                + (member.Unreached?.Contains(new SocketException((int)SocketError.HostNotFound).Message, StringComparison.Ordinal) == true
                    ? "Correct DNS or /etc/hosts on this machine. If the name exists only while the member runs, as for a container: " : "")
                + "Start it. If it runs, check its address and the firewall, its myid, its server lines and its log."
                + (replace is null ? "" : " If it is gone for good, remove it from the members."
                    + $" If its disk is lost, start it with an empty data folder and all server lines, and run{replace}"),
            { SendsOlderFormat: true } => "has not followed the committed upgrade, or has not joined, and cannot take part. "
                + "If its release is older, restart it with the new one. Otherwise run quorate status on its machine.",
            { Mode: null } => "is connected, but does not answer: it stands still or is overloaded, or the network loses packets. "
                + "If that lasts, run quorate status on its machine. If it answers there, check the network and its MTU; else restart it.",
            { Host: null } when status.Upgrade is { IsMixed: false } =>
                "has not reported on its disks and certificates. If that lasts, run quorate status on its machine.",
            _ => null,
        };
    }

    private static string? Weakness(MemberStatus member, int self) => member switch
    {
        { Host.CannotWrite: true } => CannotWrite,
        { Mode: "" or "read-only" } when member.Id == self => null,   // OwnProblem has said it
        { Mode: "" or "read-only" } => "has no leader, or has to catch up. If that lasts, run quorate status on its machine.",
        { NotConnectedTo: [_, ..] others } =>
            $"is not connected to member {string.Join(", ", others)}. If that lasts, run quorate status on its machine.",
        { Lag: > LagMax } => $"lacks {member.Lag} entries. It catches up, or its disk or network is too slow.",
        { IsBehind: true } => "does not keep up with the leader: it catches up or is being repaired, or its disk hangs. "
            + "If that lasts, read its log, and run quorate status on the machine of the leader.",
        { SharesBirthWith: { } other } => $"began on a copy of the same data folder as member {other}, so a mix-up of their disks would go "
            + $"unnoticed. When this is the only problem, and the ensemble survives a failure: stop member {member.Id}, {EmptyIt}, and run "
            + $"on the machine of another member: quorate members replace {member.Id}",
        { NotReachedBy: [_, ..] others } =>   // last, because --changing can exempt it
            $"has not been reached at its address {member.PeerAddress} by member {string.Join(", ", others)}, so a restart may cut it "
            + $"off. {WhyNotReached(member, self)}",
        _ => null,
    };

    private static string WhyNotReached(MemberStatus member, int self) => member.LastAttempt switch
    {
        var (from, _, tried, _) when !IsAt(member, tried) =>
            $"Its server line differs between the members: member {from} has {tried}. Write the right address into server.{member.Id} "
            + "on all members, in the same spelling, and restart those with a changed line, one at a time.",
        (var from, _, _, { } failure) => $"The last attempt of member {from} failed: {failure.Why}. " + (failure.Remedy
            ?? (failure.Error is SocketError.HostNotFound or SocketError.TryAgain
                ? $"Correct DNS or /etc/hosts on the machine of member {from}."
                : $"Check the firewall between the two, and where {failure.Address.Host} leads on both machines. "
                    + (member.Id == self ? "" : $"Run quorate status on the machine of member {member.Id}. ")
                    + $"If its own line server.{member.Id} is wrong, correct it and restart it. "
                    + "If a copy of the member has connected, stop it, and treat the disk of the member as lost. A move is no copy.")
                + $" If the address is wrong, as after a move: {CommandToAdd(member.Id, member.IsObserver)}"),
        _ => $"If that lasts, run quorate status on the machine of member {member.NotReachedBy![0]}.",
    };

    private static bool IsAt(MemberStatus member, PeerAddress address) =>
        PeerAddress.TryParse(member.PeerAddress, out var listed) && listed.Canonical() == address.Canonical();
}
