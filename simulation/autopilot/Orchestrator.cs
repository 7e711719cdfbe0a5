namespace Quorate.Simulation;

/// <summary>What surrounds servers with an autopilot: a file of wanted members for each, and disks that are taken out and put in.</summary>
/// <remarks>
/// In the calm phase all servers get the list that was written last, and run at its addresses. The only help for the autopilot is the one
/// that the guides ask for: a disk that came back after it was replaced is emptied, an address that the leader reports is taken back, and
/// servers that wrong addresses have left without a leader get correct lines.
/// </remarks>
internal sealed class Orchestrator
{
    /// <summary>The seconds without a leader after which the operator looks for wrong addresses.</summary>
    private const int LeaderlessTicksMax = 10;

    private sealed record RemovedDisk(ulong DiskId, (DiskFile Name, byte[] Bytes)[] Files);

    private sealed class Machine(IReadOnlyList<WantedLine> founders)
    {
        /// <summary>The servers in the last usable file.</summary>
        public IReadOnlyList<WantedLine> Lines { get; set; } = founders;
        public bool IsFileUsable { get; set; } = true;
        public bool NamesFounders { get; set; } = true;

        /// <summary>The line with which the server last started, and at whose address it runs; null if that start was refused.</summary>
        public EnsembleMember? Own { get; set; }
        public bool IsRefused { get; set; }

        /// <summary>The id of the server's disk; 0 until the disk belongs to the ensemble.</summary>
        public ulong DiskId { get; set; }
        public RemovedDisk? Removed { get; set; }
    }

    private readonly World _world;
    private readonly Machine[] _machines;
    private IReadOnlyList<WantedLine> _newest;
    private int _leaderlessTicks;

    public Orchestrator(World world)
    {
        _world = world;
        var founders = world.Scenario.Ids.SkipLast(world.Scenario.Spares);
        _newest = [.. founders.Select(id => new WantedLine(id, IsObserver: id.Value > world.Scenario.Members))];
        _machines = [.. world.Scenario.Ids.Select(_ => new Machine(_newest))];
        foreach (var id in world.Scenario.Ids)
            world.AddressBook.Place(new WantedLine(id).ToLine());
    }

    /// <summary>Reads the file and the folder as a starting process does. Returns false if it refuses to start.</summary>
    public bool TryFindOwnLine(MemberComputer member)
    {
        var machine = _machines[member.Node];
        // About half of the servers have no myid file, like a pod.
        ServerId? id = _world.Scenario.Choice($"myid {member.Id}").Below(2) == 0 ? member.Id : null;
        machine.Own = machine.IsFileUsable ? StartRule.FindOwnLine(LinesOf(machine), id, WantedLine.HostOf(member.Id), ReadFolder) : null;
        machine.IsRefused = machine.Own is null;
        if (machine.Own is { } own)
            _world.AddressBook.Place(own);
        if (machine.IsFileUsable)
            _world.AutopilotRule?.Starts(member, machine.DiskId, machine.Own);
        _world.QuorumHealth.Update();
        return !machine.IsRefused;

        FolderMembers ReadFolder()
        {
            var members = new FolderMembers();
            member.Disk.ReadAtOnce(members.Reader);
            return members;
        }
    }

    /// <summary>Returns whether a server is down because neither its file nor its folder names it.</summary>
    public bool HasNoLine(MemberComputer member) =>
        _machines[member.Node] is { IsRefused: true, IsFileUsable: true } machine && !machine.Lines.Any(line => line.Id == member.Id);

    /// <summary>Returns the settings for a start that has found its line.</summary>
    public Settings Configure(MemberComputer member)
    {
        var machine = _machines[member.Node];
        var lines = LinesOf(machine);
        return member.Settings with
        {
            Ensemble = [.. lines.Union([machine.Own!]).OrderBy(static line => line.Id.Value)],
            MayFoundEnsemble = machine.NamesFounders && lines.Contains(machine.Own!),
            IsOwnLineStored = !lines.Contains(machine.Own!),
            MembersFile = "members",
            TracksReadiness = true,
        };
    }

    /// <summary>Changes the file of a server. Without a voter, the file is malformed.</summary>
    public void WriteFile(MemberComputer member, IReadOnlyList<WantedLine> wanted)
    {
        if (_world.HistoryCheckers.CommittedHistory.Last == LogIndex.Zero)
            return;   // the founders need their file until the ensemble exists
        var machine = _machines[member.Node];
        machine.IsFileUsable = wanted.Any(static line => !line.IsObserver);
        if (machine.IsFileUsable)
        {
            machine.Lines = _newest = wanted;
            machine.NamesFounders = false;
        }
        Inform(member);
        StartIfRefused(member);
    }

    public void InsertNewDisk(MemberComputer member) => Exchange(member, new(DiskId: 0, Files: []));

    public void InsertOldDisk(MemberComputer member)
    {
        if (_machines[member.Node].Removed is { } old)
            Exchange(member, old);
    }

    public void Stepped(MemberComputer member)
    {
        if (member.Server!.Identity is { Ensemble: not 0 } identity)
            _machines[member.Node].DiskId = identity.DiskId;
    }

