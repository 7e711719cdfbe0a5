using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Hosts.Embedded;

/// <summary>Why a membership change is not complete yet.</summary>
internal sealed record ChangeObstacle(string Detail, string NextStep = "")
{
    public static ChangeObstacle Of(Problem problem) => new(problem.Detail, problem.Advice);

    public override string ToString() => $"{Detail} {NextStep}".Trim();
}

/// <summary>The rules for adding, removing and replacing members.</summary>
internal static class ChangeRules
{
    private const string IfAlone = "If that shows it as the only member, and you do not need its data, "
        + "start it with an empty data directory and server lines for all members.";

    public static readonly ChangeObstacle TooFewVoters =
        new("Nothing was changed: too few of the remaining voters are healthy.", "Fix the problems that quorate status reports first.");

    /// <summary>
    /// Returns why a membership change cannot be made through the server that reported <paramref name="status"/>; null if it can.
    /// </summary>
    public static string? FindRefusal(ServerStatus status, int? replaced) => status switch
    {
        { Self.PeerAddress: "" } => Wording.RunsAlone,
        _ when status.Id == replaced => $"This is server {replaced} itself. Run the command on a member that has the data.",
        { Members: [] } =>
            "This server has not joined a cluster yet. If another server has data, run quorate status there and work from that machine. "
            + $"{Wording.HowToBegin} If no server has data, you can start without one of them: delete its line on all the others, "
            + "and restart them.",
        { Self: null or { HasOtherDisk: true } } =>
            "This server is not a member of a cluster. Run the command on another member.",
        { Missing: { } missing } =>
            $"{missing} Membership changes require a majority. Bring enough members back with their data directories. "
            + $"If those are permanently lost, see {Wording.LostMajority}.",
        _ => null,
    };

    /// <summary>
    /// Whether removing or demoting the given voters would leave no working majority because of a stuck disk or a broken link between
    /// followers. The leader's own quorum check cannot detect these faults.
    /// </summary>
    /// <param name="status">The state of the ensemble.</param>
    /// <param name="leaving">The members that are removed, or become observers.</param>
    /// <param name="joining">The servers that become or stay voters. New voters count as healthy, because the leader checks them.</param>
    public static bool WouldLoseMajority(ServerStatus status, int[] leaving, int[] joining)
    {
        var voters = status.Members.Where(static member => !member.IsObserver).ToList();
        var staying = voters.FindAll(voter => !leaving.Contains(voter.Id));
        if (staying.Count == 0 || staying.Count == voters.Count)
            return false;

        // Only two cases need checking here: a remaining voter has a stuck disk, or the leader is leaving, so the followers must reach each
        // other to hold an election. The leader checks all other cases itself.
        var needsElection = status.Leader is { } leader && leaving.Contains(leader);
        var hasStuckDisk = staying.Exists(static voter => voter.Host?.IsStuck() == true);
        if (!needsElection && !hasStuckDisk)
            return false;

        var working = staying.FindAll(static voter => voter.Host?.IsStuck() == false);
        var votes = needsElection ? working.Select(VotesFor).DefaultIfEmpty(0).Max() : working.Count;
        var newVoters = joining.Except(staying.Select(static voter => voter.Id)).Count();
        return votes + newVoters < Quorum.Majority(staying.Count + newVoters);

        int VotesFor(MemberStatus candidate) => working.Count(voter => candidate.NotConnectedTo?.Contains(voter.Id) != true);
    }

    /// <summary>
    /// Whether the other members could not use <paramref name="peerAddress"/>, because it is a loopback address while they all connect to
    /// each other over a network.
    /// </summary>
    public static bool IsUselessToOthers(ServerStatus status, string peerAddress) =>
        IsLoopback(peerAddress)
        && status.Members.Count > 1
        && status.Members.All(static member => member.NotReachedBy is null or [] && !IsLoopback(member.PeerAddress));

