namespace Quorate.Simulation;

/// <summary>
/// The servers that stay down during the calm phase of a run with reconfigs. A scenario cannot predict the membership at that point, so a
/// server is restarted as soon as any membership known to a running server needs it for a quorum.
/// </summary>
internal sealed class AbsentServers(World world)
{
    private readonly List<MemberComputer> _absent = [];

    public int Count => _absent.Count;

    public bool Contains(MemberComputer server) => _absent.Contains(server);

    /// <summary>
    /// Takes down the servers listed in <c>Scenario.Absent</c>. In half of the seeds, also queues a reconfig that removes one of them from
    /// the cluster.
    /// </summary>
    public void Leave()
    {
        var chance = world.Scenario.Choice("absent servers");
        foreach (var server in world.Members.Where(server => world.Scenario.Absent.Contains(server.Id)).Except(_absent))
        {
            _absent.Add(server);
            world.Checkers.Write($"member {server.Id} stays down while it is not needed.");
            server.ForceDown(chance.Below(2) == 0 ? CrashMode.Tear : null);
        }
        if (_absent is [var first, ..] && chance.Below(2) == 0)
            world.ReconfigQueue.Add(MemberChange.Remove, [first.Id]);
    }

    public void ReturnNeeded()
    {
        while (_absent.Find(IsNeeded) is { } needed)
            Return(needed);
    }

    public void ReturnAll()
    {
        while (_absent.Count > 0)
            Return(_absent[0]);
    }

    private void Return(MemberComputer server)
    {
        _absent.Remove(server);
        world.Checkers.Write($"member {server.Id} returns.");
        server.AllowUp();
    }

    private bool IsNeeded(MemberComputer absent)
    {
        // Every server counts as needed in two cases: a cluster that bootstraps after a restore or import needs all its initial members,
        // and a required reconfig may have to re-add any server.
        if (world.Scenario.HasCutovers || world.ReconfigQueue.IsRequired)
            return true;
        var known = world.Members.Where(HasData)
            .SelectMany(static server => new[] { server.Server!.Membership, server.Server.Raft.AppliedMembership }).ToList();
        return known.Count == 0 || known.Exists(membership => membership.IsVoter(absent.Id) && membership.SpareVoters(IsPresent) < 0);
    }

    private static bool HasData(MemberComputer server) =>
        server is { IsUp: true, IsReading: false, Server.Membership.Members.Count: > 0 } && server.AppliedIndex > LogIndex.Zero;

    private bool IsPresent(Member voter)
    {
        var server = world.Members[world.NodeOf(voter.Id)];
        if (Contains(server))
            return false;
        if (server is not { IsUp: true, IsReading: false })
            return true;
        // A voter that was added while it was down has no disk id, and cannot vote until a leader has recorded one.
        return voter.DiskId != 0 && voter.Matches(server.Server!.Identity.DiskId);
    }
}
