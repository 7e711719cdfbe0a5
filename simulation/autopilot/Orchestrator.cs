namespace Quorate.Simulation;

/// <summary>What surrounds servers with an autopilot: a file of wanted members for each, and disks that are taken out and put in.</summary>
/// <remarks>
/// In the calm phase all servers get the list that was written last. The only help for the autopilot is the one that the guide asks for:
/// a disk that came back after it was replaced is emptied.
/// </remarks>
internal sealed class Orchestrator
{
    private sealed record RemovedDisk(ulong Birth, (DiskFile Name, byte[] Bytes)[] Files);

    private sealed class Machine(IReadOnlyList<ServerId> founders)
    {
        /// <summary>The servers in the last usable file.</summary>
        public IReadOnlyList<ServerId> Lines { get; set; } = founders;
        public bool IsFileUsable { get; set; } = true;
        public bool NamesFounders { get; set; } = true;

        /// <summary>The birth id of its disk; 0 until that belongs to the ensemble.</summary>
        public ulong Birth { get; set; }
        public RemovedDisk? Removed { get; set; }
    }

    private readonly World _world;
    private readonly Machine[] _machines;
    private IReadOnlyList<ServerId> _newest;

    public Orchestrator(World world)
    {
        _world = world;
        _newest = [.. world.Scenario.Ids.Take(world.Scenario.Members)];
        _machines = [.. world.Scenario.Ids.Select(_ => new Machine(_newest))];
    }

    /// <summary>Returns the settings for a start. A real server needs its own line; here it is added, so that more servers run.</summary>
    public Settings Configure(MemberComputer member)
    {
        var machine = _machines[member.Node];
        var lines = MembersOf(machine.Lines.Append(member.Id)).Members;
        return member.Settings with
        {
            Ensemble = [.. lines.Select(static line => new EnsembleMember(line.Id, line.PeerAddress, line.ClientAddress))],
            MayFoundEnsemble = machine.NamesFounders && machine.Lines.Contains(member.Id),
            MembersFile = "members",
            TracksReadiness = true,
        };
    }

    /// <summary>Changes the file of a server. Without servers, the file is malformed.</summary>
    public void WriteFile(MemberComputer member, IReadOnlyList<ServerId> wanted)
    {
        if (_world.HistoryCheckers.CommittedHistory.Last == LogIndex.Zero)
            return;   // the founders need their file until the ensemble exists
        var machine = _machines[member.Node];
        machine.IsFileUsable = wanted.Count > 0;
        if (machine.IsFileUsable)
        {
            machine.Lines = _newest = wanted;
            machine.NamesFounders = false;
        }
        Inform(member);
    }

    public void InsertNewDisk(MemberComputer member) => Exchange(member, new(Birth: 0, Files: []));

    public void InsertOldDisk(MemberComputer member)
    {
        if (_machines[member.Node].Removed is { } old)
            Exchange(member, old);
    }

    public void Stepped(MemberComputer member)
    {
        if (member.Server!.Identity is { Ensemble: not 0 } identity)
            _machines[member.Node].Birth = identity.Birth;
    }

    /// <summary>Does what hosts do each second.</summary>
    public void Tick()
    {
        foreach (var member in _world.Members)
        {
            if (_world.Phase != Phase.Calm)
            {
                Inform(member);
                continue;
            }
            WriteFile(member, _newest);
            if (HasReplacedDisk(member))
                InsertNewDisk(member);
        }
    }

    /// <summary>Says what the autopilot has yet to do; null if the wanted servers are the members, each with its present disk.</summary>
    public string? Unrest()
    {
        if (_world.Leader?.Server?.Membership is not { } membership)
            return null;
        if (membership.IsJoint || !_newest.ToHashSet().SetEquals(membership.Members.Select(static member => member.Id)))
            return $"The members are {membership}, but {string.Join(' ', _newest)} are wanted.";
        return membership.Members.Find(member => !HasItsDisk(member)) is { } lost ? $"The disk of member {lost.Id} is not accepted." : null;
    }

    private static Membership MembersOf(IEnumerable<ServerId> ids) =>
        new([.. ids.Distinct().Select(static id => new Member(id, $"10.0.0.{id}:2888:3888", $"10.0.0.{id}:2181"))], []);

    private void Inform(MemberComputer member)
    {
        if (!member.IsUp)
            return;
        var machine = _machines[member.Node];
        member.Request(OperatorRequest.WantMembers, MembersOf(machine.IsFileUsable ? machine.Lines : []).Encode());
        member.Request(OperatorRequest.ConfirmAddresses, [.. _world.MemberIds.Select(static id => id.Value)]);
    }

    private void Exchange(MemberComputer member, RemovedDisk next)
    {
        if (!KeepsMajorityWithout(member.Id))
            return;
        var machine = _machines[member.Node];
        member.ForceDown(CrashMode.Lose);
        machine.Removed = new(machine.Birth, member.Disk.Flushed());
        machine.Birth = next.Birth;
        member.Wipe();
        member.AllowUp();   // the first reason to be down still holds
        member.Disk.Load(next.Files);
        member.AllowUp();
    }

    /// <summary>Returns whether each membership that may be or become the last one has a majority of other disks.</summary>
    private bool KeepsMajorityWithout(ServerId id)
    {
        // A confirmation that is on its way can still make this disk a part of the next majority.
        if (_world.Leader is not { Server: { Leads: true, HasPendingReconfig: false } server } leader)
            return false;
        var isOutdated = _world.HistoryCheckers.CommittedHistory.Last > leader.AppliedIndex;
        return !isOutdated && HasMajority(server.Membership) && HasMajority(server.Raft.AppliedMembership);

        bool HasMajority(Membership membership) => membership.SpareVoters(voter => voter.Id != id && HasItsDisk(voter)) >= 0;
    }

    private bool HasItsDisk(Member member) => member.Birth != 0 && member.Birth == _machines[_world.NodeOf(member.Id)].Birth;

    private bool HasReplacedDisk(MemberComputer member)
    {
        var listed = _world.Leader?.Server?.Membership.Find(member.Id);
        return listed is { Birth: not 0 } && _machines[member.Node].Birth != 0 && !HasItsDisk(listed);
    }
}
