namespace Quorate.Hosts.Tcp;

/// <summary>The rules for one member, as this server and the other members see it.</summary>
internal static class MemberRules
{
    private const long LagMax = 10_000;

    /// <summary>Returns the most basic problem of a member; null if it has none.</summary>
    public static Problem? Judge(MemberStatus member, ServerStatus status) =>
        member.Obstacle ?? Absence(member, status) ?? Weakness(member, status.Id);

    /// <summary>Passes on what another member has found on its machine, also with a code that this release does not know.</summary>
    public static IEnumerable<Problem> ReportedBy(int member, HostStatus host) =>
        from problem in host.Problems ?? []
        where problem is { Code: not null }
        select problem with { Member = member, Detail = $"Member {member}: {problem.Detail}", NextStep = problem.NextStep ?? "" };

    /// <summary>Returns the attempt that says most about why others have not reached a member; null if there is none.</summary>
    public static ContactAttempt? LastAttempt(MemberStatus member, ServerStatus status) => status.Members
        .Where(other => member.NotReachedBy?.Contains(other.Id) == true)
        .Select(other => other.Host?.Attempts?.Where(attempt => attempt?.To == member.Id).MaxBy(attempt => IsAt(member, attempt.Address)))
        .OfType<ContactAttempt>()
        .MaxBy(attempt => (!IsAt(member, attempt.Address), attempt.Failure is not null));

    /// <summary>Returns the member with the reason why no server answers at its address.</summary>
    public static MemberStatus Unreached(MemberStatus member, LinkFailure failure) => member with
    {
        Unreached = $"{failure.Address}: {failure.Why}",
        DialError = failure.Error switch
        {
            SocketError.HostNotFound => DialError.UnknownName,
            SocketError.TryAgain => DialError.NoNameServer,
            _ => DialError.Other,
        },
    };

    /// <summary>Describes a server that runs at the address of a member, and with which the handshake fails.</summary>
    public static Problem HandshakeFailed(MemberStatus member, LinkFailure failure)
    {
        var state = member.IsConnected ? "could not be connected again" : "is not connected";
        return ProblemKinds.HandshakeFailed.At(
            member.Id, $"Member {member.Id} {state}, although a server runs at {failure.Address}: {failure.Why}.", failure.Remedy ?? "");
    }

    /// <summary>Describes a member for which no attempt to connect has failed yet.</summary>
    public static Problem Connecting(MemberStatus member, bool runs)
    {
        if (runs)
            return Describe(ProblemKinds.MemberConnecting, member, "runs, but has not connected yet.", Wording.AskItsMachine);
        return Describe(
            ProblemKinds.MemberConnecting, member,
            $"is not connected yet: the lookup of {member.PeerAddress} or the attempt to connect has not ended.",
            "Run quorate status again.");
    }

    /// <summary>Describes a server that has connected under the id of a member, with another data folder and from elsewhere.</summary>
    public static Problem Misplaced(MemberStatus member, string from) => ProblemKinds.MemberMisplaced.At(
        member.Id,
        $"The server that has connected from {from} claims to be member {member.Id}, but has another data folder. It does not answer at "
        + $"{member.PeerAddress}, or that name leads to a second server with this id.",
        "If its myid is wrong, correct it and restart that server. If the member runs on another machine, stop that server. "
        + "If it is of another ensemble, remove this server from its lines. Start the member if it is down. "
        + $"If the member has moved there: {Wording.CommandToAdd(member.Id, member.IsObserver)}");

    /// <summary>Says why a member does not take part at all.</summary>
    private static Problem? Absence(MemberStatus member, ServerStatus status) => member switch
    {
        { HasOtherEnsemble: true } => Describe(
            ProblemKinds.OtherEnsemble, member, "belongs to another ensemble, and counts for nothing.",
            AdviceToReplace(member, status, $"If its address is right and its data are not needed, stop it, {Wording.EmptyIt}, and run")),
        { HasOtherDisk: true } => Describe(
            ProblemKinds.OtherDisk, member, "runs with another data folder than before, and counts for nothing.",
            AdviceToReplace(
                member, status, "If the former one is not mounted, mount it and restart the member. If it is lost, accept the new one")),
        { IsConnected: false } => NotConnected(member, status),
        { SendsOlderFormat: true } => Describe(
            ProblemKinds.OlderRelease, member, "has not followed the committed upgrade, or has not joined, and cannot take part.",
            "If its release is older, restart it with the new one. Otherwise run quorate status on its machine."),
        { Mode: null } => Describe(
            ProblemKinds.MemberSilent, member,
            "is connected, but does not answer: it stands still or is overloaded, or the network loses packets.",
            $"{Wording.AskItsMachine} If it answers there, check the network and its MTU; else restart it."),
        { Host: null } when status.Upgrade is { IsMixed: false } =>
            Describe(ProblemKinds.ReportMissing, member, "has not reported on its disks and certificates.", Wording.AskItsMachine),
        _ => null,
    };

