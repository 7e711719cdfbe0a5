using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.StateMachine;

namespace Quorate.Hosts.Embedded;

/// <summary>The rules for an ensemble as a whole, and for the place of this server in it.</summary>
internal static class EnsembleRules
{
    /// <summary>Checks the state of all members. There is no problem only if every member has answered that it works.</summary>
    /// <param name="status">The state of the server.</param>
    /// <param name="joinObstacle">What keeps a server without an ensemble from those it is connected with.</param>
    /// <param name="awaited">The servers in the configuration of such a server with which it is not connected.</param>
    public static List<Problem> Check(ServerStatus status, string? joinObstacle, IReadOnlyList<MemberStatus> awaited)
    {
        var members = status.Members.Concat(awaited).ToList();

        // The cause comes first: a wrong secret or certificate also looks like a lost majority.
        List<Problem?> problems = [.. members.Select(static member => member.Obstacle)];
        problems.Add(joinObstacle is null ? OwnProblem(status) : ProblemKinds.CannotJoin.At(status.Id, joinObstacle));
        problems.AddRange(members.Where(static member => member.Obstacle is null).Select(member => MemberRules.Check(member, status)));
        if (status.FailuresSurvived is null && problems.TrueForAll(static problem => problem is null))
            problems.Add(NoLeader());

        foreach (var member in status.Members)
        {
            if (member.Id == status.Id || member.Host is not { } host)
                continue;
            var place = $"the data or the journal of member {member.Id}";
            problems.Add(DiskRules.CheckSpace(member.Id, host.FreeBytes, member.DiskBytes, place));
            problems.AddRange(MemberRules.ReportedBy(member.Id, host));
        }
        var folders = status.DataLogDir is null ? status.DataDir : $"{status.DataDir} or {status.DataLogDir}";
        problems.Add(DiskRules.CheckSpace(status.Id, status.FreeBytes, status.Self?.DiskBytes, folders));
        return [.. problems.OfType<Problem>()];
    }

    /// <summary>Finds the mistakes that keep a server apart from the members in its server lines.</summary>
    /// <param name="status">The state of the server.</param>
    /// <param name="options">Its configuration.</param>
    /// <param name="list">Its member list; null if it has none yet.</param>
    /// <param name="listening">The endpoint on which it listens for members; null if there is none, or they share its machine.</param>
    /// <param name="foreign">See <see cref="EnsembleReport.OfOtherEnsemble"/>.</param>
    public static IEnumerable<Problem> CheckSetup(
        ServerStatus status, ServerOptions options, MemberList? list, IPEndPoint? listening, IReadOnlyList<ServerId> foreign)
    {
        Problem?[] problems =
        [
            TwoEnsembles(status, foreign) ?? ServesAlone(status, options, list),
            ListensOnLoopback(status, options, list, listening),
            .. status.Members.Select(member => SettingRules.CheckClientAddress(member, options, list)),
        ];
        return problems.OfType<Problem>();
    }

    /// <summary>Checks the callers of a member whose list may be outdated: it has only founders, or lacks a majority.</summary>
    /// <remarks>With TLS they get no link, so the kernel cannot learn whether they have the data of a former ensemble.</remarks>
    public static IEnumerable<Problem> CheckUnlisted(IEnumerable<UnlistedCall> calls, MemberList? list, bool hasMajority)
    {
        if (list is null || (list.IsReconfigured && hasMajority))
            return [];
        return
            from call in calls
            where list.Members.All(member => member.Id != call.Id)
            select ProblemKinds.StrangerCalls.With(
                $"Server {call.Id} calls from {call.From} with a trusted certificate, but is not in the member list here.",
                "Run quorate status on its machine.");
    }

