using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.StateMachine;

namespace Quorate.Hosts.Embedded;

/// <summary>The status rules that detect problems with the cluster as a whole, and with this server's membership in it.</summary>
internal static class EnsembleRules
{
    /// <summary>Returns the problems of all members. The result is empty only if every member has responded and is healthy.</summary>
    /// <param name="status">The state of the server.</param>
    /// <param name="joinObstacle">
    /// If this server has not joined a cluster yet, why it cannot join the servers that it is connected to.
    /// </param>
    /// <param name="awaited">If this server has not joined a cluster yet, the configured servers that it is not connected to.</param>
    public static List<Problem> Check(ServerStatus status, string? joinObstacle, IReadOnlyList<MemberStatus> awaited)
    {
        var members = status.Members.Concat(awaited).ToList();

        // List connection failures first, because they may be the root cause: a wrong secret or certificate also shows up as a lost
        // majority.
        List<Problem?> problems = [.. members.Select(static member => member.Obstacle)];
        problems.Add(joinObstacle is null ? OwnProblem(status) : ProblemKinds.CannotJoin.At(status.Id, joinObstacle));
        problems.AddRange(members.Where(static member => member.Obstacle is null).Select(member => MemberRules.Check(member, status)));
        var lacksLeader = status is { FailuresSurvived: null, Restraint: not Restraint.FormerStandalone };
        if (lacksLeader && problems.TrueForAll(static problem => problem is null))
            problems.Add(NoLeader());
        problems.AddRange(LinkRules.Check(status.Members));

        foreach (var member in status.Members)
        {
            if (member.Id == status.Id || member.Host is not { } host)
                continue;
            var place = $"the data or journal on member {member.Id}";
            problems.Add(DiskRules.CheckSpace(member.Id, host.FreeBytes, member.DiskBytes, place));
            problems.AddRange(MemberRules.ReportedBy(member.Id, host));
        }
        var folders = status.DataLogDir is null ? status.DataDir : $"{status.DataDir} or {status.DataLogDir}";
        problems.Add(DiskRules.CheckSpace(status.Id, status.FreeBytes, status.Self?.DiskBytes, folders));
        return [.. problems.OfType<Problem>()];
    }

    /// <summary>Finds configuration mistakes that isolate this server from the members listed in its server lines.</summary>
    /// <param name="status">The state of the server.</param>
    /// <param name="options">Its configuration.</param>
    /// <param name="list">Its member list; null if it has none yet.</param>
    /// <param name="listening">This server's peer endpoint; null if it has none, or if all members run on this machine.</param>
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

    /// <summary>
    /// Reports connection attempts by servers that are not in the member list. They are reported only if the list may be outdated, because
    /// it was never reconfigured or this server cannot reach a majority.
    /// </summary>
    /// <remarks>
    /// With TLS, such connections are rejected before they reach the kernel, so it cannot detect that those servers hold a previous
    /// cluster's data.
    /// </remarks>
    public static IEnumerable<Problem> CheckUnlisted(IEnumerable<UnlistedCall> calls, MemberList? list, bool hasMajority)
    {
        if (list is null || (list.IsReconfigured && hasMajority))
            return [];
        return
            from call in calls
            where list.Members.All(member => member.Id != call.Id)
            select ProblemKinds.UnknownServer.With(
                $"Server {call.Id} is connecting from {call.From} with a trusted certificate, but is not in this server's member list.",
                "Run quorate status on its machine.");
    }

    /// <summary>
    /// Reports the non-members that other members have received connections from. Skips the <paramref name="known"/> ones, which also
    /// connect to this server and are checked separately.
    /// </summary>
    public static IEnumerable<Problem> CheckStrangers(ServerStatus status, MemberList? list, IEnumerable<ServerId> known)
    {
        var expected = status.Members.Select(static member => member.Id).Concat(known.Select(static id => (int)id.Value)).ToHashSet();
        foreach (var member in status.Members)
        {
            List<int> callers = [.. member.Host?.Foreign ?? []];
            if (list is { IsReconfigured: false })
                callers.AddRange(member.Host?.Unlisted ?? []);
            foreach (var caller in callers.Where(id => !expected.Contains(id)))
                yield return ProblemKinds.UnknownServer.At(
                    member.Id,
                    $"Member {member.Id} received a connection from server {caller}, "
                    + "which is not a member and may hold another cluster's data.",
                    $"Run quorate status on member {member.Id}.");
        }
    }

