namespace Quorate.Hosts.Embedded;

/// <summary>Redacts the server status for callers who are not allowed to see the server's configuration.</summary>
internal static class PrivacyRules
{
    private const string AskAMember = "Run quorate status on a member.";

    /// <summary>
    /// The problem kinds whose codes stay visible in a redacted status. They reveal no configuration, only member state that the caller can
    /// see anyway.
    /// </summary>
    private static readonly ProblemKind[] OfState =
    [
        ProblemKinds.NoEnsemble, ProblemKinds.NotAMember, ProblemKinds.NoMajority, ProblemKinds.NoLeader,
        ProblemKinds.MemberUnreachable, ProblemKinds.MemberConnecting, ProblemKinds.OtherEnsemble, ProblemKinds.OtherDisk,
        ProblemKinds.CopiedDirectory, ProblemKinds.OlderRelease, ProblemKinds.MemberSilent, ProblemKinds.NotServing,
        ProblemKinds.LinkMissing, ProblemKinds.MemberBehind, ProblemKinds.AddressUnreachable, ProblemKinds.DiskSpaceLow,
        ProblemKinds.DiskFails, ProblemKinds.NameUnknown, ProblemKinds.NameServerSilent, ProblemKinds.LinkDegraded,
    ];

    /// <summary>
    /// Returns the status without anything that could reveal file paths or configuration. Problems that would reveal configuration are
    /// replaced by a count.
    /// </summary>
    public static ServerStatus WithoutSettings(ServerStatus status)
    {
        var problems = CodesOfState(status.Problems);
        var hidden = status.Problems.Count - problems.Count;
        if (hidden > 0)
            problems.Add(ProblemKinds.FurtherProblems.With($"Further problems: {hidden}.", AskAMember));
        return status with
        {
            DataDir = "",
            DataLogDir = null,
            MembersFile = null,
            Notes = CodesOfState(status.Notes ?? []),
            Problems = problems,
            Members = [.. status.Members.Select(WithoutSettings)],
        };
    }

    private static List<Problem> CodesOfState(IEnumerable<Problem> problems) =>
    [
        .. from problem in problems
           where Array.Exists(OfState, problem.Is)
           select new Problem(problem.Code, problem.Severity, problem.Member, Detail: "", AskAMember),
    ];

    private static MemberStatus WithoutSettings(MemberStatus member) => member with
    {
        UnreachableReason = null,
        DialError = null,
        LastAttempt = null,
        Obstacle = null,
        Host = member.Host is { } host ? WithoutSettings(host) : null,
    };

    /// <summary>
    /// Redacts a member's health report by copying only an allowlist of fields, so that fields added later are hidden by default.
    /// </summary>
    private static HostStatus WithoutSettings(HostStatus host) =>
        new(host.FreeBytes, host.CertificateExpires, Problems: null, CannotWrite: host.CannotWrite, CannotCreate: host.CannotCreate);
}