    /// <summary>Does what hosts and their supervisors do each second.</summary>
    public void Tick()
    {
        if (_world.Phase >= Phase.Calm)
        {
            TakeBackReportedAddresses();
            CorrectLinesWithoutLeader();
        }
        foreach (var member in _world.Members)
        {
            if (_world.Phase < Phase.Calm)
            {
                Inform(member);
                continue;
            }
            WriteFile(member, _newest);
            if (HasReplacedDisk(member))
                InsertNewDisk(member);
            if (IsMisplaced(member))
                Restart(member);
        }
    }

    /// <summary>Says what the autopilot has yet to do; null if the members are as wanted, each with its present disk.</summary>
    public string? Unrest()
    {
        if (_world.Leader?.Server?.Membership is not { } membership)
            return null;
        var lines = membership.Members.Select(
            member => new EnsembleMember(member.Id, member.PeerAddress, member.ClientAddress, membership.IsObserver(member.Id)));
        if (membership.IsJoint || !lines.ToHashSet().SetEquals(_newest.Select(static line => line.ToLine())))
            return $"The members are {membership}, but {string.Join(' ', _newest)} are wanted.";
        return membership.Members.Find(member => !HasItsDisk(member)) is { } lost ? $"The disk of member {lost.Id} is not accepted." : null;
    }

    private static EnsembleMember[] LinesOf(Machine machine) => [.. machine.Lines.Distinct().Select(static line => line.ToLine())];

    private static Membership MembersOf(EnsembleMember[] lines)
    {
        var byRole = lines.ToLookup(static it => it.IsObserver, static it => new Member(it.Id, it.PeerAddress, it.ClientAddress));
        return new([.. byRole[false]], [.. byRole[true]]);
    }

    private static void Restart(MemberComputer member)
    {
        member.ForceDown(mode: null);
        member.AllowUp();
    }

    /// <summary>Stands for a supervisor, which tries again and again. Only a changed file can change the result.</summary>
    private void StartIfRefused(MemberComputer member)
    {
        if (_machines[member.Node].IsRefused)
            member.Start();
    }

    private void Inform(MemberComputer member)
    {
        if (!member.IsUp)
            return;
        var machine = _machines[member.Node];
        var reached = member.Server!.Contacts.Where(IsAtAddress).Select(static contact => contact.Id.Value);
        member.Request(OperatorRequest.WantMembers, MembersOf(machine.IsFileUsable ? LinesOf(machine) : []).Encode());
        member.Request(OperatorRequest.ConfirmAddresses, [.. reached]);
    }

    private bool IsAtAddress(EnsembleMember line) => _machines[_world.NodeOf(line.Id)].Own?.PeerAddress == line.PeerAddress;

    private bool IsMisplaced(MemberComputer member) =>
        member.IsUp && _newest.Any(line => line.Id == member.Id && !IsAtAddress(line.ToLine()));

    /// <summary>
    /// Restarts all servers at their listed addresses, and with lines for all, if members that are elsewhere have found no leader
    /// (hosts/docs/operating/recovery.md#lost-majority).
    /// </summary>
    private void CorrectLinesWithoutLeader()
    {
        _leaderlessTicks = _world.Leader is null ? _leaderlessTicks + 1 : 0;
        var listed = _world.Members.SelectMany(static member => member.Server?.Membership.Members ?? []);
        if (_leaderlessTicks < LeaderlessTicksMax || listed.All(_world.AddressBook.HasRightAddress))
            return;
        _leaderlessTicks = 0;
        _newest = [.. _newest.Select(AtListedAddress)];
        WantedLine[] all = [.. _world.MemberIds.Select(id => AtListedAddress(new(id)))];
        foreach (var member in _world.Members)
        {
            _machines[member.Node].Lines = all;
            Restart(member);
        }
    }

    private WantedLine AtListedAddress(WantedLine line)
    {
        var moved = line with { HasMoved = true };
        return _world.AddressBook.Listed.Find(line.Id)?.PeerAddress == moved.ToLine().PeerAddress ? moved : line with { HasMoved = false };
    }

    /// <summary>Gives members their listed addresses again, if the leader reports that the file is not followed.</summary>
    private void TakeBackReportedAddresses()
    {
        if (_world.Leader?.Server is not { } leader)
            return;
        _newest = [.. _newest.Select(line => IsReported(line) ? line with { HasMoved = !line.HasMoved } : line)];

        bool IsReported(WantedLine line) => leader.MovedMembers.Exists(
            member => member.Id == line.Id && member.PeerAddress != line.ToLine().PeerAddress);
    }

    private void Exchange(MemberComputer member, RemovedDisk next)
    {
        if (!KeepsMajorityWithout(member.Id))
            return;
        var machine = _machines[member.Node];
        member.ForceDown(CrashMode.Lose);
        machine.Removed = new(machine.DiskId, member.Disk.Flushed());
        machine.DiskId = next.DiskId;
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

    private bool HasItsDisk(Member member) => member.DiskId != 0 && member.DiskId == _machines[_world.NodeOf(member.Id)].DiskId;

    private bool HasReplacedDisk(MemberComputer member)
    {
        var listed = _world.Leader?.Server?.Membership.Find(member.Id);
        return listed is { DiskId: not 0 } && _machines[member.Node].DiskId != 0 && !HasItsDisk(listed);
    }
}
