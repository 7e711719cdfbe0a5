namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks for resource leaks. After all other checks, the clients exit and an operator closes their sessions. Each serving member must then
/// return to its baseline, in which it holds no per-client state (kernel/docs/design/invariants.md#the-baseline).
/// </summary>
internal sealed class Baseline(World world) : Checker
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);

    private readonly IReadOnlyList<SnapshotPointer>[] _snapshotsAtStart = new IReadOnlyList<SnapshotPointer>[world.Scenario.Servers];

    /// <inheritdoc/>
    public override void Started(ServerId member)
    {
        var node = world.NodeOf(member);
        _snapshotsAtStart[node] = DurableLog.SnapshotsNamedOn(world.Members[node].Disk);
    }

    /// <summary>Stops all clients, and waits until the members have released all client state. The cluster must have converged.</summary>
    public void Run()
    {
        var served = world.Members.Where(IsServingMember).ToList();
        world.Checkers.Write("all clients exit, and an operator closes their sessions.");
        foreach (var client in world.Actors)
            client.ExitForGood();

        // The deadline allows for state that only a timeout releases: unfinished handshakes, keep-alives of throttled sessions, and a
        // snapshot transfer to a member that stays down.
        var timeouts = world.Members.Max(static member => member.Settings.MinSessionTimeout + member.Settings.HandshakeTimeout);
        var due = world.Now + timeouts + Kernel.Members.FollowerCatchUp.ResumeTimeout + world.Liveness.RestLimit;
        string? leftover;
        do
        {
            CloseConnectionsAndSessions();
            if (!world.RunUntil(world.Now + CheckInterval))
                return;
            leftover = world.Members.Where(IsServingMember).Select(FindLeftover).FirstOrDefault(static text => text is not null);
            leftover ??= FindOutage(served);
        }
        while (leftover is not null && world.Now < due);
        if (leftover is not null)
            Report(leftover);
    }

    /// <summary>
    /// Stops every connected client, including those of the healed phase, and expires all sessions. Call it repeatedly, because handshakes
    /// in flight still open sessions.
    /// </summary>
    private void CloseConnectionsAndSessions()
    {
        foreach (var link in world.Network.Clients.ToList())
            link.Client.ExitForGood();
        if (world.Leader is not { Server.Machine.Sessions: var sessions } leader)
            return;
        Span<byte> id = stackalloc byte[sizeof(long)];
        for (var row = 0; row < sessions.Rows; row++)
        {
            var session = sessions.Peek(row).Id;
            if (session == SessionId.None)
                continue;
            BinaryPrimitives.WriteInt64LittleEndian(id, session.Value);
            leader.Ask(OperatorRequest.ExpireSession, id);
        }
    }

    /// <summary>
    /// Returns a violation message if the cluster has no leader or one of the given members has stopped serving; otherwise null. Only
    /// serving members are checked for leaks, so an outage could otherwise hide one.
    /// </summary>
    private string? FindOutage(List<MemberComputer> served)
    {
        if (world.Leader is not { Server.Membership: var membership })
            return "All clients have left, and the cluster has no leader.";
        var lost = served.Find(member => membership.Find(member.Id) is not null && !IsServingMember(member));
        return lost is null ? null : $"All clients have left, and {lost.Name} no longer serves.";
    }

    private static bool IsServingMember(MemberComputer member) =>
        member.Server is { State: ServerState.Serving, WritesAreStopped: false, Raft.IsMember: true };

    /// <summary>
    /// Returns the corrupt snapshots that a member's recovery has skipped. Recovery must not delete a file that the superblock names, so
    /// they stay until a newer snapshot replaces them.
    /// </summary>
    private IEnumerable<DiskFile> SkippedSnapshots(MemberComputer member)
    {
        if (!member.Disk.Corruption.HasHappened)
            return [];
        var named = DurableLog.SnapshotsNamedOn(member.Disk);
        return _snapshotsAtStart[member.Node].Where(found => named.All(kept => kept.Number < found.Number))
            .Select(static found => new DiskFile(DiskFileKind.Snapshot, found.Number));
    }

    private string? FindLeftover(MemberComputer member)
    {
        try
        {
            member.CheckBaseline(excused: SkippedSnapshots(member));
            return null;
        }
        catch (BrokenInvariantException e)
        {
            return $"All clients have left, but {member.Name} does not return to its baseline. {StateInvariants.Describe(e)}";
        }
    }
}