    /// <summary>
    /// Reports each size limit that the replicated state has reached. Every voter's configured limits are checked too, because they take
    /// effect if that voter becomes the leader.
    /// </summary>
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
                yield return LimitReached(limit, $" on member {voter.Id}", " when it is the leader") with { Member = voter.Id };
        foreach (var limit in used.Reached(next).Except(reached))
            yield return LimitReached(limit, " in the new configuration", " after a restart");
    }

    /// <summary>Compares the current members with the desired members; null if they agree or there is no usable members file.</summary>
    public static Problem? CheckWantedMembers(ServerStatus status, Membership? inFile)
    {
        if (inFile is null || status.Members.Count == 0)
            return null;
        var byRole = status.Members.ToLookup(
            static it => it.IsObserver, static it => new Member(new((byte)it.Id), it.PeerAddress, it.ClientAddress));
        var current = new Membership([.. byRole[false]], [.. byRole[true]]);
        var difference = new MembershipDifference(current, inFile);
        if (difference.Moved is [var moved, ..])
            return ProblemKinds.MembersPending.With(
                $"{status.MembersFile} is not being applied: it has {AddressesOf(inFile.Find(moved.Id)!)} for member {moved.Id}, "
                + $"but the member list has {AddressesOf(moved)}, and autopilot does not change addresses.",
                "Undo the change, or move the member and pass its new line to: quorate members add");
        if (difference.Count == 0)
            return null;
        var remedy = "If this persists, give all servers the same file, and start the servers it lists.";
        if (current.Members.All(member => inFile.Find(member.Id) is null))
            remedy += " With sslQuorum, keep the members' lines in the file until the new servers have joined.";
        return ProblemKinds.MembersPending.With(
            $"The members are {RolesOf(current)}, but {status.MembersFile} lists {RolesOf(inFile)}.", remedy);

        static string AddressesOf(Member member) => $"{member.PeerAddress};{member.ClientAddress}".TrimEnd(';');

        static string RolesOf(Membership all) =>
            string.Join(", ", all.Members.Select(member => all.IsObserver(member.Id) ? $"{member.Id} (observer)" : $"{member.Id}"));
    }

    public static Problem MembersFileUnusable(string reason) => ProblemKinds.MembersFileUnusable.With(
        $"The desired membership file is unusable and is being ignored. {reason}", "Correct it before this server restarts.");

    public static Problem WritesStopped() => ProblemKinds.WritesStopped.With(
        "The cluster is not serving clients, because it was stopped by quorate export --stop-writes.",
        "Stop all members, and start ZooKeeper on the export.");

    private static Problem LimitReached(LimitUse reached, string whose, string when) =>
        ProblemKinds.LimitReached.With(
            $"{reached.Key} is {reached.Limit}{whose}, and {reached.Used} are in use. Requests that need more will fail{when}.",
            "Remove what you do not need, or raise the limit (its default scales with memory). Between restarts, run: "
            + $"quorate status --changing {reached.Key}").WhileChanging(reached.Key);

    private static Problem? TwoEnsembles(ServerStatus status, IReadOnlyList<ServerId> foreign)
    {
        if (foreign.Count == 0)
            return null;
        var members = string.Join(", ", status.Members.Select(static member => member.Id));
        return ProblemKinds.EnsemblesMixed.With(
            $"The server lines mix two clusters: this one with members {members}, and another with server {string.Join(", ", foreign)}.",
            "Inspect the data in both before you change any directory: "
            + (status.Restraint is Restraint.FormerStandalone ? "quorate inspect PATH --tree" : "quorate ls / --dir PATH"));
    }

    private static Problem? ServesAlone(ServerStatus status, ServerOptions options, MemberList? list)
    {
        var hasDataOfSingleServer = list is { IsReconfigured: false, Members.Count: 1 } && status.Self is not null;
        if (!hasDataOfSingleServer || options.Settings.Ensemble.Count <= 1 || options.Settings.MembersFile is not null)
            return null;
        var wait = status.Restraint is Restraint.FormerStandalone ? " It serves no clients until a majority of them has joined it." : "";
        return ProblemKinds.SingleServerData.At(
            status.Id,
            $"This server is the only member despite its server lines, because its data comes from a standalone server.{wait}",
            "To grow a cluster from its data, start the others as new servers, and add them: quorate members add");
    }

    private static Problem? ListensOnLoopback(ServerStatus status, ServerOptions options, MemberList? list, IPEndPoint? listening)
    {
        var isApart = status.Members.Count == 0 || status.Missing is not null || status.Self is { NotReachedBy: [_, ..] };
        if (!isApart || listening is null || !IPAddress.IsLoopback(listening.Address))
            return null;
        var host = list is { IsReconfigured: true } && status.Self is { } self ? HostName.Of(self.PeerAddress) : options.Peers?.Listen.Host;
        if (host is null or "localhost" || IPAddress.IsValid(host))
            return null;
        return ProblemKinds.LoopbackName.At(
            status.Id,
            $"Members on other machines cannot connect, because {host} resolves to {listening.Address} on this host.",
            "If there are any, correct /etc/hosts or set quorumListenOnAllIPs=true, and restart the server.");
    }

    private static Problem? OwnProblem(ServerStatus status)
    {
        if (status is { Members: [], HoldsClientPorts: true })
            return ProblemKinds.NoEnsemble.At(
                status.Id,
                "This server has not joined a cluster yet. Its client ports stay closed until it has connected to each running member.",
                Wording.HowToBegin);
        if (status.Members.Count == 0)
            return ProblemKinds.NoEnsemble.At(status.Id, "This server has not joined a cluster yet.", Wording.HowToBegin);
        if (status is { HoldsClientPorts: true, Missing: null, Restraint: not Restraint.LaxerRules })
            return ProblemKinds.NotServing.At(
                status.Id,
                "The cluster has accepted this server's new disk. Its client ports stay closed until it has copied the data and serves.",
                "If this persists, check its log and network.");
        if (status.Self is not { } self)
            return NotAMember(status);
        if (status.Leader is null && status.Members.Any(static member => member is { HasOtherEnsemble: true, Obstacle: null }))
            return AmongOtherEnsemble(status);
        if (status.Restraint is Restraint.FormerStandalone)
            return null;   // CheckSetup reports this, with advice that depends on the other servers' data
        if (status.Missing is not null)
            return NoMajority(status);
        if (status.Restraint is Restraint.LaxerRules)
            return ProblemKinds.NotServing.At(
                status.Id,
                "This member is not serving clients, because it would admit some that the leader would not.",
                "Set quorate.closed and skipACL as on the other members, and restart it.");
        if (status.Leader is null && status.Members.FirstOrDefault(static member => member.Mode is "leader") is { } leader)
            return NotFollowing(status, leader);
        if (self is { Mode: "", HasOtherDisk: false })
            return ProblemKinds.NotServing.At(
                status.Id,
                "This member is not serving clients: it has no leader, or needs to catch up.",
                "If this persists, check its log and network.");
        if (self.Mode is "read-only")
            return ProblemKinds.NotServing.At(status.Id, "This member has no leader and is serving only reads.");
        return status.FailuresSurvived is null && !self.HasOtherDisk ? NoLeader() : null;
    }

    private static Problem NotFollowing(ServerStatus status, MemberStatus leader)
    {
        if (!status.IsReplaced)
            return ProblemKinds.NotServing.At(
                status.Id, "This member is not following the leader.", $"Run quorate status on member {leader.Id}.");
        return ProblemKinds.NotServing.At(
            status.Id,
            "This member is not following the leader, which has accepted another data directory in place of this one.",
            $"To use this one again, run this on member {leader.Id}: quorate members replace {status.Id}");
    }

    private static Problem NotAMember(ServerStatus status)
    {
        var command = Wording.CommandToAdd(status.Id, status.IsConfiguredAsObserver, ChangeRules.PublishesClientAddresses(status));
        var nextStep = status.MembersFile is { } file
            ? $"Stop it, or add its line to {file} on all members."
            : $"Stop it, or add it by running this on a member: {command}";
        return ProblemKinds.NotAMember.At(status.Id, "This server is not a member of the cluster.", nextStep);
    }

    private static Problem AmongOtherEnsemble(ServerStatus status) => ProblemKinds.EnsemblesMixed.At(
        status.Id,
        "This server has no leader, and other members hold another cluster's data.",
        "Keep this data directory, and run quorate status on their machines.");

    private static Problem NoMajority(ServerStatus status) => ProblemKinds.NoMajority.With(
        $"{status.Missing} It cannot accept writes until it reaches enough of them.",
        "Bring enough members back with their data directories.");

    private static Problem NoLeader() => ProblemKinds.NoLeader.With(
        "No leader with a majority has responded.", "An election may be in progress: run quorate status again.");
}