    public static bool IsLoopback(string address) => HostName.IsLoopback(HostName.Of(address));

    /// <summary>Describes a server that is not a member yet, and cannot be reached.</summary>
    public static ChangeObstacle NewServerUnreached(Member server, ProbeFailure failure) => new(
        $"Server {server.Id} cannot be reached at {server.PeerAddress}: {failure.Why}.",
        failure.Remedy ?? "Check its server line, and start it first. It needs server lines for all members from its very first start. "
            + $"If it is already running, run quorate status on its machine. {IfAlone}");

    /// <summary>
    /// Returns why the given server must not become a member or a voter, based on the disk state and access settings that it reported; null
    /// if nothing prevents it.
    /// </summary>
    public static ChangeObstacle? CheckNewcomer(ServerSpec server, NewcomerStatus newcomer, bool isMember)
    {
        var id = server.Member.Id;
        if (newcomer.IsStuck && !server.IsObserver)
            return new($"Server {id} cannot become a voter: its disk is full or failing.", "Run quorate status on its machine.");
        if (newcomer.OtherAccess is { } setting && !isMember)
            return new(
                $"Server {id} and this member disagree on {setting}, so they would accept different clients.",
                "Give it the same setting, and restart it.");
        return null;
    }

    /// <summary>Returns whether an accepted member has caught up, and serves no clients only because of its access settings.</summary>
    public static bool IsHeldBackByItsSettings(ServerStatus status, MemberStatus member) =>
        member is { Mode: "", HasOtherDisk: false, IsBehind: false, Lag: 0 }
        && status.Problems.Any(static problem => problem.Is(ProblemKinds.SettingsDiffer)
            && problem.ExpectedWhileChanging.Any(static key => key is "quorate.closed" or "skipACL"));

    /// <summary>
    /// Rejects a member's new peer address if a test connection (<paramref name="fault"/>) found a different server there. Returns null if
    /// the address may be used.
    /// </summary>
    public static ChangeObstacle? CheckNewAddress(ServerStatus status, Member server, PeerFault? fault)
    {
        if (fault is PeerFault.WrongMember && status.Members.All(member => member.PeerAddress != server.PeerAddress))
            return new(
                $"Server {server.Id} is already a member, but a server with a different id responds at {server.PeerAddress}.",
                "To add that server, use the id in its myid. To move the member there, stop that server first.");

        // If two processes have the same id, peers prefer the one at the address in the member list. Listing the duplicate's address would
        // therefore lock out the working member.
        var takesPart = Find(status, server) is { IsConnected: true, HasOtherDisk: false, HasOtherEnsemble: false };
        if (fault is PeerFault.DuplicateId && takesPart)
            return new(
                $"Member {server.Id} is running, but another server with the same id responds at {server.PeerAddress}.",
                "To add a new member, put an unused id in its myid and server line, and restart it. To replace the existing member, "
                + "stop that member first.");
        return null;
    }

    /// <summary>Explains why the leader has refused to add servers.</summary>
    public static ChangeObstacle ExplainRefusal(ServerStatus status, IEnumerable<ServerSpec> joining)
    {
        var voters = joining.Where(static server => !server.IsObserver).Select(static server => (int)server.Member.Id.Value).ToList();
        var absent = status.Members.FirstOrDefault(member => member is { IsObserver: true, Mode: null } && voters.Contains(member.Id));
        if (absent is not null)
            return new("An observer must be running to become a voter.", MemberRules.Explain(absent, status) ?? "");

        var hasNewVoter = voters.Exists(id => !status.Members.Any(member => member.Id == id && !member.IsObserver));
        if (!hasNewVoter)
            return TooFewVoters;
        return new(
            "A new voter is not connected or is still catching up, or too few voters are healthy.",
            "It may have a different secret, data of its own, or a firewall between it and the leader. "
            + $"Run quorate status on its machine. {IfAlone}");
    }

