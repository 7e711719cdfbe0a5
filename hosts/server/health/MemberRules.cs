namespace Quorate.Hosts.Embedded;

/// <summary>The status rules that diagnose a single member, from what this server and the other members observe.</summary>
internal static class MemberRules
{
    private const long LagMax = 10_000;

    /// <summary>
    /// Returns the given member's most fundamental problem, such as being disconnected rather than lagging; null if it is healthy.
    /// </summary>
    public static Problem? Check(MemberStatus member, ServerStatus status) =>
        member.Obstacle ?? FindAbsence(member, status) ?? FindDegradation(member, status.Id);

    /// <summary>
    /// Returns the given member's problem and its remedy as text for a command's error message; null if the member is healthy.
    /// </summary>
    public static string? Explain(MemberStatus member, ServerStatus status) =>
        Check(member, status) is { } problem ? $"{problem.Detail} {problem.Advice}" : null;

    /// <summary>Relays the problems that another member found on its machine, even those with a code unknown to this release.</summary>
    public static IEnumerable<Problem> ReportedBy(int member, HostStatus host) =>
        from problem in host.Problems ?? []
        where problem is { Code: not null }
        select problem with { Member = member, Detail = $"Member {member}: {problem.Detail}", NextStep = problem.NextStep ?? "" };

    /// <summary>
    /// Returns the connection attempt that best explains why other members cannot reach <paramref name="member"/>; null if there is none.
    /// Prefers an attempt at an address other than the listed one, and then one that failed with an error.
    /// </summary>
    public static ContactAttempt? LastAttempt(MemberStatus member, ServerStatus status) => status.Members
        .Where(other => member.NotReachedBy?.Contains(other.Id) == true)
        .Select(other => other.Host?.Attempts?.Where(attempt => attempt?.To == member.Id).MaxBy(attempt => IsAt(member, attempt.Address)))
        .OfType<ContactAttempt>()
        .MaxBy(attempt => (!IsAt(member, attempt.Address), attempt.Failure is not null));

    /// <summary>
    /// Returns a copy of the member's status that records <paramref name="failure"/> as the reason why it is unreachable.
    /// </summary>
    public static MemberStatus Unreached(MemberStatus member, LinkFailure failure) => member with
    {
        UnreachableReason = $"{failure.Address}: {failure.Why}",
        DialError = failure.Error switch
        {
            SocketError.HostNotFound => DialError.UnknownName,
            SocketError.TryAgain => DialError.NoNameServer,
            _ => DialError.Other,
        },
    };

    /// <summary>Creates the problem for when a server is running at the member's address, but the peer handshake with it fails.</summary>
    public static Problem HandshakeFailed(MemberStatus member, LinkFailure failure)
    {
        var state = member.IsConnected ? "could not be reconnected" : "is not connected";
        return ProblemKinds.HandshakeFailed.At(
            member.Id,
            $"Member {member.Id} {state}, although a server is running at {failure.Address}: {failure.Why}.", failure.Remedy ?? "");
    }

    /// <summary>
    /// Creates the problem for a member that is not connected yet, although no connection failure is known. <paramref name="runs"/> says
    /// whether it answered a test connection.
    /// </summary>
    public static Problem Connecting(MemberStatus member, bool runs)
    {
        if (runs)
            return Describe(ProblemKinds.MemberConnecting, member, "is running but has not connected yet.", Wording.AskItsMachine);
        return Describe(
            ProblemKinds.MemberConnecting, member,
            $"is not connected yet: the lookup of {member.PeerAddress} or the connection attempt is still in progress.",
            "Run quorate status again.");
    }

    /// <summary>
    /// Creates the problem for a server that claims this member's id, but has a different data directory and connects from an unexpected
    /// address.
    /// </summary>
    public static Problem Misplaced(MemberStatus member, string from) => ProblemKinds.MemberMisplaced.At(
        member.Id,
        $"The server that connected from {from} claims to be member {member.Id}, but has a different data directory. "
        + $"Either it is not responding at {member.PeerAddress}, or that name resolves to a second server with this id.",
        "Check that server's myid and server lines.");