    /// <summary>Finds the servers that call other members, except the <paramref name="known"/> ones, which call this one.</summary>
    public static IEnumerable<Problem> CheckStrangers(ServerStatus status, MemberList? list, IEnumerable<ServerId> known)
    {
        var expected = status.Members.Select(static member => member.Id).Concat(known.Select(static id => (int)id.Value)).ToHashSet();
        foreach (var member in status.Members)
        {
            List<int> callers = [.. member.Host?.Foreign ?? []];
            if (list is { IsReconfigured: false })
                callers.AddRange(member.Host?.Unlisted ?? []);
            foreach (var caller in callers.Where(id => !expected.Contains(id)))
                yield return ProblemKinds.StrangerCalls.At(
                    member.Id,
                    $"Member {member.Id} is called by server {caller}, which is no member, and may have the data of another ensemble.",
                    $"Run quorate status on the machine of member {member.Id}.");
        }
    }

    /// <summary>Finds the limits that are reached. Those of another voter count, because they apply as soon as it leads.</summary>
    /// <param name="used">The size of the state.</param>
    /// <param name="limits">The limits that the leader has set.</param>
    /// <param name="members">The members, with their own limits.</param>
    /// <param name="next">The limits in the changed configuration of this server; the default if they have not changed.</param>
    public static IEnumerable<Problem> CheckLimits(StateSize used, StateSize limits, IEnumerable<MemberStatus> members, StateSize next)
    {
        var reached = used.Reached(limits);
        foreach (var limit in reached)
            yield return LimitReached(limit, whose: "", when: "");
        foreach (var voter in members.Where(static member => !member.IsObserver))
            foreach (var limit in used.Reached(voter.Host?.Limits ?? default).Except(reached))
                yield return LimitReached(limit, $" at member {voter.Id}", " when it leads") with { Member = voter.Id };
        foreach (var limit in used.Reached(next).Except(reached))
            yield return LimitReached(limit, " in the changed configuration", " after a restart");
    }

    /// <summary>Compares the members with those that this server wants; null if they agree, or if it has no usable file.</summary>
    public static Problem? CheckWantedMembers(ServerStatus status, Membership? inFile)
    {
        if (inFile is null || status.Members.Count == 0)
            return null;
        var byRole = status.Members.ToLookup(
            static it => it.IsObserver, static it => new Member(new((byte)it.Id), it.PeerAddress, it.ClientAddress));
        var present = new Membership([.. byRole[false]], [.. byRole[true]]);
        var difference = new MembershipDifference(present, inFile);
        if (difference.Moved is [var moved, ..])
            return ProblemKinds.MembersPending.With(
                $"{status.MembersFile} is not followed: it has {AddressesOf(inFile.Find(moved.Id)!)} for member {moved.Id}, "
                + $"but the member list has {AddressesOf(moved)}, and the autopilot changes no addresses.",
                "Take the change back, or move the member and give its new line to: quorate members add");
        if (difference.Count == 0)
            return null;
        return ProblemKinds.MembersPending.With(
            $"The members are {RolesOf(present)}, but {status.MembersFile} has {RolesOf(inFile)}.",
            "If that lasts, give all servers the same file, and start those that it names.");

        static string AddressesOf(Member member) => $"{member.PeerAddress};{member.ClientAddress}".TrimEnd(';');

        static string RolesOf(Membership all) =>
            string.Join(", ", all.Members.Select(member => all.IsObserver(member.Id) ? $"{member.Id} (observer)" : $"{member.Id}"));
    }

    public static Problem MembersFileUnusable(string reason) => ProblemKinds.MembersFileUnusable.With(
        $"The file of wanted members cannot be used, and changes nothing. {reason}", "Correct it before this server restarts.");

    public static Problem WritesStopped() => ProblemKinds.WritesStopped.With(
        "The ensemble serves no clients, because quorate export --stop-writes has stopped it.",
        "Stop all members, and start ZooKeeper on the export.");

    private static Problem LimitReached(LimitUse reached, string whose, string when) =>
        ProblemKinds.LimitReached.With(
            $"{reached.Key} is {reached.Limit}{whose}, and {reached.Used} are in use. Requests that need more fail{when}.",
            "Remove what is not needed, or raise the limit, whose default grows with the memory. "
            + $"Between the restarts for that: quorate status --changing {reached.Key}").WhileChanging(reached.Key);

