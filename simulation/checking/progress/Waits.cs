namespace Quorate.Simulation.Checking;

/// <summary>What a member or a client is waiting for, and when it last made progress.</summary>
internal sealed record Wait(string Text, TrueTime Since);

/// <summary>
/// Builds the explanations in liveness failure reports. What a client is waiting for is inferred from its network traffic, so client
/// programs need no instrumentation.
/// </summary>
internal static class Waits
{
    private const int ListedMax = 10;

    public static string Text(IReadOnlyList<Wait> waits)
    {
        var listed = string.Join("; ", waits.Take(ListedMax).Select(static wait => $"since {wait.Since} {wait.Text}"));
        return waits.Count > ListedMax ? $"{listed}; and {waits.Count - ListedMax} more" : listed;
    }

    /// <summary>
    /// Appends the cluster's voting state to the given violation message: which members are repairing a corrupt log, and which membership
    /// each member uses. All running members are listed, because the stuck member is often not the one that withholds its vote.
    /// </summary>
    public static string WithVotingState(string finding, World world)
    {
        var running = Array.FindAll(world.Members, static member => member is { IsListening: true, IsReading: false });
        var repairs = running.Where(static member => !member.Server!.Raft.IsIntact).Select(RepairText);
        var memberships = running.GroupBy(static member => member.Server!.Membership.ToString(), static member => member.Id);
        return string.Join(' ', repairs.Concat(memberships.Select(MembershipText)).Prepend(finding));
    }

    /// <summary>Returns why a member has not caught up with the leader, or null if it has.</summary>
    public static Wait? Of(MemberComputer member, World world) =>
        Obstacle(member, world.Leader) is { } obstacle ? new($"{member.Name} {obstacle}", member.ProgressedAt) : null;

    /// <summary>Describes what the given unfinished client is waiting for.</summary>
    public static Wait Of(ClientComputer client, int number, World world)
    {
        if (client is DotnetComputer { Awaited: { } awaited })
            return awaited;   // a .NET client runs several tasks, and its traffic does not show which one is stuck
        var history = world.HistoryCheckers.History;
        var requests = history.Operations.Where(it => it.Client == number && it.Request.Op != OpCode.Ping).ToList();
        if (requests.Find(static it => it.Outcome == OperationOutcome.Open) is { } open)
            return Of(open);
        var change = history.Sessions.LastOrDefault(seen => seen.Client == number);
        if (change is not { What: SessionChange.Connected })
            return new($"{client.Name} waits for a member to accept its session", change?.At ?? TrueTime.Start);
        if (requests.FindLast(request => AwaitsEvent(request, change.Session, world)) is { } watch)
            return new($"{client.Name} waits for a change of {watch.Request.Path}{OwnerOf(watch.Request.Path, world)}", watch.Returned);
        if (requests.Count == 0)
            return new($"{client.Name} is connected, but has sent no request", change.At);
        return new($"{client.Name} waits for no reply or event, but has sent nothing after {requests[^1]}", requests[^1].Returned);
    }

    public static Wait Of(Operation open) => new($"{open} waits for its reply", open.Called);

    private static string RepairText(MemberComputer member)
    {
        var end = member.Server!.LogEnd;
        var target = member.Server.Raft.VotingPosition.Index;
        return target > end
            ? $"Member {member.Id} is under repair, and lacks entries {end.Next} to {target}."
            : $"Member {member.Id} is under repair.";
    }

    private static string MembershipText(IGrouping<string, ServerId> members) => members.Count() == 1
        ? $"Member {members.First()} counts votes by the membership [{members.Key}]."
        : $"Members {string.Join(", ", members)} count votes by the membership [{members.Key}].";

    private static string? Obstacle(MemberComputer member, MemberComputer? leader)
    {
        if (!member.IsUp)
            return member.Failure is { } failure ? $"is down after this error: {failure.TrimEnd('.')}" : "is down";
        if (member.IsReading)
            return "is reading its disk";
        if (leader is null || member.KnownLeader == default)
            return $"waits for a leader, as {member.Role} of term {member.Term}";
        if ((member.KnownLeader, member.Term) != (leader.Id, leader.Term))
            return $"takes {member.KnownLeader} for the leader of term {member.Term}, while {leader.Name} leads term {leader.Term}";
        if (member.AppliedIndex < leader.AppliedIndex)
            return $"waits for the entries after {member.AppliedIndex}, while the leader has applied {leader.AppliedIndex}";
        if (member == leader && member.Server!.Membership.IsJoint)
            return "leads, and has not left a joint membership";
        return null;
    }

    /// <summary>Returns whether a request has set a watch that has not fired.</summary>
    private static bool AwaitsEvent(Operation read, SessionId session, World world)
    {
        if (read is not { Request: Request.Read { Watch: true }, Answer.Error: ErrorCode.Ok } || read.Session != session)
            return false;
        var hasFired = world.HistoryCheckers.History.Watches
            .Any(seen => seen.Client == read.Client && seen.Path == read.Request.Path && seen.At >= read.Returned);
        return !hasFired;
    }

    private static string OwnerOf(string path, World world)
    {
        var model = world.HistoryCheckers.CommittedHistory.Model;
        if (model.Find(path, model.Zxid) is not { } znode)
            return ", which no longer exists";
        var owner = world.HistoryCheckers.History.Sessions.FirstOrDefault(seen => seen.Session == znode.Owner);
        return znode.Owner == SessionId.None || owner is null ? "" : $", which belongs to session {znode.Owner} of client {owner.Client}";
    }
}