    /// <summary>Returns why a member is not participating at all.</summary>
    private static Problem? FindAbsence(MemberStatus member, ServerStatus status) => member switch
    {
        { HasOtherEnsemble: true } => Describe(
            ProblemKinds.OtherEnsemble, member, "belongs to another cluster and does not count toward the quorum.",
            "Check its address, and run quorate status on its machine."),
        // While a replacement copies the log, it sees member lists from before it was accepted. EnsembleRules reports its state.
        { HasOtherDisk: true } when member.Id == status.Id && status.HoldsClientPorts => null,
        { HasOtherDisk: true, HasNoDiskId: true } => Describe(
            ProblemKinds.OtherDisk, member, "does not count toward the quorum until a leader has recorded its data directory.",
            "That happens automatically. If this persists, check that the other members have a leader, and that it can reach this one."),
        { HasOtherDisk: true } => Describe(
            ProblemKinds.OtherDisk, member, "is running with a different data directory than before and does not count toward the quorum.",
            AdviceForOtherDisk(member, status)),
        { IsConnected: false } => NotConnected(member, status),
        { SendsOlderFormat: true } => Describe(
            ProblemKinds.OlderRelease, member, "cannot participate: it has not applied the committed upgrade, or has not joined.",
            "Check its release, and run quorate status on its machine."),
        { Mode: null } => Describe(
            ProblemKinds.MemberSilent, member,
            "is connected but not responding: it is stalled or overloaded, or the network is dropping packets.", Wording.AskItsMachine),
        { Host: null } when status.Upgrade is { IsMixed: false } =>
            Describe(ProblemKinds.ReportMissing, member, "has not reported its disk and certificate status.", Wording.AskItsMachine),
        _ => null,
    };

    private static Problem NotConnected(MemberStatus member, ServerStatus status)
    {
        if (member.PeerAddress is "")
            return Describe(
                ProblemKinds.MemberUnreachable, member, "is not connected, and has had no address since the cluster moved.",
                $"Remove it with quorate members remove {member.Id}, or pass its server line to quorate members add.");

        var why = member.UnreachableReason is null ? "" : $" ({member.UnreachableReason})";
        if (member.DialError is DialError.NoNameServer)
            return Describe(
                ProblemKinds.NameServerSilent, member, $"is not connected{why}.",
                "Check this machine's name servers, or add the name to /etc/hosts.");

        var anotherLeads = status.Leader != status.Id
            && status.Members.Any(other => other.Id == status.Leader && other is { IsConnected: true, Mode: "leader" });
        if (anotherLeads && !member.IsBehind)
            return Describe(
                ProblemKinds.LinkMissing, member, $"is following the leader, but is not connected to this member{why}.",
                "If this persists, check its address and the firewall.");

        if (member.DialError is DialError.UnknownName)
            return Describe(ProblemKinds.NameUnknown, member, $"is not connected{why}.", "Correct DNS or /etc/hosts on this machine.");
        return Describe(
            ProblemKinds.MemberUnreachable, member, $"is not connected{why}.", "Start it, or check its address and the firewall.");
    }

    /// <summary>
    /// Returns the advice for a member that is running with a different data directory. Suggests quorate members replace only if there is a
    /// leader that could accept the new directory, but will not do so by itself.
    /// </summary>
    private static string AdviceForOtherDisk(MemberStatus member, ServerStatus status)
    {
        const string Mount = "If the previous directory is not mounted, mount it and restart the member.";

        // A known leader is not enough: a leader that has lost its majority takes a moment to step down, so check the majority too.
        var lacksLeader = status is { Leader: null } or { Missing: not null } or { FailuresSurvived: null, Self.HasOtherDisk: false };
        if (lacksLeader)
            return Mount;
        var leaderAccepts = status.Members.Any(it => it.Id == status.Leader && it.Host is { AcceptsNewDisks: true });
        var awaitsAbsentMember = status.Members.Any(static it => it is { HasNoDiskId: true, IsConnected: false });
        if (member.IsEmpty && leaderAccepts && !awaitsAbsentMember)
            return "The leader is about to accept the new one. If this persists, run quorate status on the leader.";
        var place = member.Id == status.Id ? " from another member" : "";
        return $"{Mount} If it is lost, accept the new one{place}: quorate members replace {member.Id}";
    }