    /// <summary>Describes a member that cannot be reached at its new peer address after a membership change.</summary>
    public static ChangeObstacle AddedMemberUnreached(ServerStatus status, Member server, ProbeFailure failure)
    {
        var detail = $"Member {server.Id} cannot be reached at {server.PeerAddress}: {failure.Why}.";
        if (Find(status, server)?.Host is { } host)
            return new(detail, ReportOf(host));
        return new(detail, failure.Remedy ?? "If it is down, start it.");
    }

    /// <summary>Returns why a newly added member is not fully participating; null if it is.</summary>
    public static ChangeObstacle? CheckAdded(ServerStatus status, MemberStatus member)
    {
        var hasOtherData = member.HasOtherDisk || member.HasOtherEnsemble || member.SharesDiskIdWith is not null;
        var lacksLinks = member is { IsConnected: false } or { NotConnectedTo: [_, ..] } or { NotReachedBy: [_, ..] };
        if (hasOtherData || lacksLinks)
            return MemberRules.Check(member, status) is { } problem
                ? ChangeObstacle.Of(problem)
                : new($"Member {member.Id} is not connected to all other members.");
        if (member.Host?.IsStuck() == true)
            return new($"Server {member.Id} is now a member, but its disk is full or failing.", "See: quorate status");
        return null;
    }

    /// <summary>
    /// Checks that a newly added member listens on the client address in its server line. Returns the problem, or null if there is none.
    /// </summary>
    /// <remarks>
    /// This relies on the member's own report instead of a test connection, because a firewall may block its client port from this machine.
    /// </remarks>
    public static ChangeObstacle? CheckClientPort(ServerStatus status, Member server)
    {
        var host = Find(status, server)?.Host;
        if (host is null && status.Upgrade is { IsMixed: false })
            return new($"Member {server.Id} has not reported its disk and port status.", "Run quorate status on its machine.");
        if (server.ClientAddress is "")
            return null;
        if (host?.ListensAt(server.ClientAddress) == false)
            return new($"Member {server.Id} is not listening for clients at {server.ClientAddress}.", ReportOf(host));
        if (host is { Clients: null, SecureClients: { } secure } && PortOf(secure) != PortOf(server.ClientAddress))
            return new($"Member {server.Id} listens for clients only at {secure}, with TLS.", $"Specify that port. {ReportOf(host)}");
        return null;
    }

    /// <summary>
    /// Returns the server lines needed to roll back a membership change: the previous line of each member whose addresses worked before
    /// <paramref name="joining"/> replaced them.
    /// </summary>
    public static IEnumerable<ServerSpec> LinesToRestore(ServerStatus before, IEnumerable<ServerSpec> joining)
    {
        foreach (var next in joining.Select(static server => server.Member))
        {
            if (Find(before, next) is not { HasOtherDisk: false, HasOtherEnsemble: false, NotReachedBy: [], Host: { } host } member)
                continue;
            if (host.Clients is not null && !MemberListPorts.IsBoundAt(host.Clients, member.ClientAddress))
                continue;

            var former = next with { PeerAddress = member.PeerAddress, ClientAddress = member.ClientAddress };
            if (former != next)
                yield return new(former, member.IsObserver);
        }
    }

    /// <summary>Returns the status of the member with the same id as <paramref name="server"/>; null if there is none.</summary>
    public static MemberStatus? Find(ServerStatus status, Member server) =>
        status.Members.FirstOrDefault(member => member.Id == server.Id.Value);

    /// <summary>Whether /zookeeper/config has client addresses, which Curator uses instead of its connection string.</summary>
    public static bool PublishesClientAddresses(ServerStatus status) => status.Members.All(static member => member.ClientAddress is not "");

    public static string PortOf(string address) => address.Split(':')[^1];

    private static string ReportOf(HostStatus host) =>
        host.Problems is [_, ..] problems ? $"It reports: {string.Join(' ', problems)}" : "";
}