    private static Problem? TwoEnsembles(ServerStatus status, IReadOnlyList<ServerId> foreign)
    {
        if (foreign.Count == 0)
            return null;
        var members = string.Join(", ", status.Members.Select(static member => member.Id));
        return ProblemKinds.EnsemblesMixed.With(
            $"The server lines mix two ensembles: this one of {members}, and another with server {string.Join(", ", foreign)}.",
            "Look at the data of both before you change a folder: quorate ls / --dir PATH");
    }

    private static Problem? ServesAlone(ServerStatus status, ServerOptions options, MemberList? list)
    {
        var hasDataOfSingleServer = list is { IsReconfigured: false, Members.Count: 1 } && status.Self is not null;
        if (!hasDataOfSingleServer || options.Settings.Ensemble.Count <= 1 || options.Settings.MembersFile is not null)
            return null;
        return ProblemKinds.ServesAlone.At(
            status.Id,
            "This server serves alone in spite of its server lines, because it has the data of a single server.",
            "To grow an ensemble from its data, start the others as new servers, and add them: quorate members add");
    }

    private static Problem? ListensOnLoopback(ServerStatus status, ServerOptions options, MemberList? list, IPEndPoint? listening)
    {
        var isApart = status.Members.Count == 0 || status.Missing is not null || status.Self is { NotReachedBy: [_, ..] };
        if (!isApart || listening is null || !IPAddress.IsLoopback(listening.Address))
            return null;
        var host = list is { SetsAddresses: true } && status.Self is { } self ? HostName.Of(self.PeerAddress) : options.Peers?.Listen.Host;
        if (host is null or "localhost" || IPAddress.IsValid(host))
            return null;
        return ProblemKinds.LoopbackName.At(
            status.Id,
            $"If members run on other machines, they cannot connect, because {host} is {listening.Address} on this one.",
            "Then correct /etc/hosts or set quorumListenOnAllIPs=true, and restart the server.");
    }

    private static Problem? OwnProblem(ServerStatus status)
    {
        if (status.Members.Count == 0)
            return ProblemKinds.NoEnsemble.At(status.Id, "This server belongs to no ensemble yet.", Wording.HowToBegin);
        if (status.Self is not { } self)
            return NotAMember(status);
        if (status.Leader is null && status.Members.Any(static member => member is { HasOtherEnsemble: true, Obstacle: null }))
            return AmongOtherEnsemble(status);
        if (status.Missing is not null)
            return NoMajority(status);
        if (status.Leader is null && status.Members.FirstOrDefault(static member => member.Mode is "leader") is { } leader)
            return ProblemKinds.NotServing.At(
                status.Id, "This member does not follow the leader.", $"Run quorate status on the machine of member {leader.Id}.");
        if (self is { Mode: "", HasOtherDisk: false })
            return ProblemKinds.NotServing.At(
                status.Id,
                "This member serves no clients: it has no leader, or has to catch up.",
                "If that lasts, check its log and network.");
        if (self.Mode is "read-only")
            return ProblemKinds.NotServing.At(status.Id, "This member has no leader, and serves only reads.");
        return status.FailuresSurvived is null && !self.HasOtherDisk ? NoLeader() : null;
    }

    private static Problem NotAMember(ServerStatus status)
    {
        var nextStep = status.MembersFile is { } file
            ? $"Stop it, or put its line into {file} on all members."
            : $"Stop it, or add it on the machine of a member: {Wording.CommandToAdd(status.Id, status.IsConfiguredAsObserver)}";
        return ProblemKinds.NotAMember.At(status.Id, "This server is not a member of the ensemble, and serves no clients.", nextStep);
    }

    private static Problem AmongOtherEnsemble(ServerStatus status) => ProblemKinds.EnsemblesMixed.At(
        status.Id,
        "This server has no leader, and other members have the data of another ensemble.",
        "Keep this folder, and run quorate status on their machines.");

    private static Problem NoMajority(ServerStatus status) => ProblemKinds.NoMajority.With(
        $"{status.Missing} It takes no writes until it reaches enough of them.", "Bring enough members back with their data folders.");

    private static Problem NoLeader() => ProblemKinds.NoLeader.With(
        "No leader with a majority has answered.", "An election may be under way: run quorate status again.");
}