    /// <summary>Returns why a participating member is degraded.</summary>
    private static Problem? FindDegradation(MemberStatus member, int self) => member switch
    {
        { Host.CannotWrite: true } => DiskRules.CannotWrite(member.Id, $"Member {member.Id}"),
        { Mode: "" or "read-only" } when member.Id == self => null,   // EnsembleRules reports this problem
        { Mode: "" or "read-only" } =>
            Describe(ProblemKinds.NotServing, member, "has no leader, or needs to catch up.", Wording.AskItsMachine),
        { NotConnectedTo: [_, ..] others } =>
            Describe(ProblemKinds.LinkMissing, member, $"is not connected to member {string.Join(", ", others)}.", Wording.AskItsMachine),
        { Lag: > LagMax } =>
            Describe(ProblemKinds.MemberBehind, member,
                $"is {member.Lag} entries behind. It is catching up, or its disk or network is too slow."),
        { IsBehind: true } => Describe(
            ProblemKinds.MemberBehind, member, "is lagging behind the leader: it is catching up or being repaired, or its disk is hanging.",
            "If this persists, check its log, and run quorate status on the leader."),
        { SharesDiskIdWith: { } other } => Describe(
            ProblemKinds.CopiedDirectory, member,
            $"was started from a copy of the same data directory as member {other}, so a mix-up of their disks would go unnoticed.",
            "Fix all other problems first, then follow the guide."),
        // Check this case last, so that it cannot hide another problem when --changing suppresses it. It is expected after a member moves,
        // because the other members keep trying its old address until they restart.
        { NotReachedBy: [_, ..] others } => NotReached(member, others).WhileChanging($"server.{member.Id}"),
        _ => null,
    };

    private static Problem NotReached(MemberStatus member, IReadOnlyList<int> others)
    {
        var kind = ProblemKinds.AddressUnreachable;
        var fact = $"has not been reached at {member.PeerAddress} by member {string.Join(", ", others)}, so a restart may cut it off.";
        if (member.LastAttempt is { } other && !IsAt(member, other.Address))
            return Describe(
                kind, member, $"{fact} Its server line differs between members: member {other.From} has {other.Address}.",
                $"Set server.{member.Id} to the correct address, spelled identically on all members. "
                + "Then restart the members whose line changed, one at a time.");
        if (member.LastAttempt is not { Failure: { } failure } attempt)
            return Describe(kind, member, fact, $"If this persists, run quorate status on member {others[0]}.");

        var nextStep = failure switch
        {
            { Remedy: { } remedy } => remedy,
            { Error: SocketError.HostNotFound or SocketError.TryAgain } =>
                $"Correct DNS or /etc/hosts on member {attempt.From}.",
            _ => $"Check the firewall between the two, and what {failure.Address.Host} resolves to on both machines.",
        };
        return Describe(kind, member, $"{fact} The last attempt by member {attempt.From} failed: {failure.Why}.", nextStep);
    }

    private static Problem Describe(ProblemKind kind, MemberStatus member, string predicate, string nextStep = "") =>
        kind.At(member.Id, $"Member {member.Id} {predicate}", nextStep);

    private static bool IsAt(MemberStatus member, PeerAddress address) =>
        PeerAddress.TryParse(member.PeerAddress, out var listed) && listed.Canonical() == address.Canonical();
}
