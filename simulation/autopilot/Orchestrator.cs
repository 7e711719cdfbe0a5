namespace Quorate.Simulation;

/// <summary>
/// Simulates the orchestrator and operator of servers that use the autopilot: it writes their members files and swaps their disks.
/// </summary>
/// <remarks>
/// Once fault injection ends, all servers get the latest desired member list, and run at the addresses in it. The simulated operator
/// intervenes only as the guides instruct: it wipes an old disk that reappears after being replaced, reverts an address change that the
/// leader declines to apply, and corrects the members files if wrong addresses have left the cluster without a leader.
/// </remarks>
internal sealed class Orchestrator
{
    /// <summary>The seconds without a leader after which the operator looks for wrong addresses.</summary>
    private const int LeaderlessTicksMax = 10;

    private sealed record RemovedDisk(ulong DiskId, (DiskFile Name, byte[] Bytes)[] Files);

    private sealed class Machine(IReadOnlyList<WantedLine> founders)
    {
        /// <summary>The servers listed in the last valid members file on this machine.</summary>
        public IReadOnlyList<WantedLine> Lines { get; set; } = founders;
        public bool IsFileUsable { get; set; } = true;
        public bool NamesFounders { get; set; } = true;

        /// <summary>
        /// The <c>server.N</c> line that the server identified as its own when it last started, which determines where it listens. Null if
        /// it refused to start.
        /// </summary>
        public EnsembleMember? Own { get; set; }
        public bool IsRefused { get; set; }

        /// <summary>The id of the server's disk, or 0 if the server has not yet joined the cluster with this disk.</summary>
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

    /// <summary>
    /// Finds the <c>server.N</c> line that describes the given starting server, in its members file or its data directory. Returns false if
    /// there is none, in which case the server refuses to start.
    /// </summary>
    public bool TryFindOwnLine(MemberComputer member)
    {
        var machine = _machines[member.Node];
        // About half of the servers have no myid file, like a Kubernetes pod, and must identify themselves by host name.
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

    /// <summary>Returns whether a server is down because neither its members file nor its data directory lists it.</summary>
    public bool HasNoLine(MemberComputer member) =>
        _machines[member.Node] is { IsRefused: true, IsFileUsable: true } machine && !machine.Lines.Any(line => line.Id == member.Id);

    /// <summary>Returns a server's startup settings, after <see cref="TryFindOwnLine"/> has succeeded.</summary>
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

    /// <summary>
    /// Replaces the given server's members file with <paramref name="wanted"/>. A list without any voter stands for a malformed file.
    /// </summary>
    public void WriteFile(MemberComputer member, IReadOnlyList<WantedLine> wanted)
    {
        if (_world.HistoryCheckers.CommittedHistory.Last == LogIndex.Zero)
            return;   // Leave the file unchanged until the cluster has formed, because the initial members need it to bootstrap.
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

    /// <summary>
    /// Runs once per second, and passes each server its members file, as a real host does. After fault injection has ended, it also makes
    /// the operator's repairs.
    /// </summary>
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

    /// <summary>
    /// Describes the autopilot's remaining work; null if the membership has the desired members with their current disks.
    /// </summary>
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

    /// <summary>
    /// Starts the given server if its last start was refused. This stands in for a supervisor that retries continuously, because a retry
    /// can succeed only after the members file has changed.
    /// </summary>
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
    /// If members at wrong addresses have left the cluster without a leader, restarts all servers at their listed addresses with a complete
    /// members file (hosts/docs/operating/recovery.md#lost-majority).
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

    /// <summary>
    /// Reverts a member's address in the desired list if the leader reports that it differs from the membership, because the autopilot
    /// never changes a member's address.
    /// </summary>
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
        // Wipe calls ForceDown itself, so undo that call. The ForceDown above still keeps the server down while the disk is loaded.
        member.AllowUp();
        member.Disk.Load(next.Files);
        member.AllowUp();
    }

    /// <summary>Returns whether both the latest and the applied membership keep a majority without this server's disk.</summary>
    private bool KeepsMajorityWithout(ServerId id)
    {
        // Answer no while a reconfig is pending, because the next membership might need this server's disk for its majority.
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