    private static Problem NotConnected(MemberStatus member, ServerStatus status)
    {
        var why = member.Unreached is null ? "" : $" ({member.Unreached})";
        if (member.DialError is DialError.NoNameServer)
            return Describe(
                ProblemKinds.NameServerSilent, member, $"is not connected{why}.",
                "Check the name servers of this machine, or put the name into /etc/hosts.");

        var anotherLeads = status.Leader != status.Id
            && status.Members.Any(other => other.Id == status.Leader && other is { IsConnected: true, Mode: "leader" });
        if (anotherLeads && !member.IsBehind)
            return Describe(
                ProblemKinds.LinkMissing, member, $"follows the leader, but is not connected to this member{why}.",
                "If that lasts, check its address and the firewall.");

        var start = "Start it. If it runs, check its address and the firewall, its myid, its server lines and its log."
            + AdviceToReplace(member, status, " If it is gone for good, remove it from the members. "
                + "If its disk is lost, start it with an empty data folder and all server lines, and run");
        if (member.DialError is DialError.UnknownName)
            return Describe(
                ProblemKinds.NameUnknown, member, $"is not connected{why}.",
                $"Correct DNS or /etc/hosts on this machine. If the name exists only while the member runs, as for a container: {start}");
        return Describe(ProblemKinds.MemberUnreachable, member, $"is not connected{why}.", start);
    }

    /// <summary>Returns advice that ends with the command to accept another data folder; empty if no leader could accept one.</summary>
    private static string AdviceToReplace(MemberStatus member, ServerStatus status, string advice)
    {
        // A leader steps down only a moment after it has lost its majority.
        var lacksLeader = status is { Leader: null } or { Missing: not null } or { FailuresSurvived: null, Self.HasOtherDisk: false };
        if (lacksLeader)
            return "";
        var place = member.Id == status.Id ? " on the machine of another member" : "";
        return $"{advice}{place}: quorate members replace {member.Id}";
    }

    private static Problem? Weakness(MemberStatus member, int self) => member switch
    {
        { Host.CannotWrite: true } => DiskRules.CannotWrite(member.Id, $"Member {member.Id}"),
        { Mode: "" or "read-only" } when member.Id == self => null,   // EnsembleRules has said it
        { Mode: "" or "read-only" } =>
            Describe(ProblemKinds.NotServing, member, "has no leader, or has to catch up.", Wording.AskItsMachine),
        { NotConnectedTo: [_, ..] others } =>
            Describe(ProblemKinds.LinkMissing, member, $"is not connected to member {string.Join(", ", others)}.", Wording.AskItsMachine),
        { Lag: > LagMax } =>
            Describe(ProblemKinds.MemberBehind, member, $"lacks {member.Lag} entries. It catches up, or its disk or network is too slow."),
        { IsBehind: true } => Describe(
            ProblemKinds.MemberBehind, member, "does not keep up with the leader: it catches up or is being repaired, or its disk hangs.",
            "If that lasts, read its log, and run quorate status on the machine of the leader."),
        { SharesBirthWith: { } other } => Describe(
            ProblemKinds.CopiedFolder, member,
            $"began on a copy of the same data folder as member {other}, so a mix-up of their disks would go unnoticed.",
            $"When this is the only problem, and the ensemble survives a failure: stop member {member.Id}, {Wording.EmptyIt}, and run "
            + $"on the machine of another member: quorate members replace {member.Id}"),
        // Last, because --changing can exempt it: after a move, the others try the former address until their restart.
        { NotReachedBy: [_, ..] others } => Describe(
            ProblemKinds.AddressUnreached, member,
            $"has not been reached at its address {member.PeerAddress} by member {string.Join(", ", others)}, so a restart may cut it off.",
            AdviceToReach(member, self)).WhileChanging($"server.{member.Id}"),
        _ => null,
    };

    private static string AdviceToReach(MemberStatus member, int self)
    {
        if (member.LastAttempt is { } other && !IsAt(member, other.Address))
            return $"Its server line differs between the members: member {other.From} has {other.Address}. Write the right address into "
                + $"server.{member.Id} on all members, in the same spelling, and restart those with a changed line, one at a time.";
        if (member.LastAttempt is not { Failure: { } failure } attempt)
            return $"If that lasts, run quorate status on the machine of member {member.NotReachedBy![0]}.";

        var failed = $"The last attempt of member {attempt.From} failed: {failure.Why}.";
        if (failure.Remedy is not null)
            return $"{failed} {failure.Remedy}";

        var move = $"If the address is wrong, as after a move: {Wording.CommandToAdd(member.Id, member.IsObserver)}";
        if (failure.Error is SocketError.HostNotFound or SocketError.TryAgain)
            return $"{failed} Correct DNS or /etc/hosts on the machine of member {attempt.From}. {move}";

        var ask = member.Id == self ? "" : $"Run quorate status on the machine of member {member.Id}. ";
        return $"{failed} Check the firewall between the two, and where {failure.Address.Host} leads on both machines. {ask}"
            + $"If its own line server.{member.Id} is wrong, correct it and restart it. "
            + $"If a copy of the member has connected, stop it, and treat the disk of the member as lost. A move is no copy. {move}";
    }

    private static Problem Describe(ProblemKind kind, MemberStatus member, string predicate, string nextStep = "") =>
        kind.At(member.Id, $"Member {member.Id} {predicate}", nextStep);

    private static bool IsAt(MemberStatus member, PeerAddress address) =>
        PeerAddress.TryParse(member.PeerAddress, out var listed) && listed.Canonical() == address.Canonical();
}
