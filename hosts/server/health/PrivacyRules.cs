namespace Quorate.Hosts.Embedded;

/// <summary>Redacts the status for a caller who may not see settings.</summary>
internal static class PrivacyRules
{
    private const string AskAMember = "Run quorate status on a member.";

    /// <summary>The problems that follow from the state of the members, which such a caller sees anyway.</summary>
    private static readonly ProblemKind[] OfState =
    [
        ProblemKinds.NoEnsemble, ProblemKinds.NotAMember, ProblemKinds.NoMajority, ProblemKinds.NoLeader,
        ProblemKinds.MemberUnreachable, ProblemKinds.MemberConnecting, ProblemKinds.OtherEnsemble, ProblemKinds.OtherDisk,
        ProblemKinds.CopiedDirectory, ProblemKinds.OlderRelease, ProblemKinds.MemberSilent, ProblemKinds.NotServing,
        ProblemKinds.LinkMissing, ProblemKinds.MemberBehind, ProblemKinds.AddressUnreachable, ProblemKinds.DiskSpaceLow,
        ProblemKinds.DiskFails, ProblemKinds.NameUnknown, ProblemKinds.NameServerSilent, ProblemKinds.LinkDegraded,
    ];

    /// <summary>Removes everything that can reveal paths or keys. Problems that reveal settings are only counted.</summary>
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

    /// <summary>Copies only what is named here, so that a new field stays hidden.</summary>
    private static HostStatus WithoutSettings(HostStatus host) =>
        new(host.FreeBytes, host.CertificateExpires, Problems: null, CannotWrite: host.CannotWrite, CannotCreate: host.CannotCreate);
}
