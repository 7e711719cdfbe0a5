namespace Quorate.Simulation;

/// <summary>
/// Injects a scenario's faults and ends them on schedule. When the storm phase ends, all active faults end and any later ones are skipped.
/// </summary>
internal sealed class Nemesis(World world) : IEventTarget
{
    private sealed record ActiveFault(Fault Fault, List<Computer> Targets, List<(int From, int To)> Directions, List<int> FormerDrifts);

    private static readonly TimeSpan CrashWait = TimeSpan.FromMilliseconds(50), CrashWaitStep = TimeSpan.FromMicroseconds(700);

    private readonly List<ActiveFault?> _active = [];
    private readonly List<int?> _triggeredBy = [];    // the node whose flush or failpoint triggered the fault
    // For each fault, the value of CountOf when it began. If the count has grown since, the fault had an effect.
    private readonly List<long?> _countsBefore = [];
    private readonly List<bool> _hadEffect = [];
    // The effect count for faults that have no FaultClass of their own: the operator requests that could be carried out.
    private long _operatorRequests;
    private int _ended;                  // faults with a lower index have ended, or will never begin

    /// <summary>
    /// The last time at which a fault was active. An application's graceful shutdown does not count, because it impairs nothing else.
    /// </summary>
    public TrueTime LastFault { get => _active.Exists(static fault => fault is not null) ? world.Now : field; private set; }

    /// <summary>Whether any fault has begun.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>
    /// Schedules the given faults. They are numbered after those already added, and must match the order of the scenario's fault list.
    /// </summary>
    public void Add(IReadOnlyList<Fault> faults)
    {
        foreach (var fault in faults)
        {
            world.Events.Add(TrueTime.Start + fault.At, this, Begins, (ulong)_active.Count);
            _active.Add(null);
            _triggeredBy.Add(null);
            _countsBefore.Add(null);
            _hadEffect.Add(false);
        }
    }

    /// <summary>Schedules the end of a fault for the current time.</summary>
    public void EndNow(int number) => world.Events.Add(world.Now, this, Ends, (ulong)number);

    private const int Begins = 0, Ends = 1;

    /// <summary>The faults that had no effect, because their targets did not exist or nothing happened that they could change.</summary>
    public IReadOnlyList<Fault> IneffectiveFaults => [.. world.Scenario.Faults.Where((_, number) => !_hadEffect[number])];

    /// <inheritdoc/>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (what == Ends)
            End((int)subject);
        else if ((int)subject >= _ended)
            Begin((int)subject);
    }

    /// <summary>Ends all faults at the end of the storm.</summary>
    public void EndAll()
    {
        for (var i = _ended; i < _active.Count; i++)
        {
            End(i);
            CheckEffect(i);
        }
        _ended = _active.Count;
    }

    private void Begin(int number)
    {
        var fault = world.Scenario.Faults[number];
        if (fault.Period > TimeSpan.Zero)
            world.Events.Add(world.Now + fault.Period, this, Begins, (ulong)number);
        var targets = _triggeredBy[number] is { } trigger ? [trigger] : TargetsOf(fault);
        if (fault.IsCorruption)
            targets.RemoveAll(node => world.Computers[node] is MemberComputer member && !world.FaultAtlas.MayCorrupt(fault, member));
        if (targets.Count == 0)
            return;
        if ((fault.Cue != FaultCue.None || fault.Trigger is not null) && _triggeredBy[number] is null)
        {
            AwaitCue(number, targets);
            return;
        }
        if (fault.Kind == FaultKind.Crash && fault.Mode != CrashMode.Keep && _triggeredBy[number] is null && fault.Period == TimeSpan.Zero
            && WaitsForWrites(number, targets))
            return;
        world.Checkers.Write(FaultText.Print(fault));
        if (fault.Kind != FaultKind.Restart || MembersAt(targets).Any())
            LastFault = world.Now;
        HasBegun = true;
        _countsBefore[number] = CountOf(fault.Kind);
        var lasting = new ActiveFault(fault, [.. targets.SelectMany(world.ComputersAt)], Directions(fault, targets), []);
        world.DiagramData?.FaultBegan(number, fault, targets, lasting.Directions);
        foreach (var computer in lasting.Targets)
            Apply(lasting, computer);
        if (fault.MovesServers)
            world.Moves.Begin(fault.Kind, [.. MembersAt(targets).OrderBy(static member => member.Node)]);
        if (fault.Kind == FaultKind.Reconfig)
            world.ReconfigQueue.Add(fault.Change, [.. MembersAt(targets).Select(static member => member.Id)]);
        foreach (var (from, to) in lasting.Directions)
            Impair(fault, from, to);
        CheckEffect(number);
        if (fault.Kind == FaultKind.Rot)
            // Bit rot takes effect immediately or never. Stop comparing counts, so that a later fault's bit rot is not credited to this
            // one.
            _countsBefore[number] = null;
        world.QuorumHealth.Update();
        if (!fault.Lasts)
            return;
        _active[number] = lasting;
        world.Events.Add(world.Now + fault.Duration, this, Ends, (ulong)number);
    }

    /// <summary>Briefly postpones a crash until a target has unflushed writes to lose. Returns whether it was postponed.</summary>
    private bool WaitsForWrites(int number, List<int> targets)
    {
        if (world.Now - (TrueTime.Start + world.Scenario.Faults[number].At) > CrashWait)
            return false;
        if (MembersAt(targets).Any(static member => member.IsUp && member.Disk.HasUnflushed))
            return false;
        world.Events.Add(world.Now + CrashWaitStep, this, Begins, (ulong)number);
        return true;
    }

    /// <summary>
    /// Defers the given fault until one of its targets performs the triggering flush or reaches the triggering failpoint.
    /// </summary>
    private void AwaitCue(int number, List<int> targets)
    {
        var fault = world.Scenario.Faults[number];
        foreach (var member in MembersAt(targets))
            if (fault.Trigger is { } point)
                member.Switches.Await(point, () => TryTrigger(number, member));
            else
                member.Disk.AwaitFlush(fault.Cue, fault.FileKind, () => TryTrigger(number, member));
    }

    /// <summary>
    /// Begins a fault whose trigger has fired, unless it was triggered before or the storm has ended. Link faults and disk delays begin
    /// immediately, so that they hit the messages and disk requests of the current batch. Other faults are queued after the events already
    /// scheduled for this instant.
    /// </summary>
    private bool TryTrigger(int number, MemberComputer member)
    {
        if (number < _ended || _triggeredBy[number] is not null)
            return false;
        _triggeredBy[number] = member.Node;
        if (world.Scenario.Faults[number] is { HasTwoSides: true } or { Kind: FaultKind.Slow or FaultKind.Stall or FaultKind.Hang })
            Begin(number);
        else
            world.Events.Add(world.Now, this, Begins, (ulong)number);
        return true;
    }

    private IEnumerable<MemberComputer> MembersAt(List<int> nodes) => nodes.Select(node => world.Computers[node]).OfType<MemberComputer>();

    private void CheckEffect(int number) =>
        _hadEffect[number] |= _countsBefore[number] is { } before && CountOf(world.Scenario.Faults[number].Kind) > before;

    /// <summary>Returns how many times faults of the given kind have had an effect so far in this run.</summary>
    private long CountOf(FaultKind kind) => kind switch
    {
        FaultKind.Pause => world.Counts[FaultClass.Pause],
        FaultKind.Kill or FaultKind.Crash =>
            world.Counts[FaultClass.Kill] + world.Counts[FaultClass.Crash] + world.Counts[FaultClass.ClientCrash],
        FaultKind.Restart => world.Counts[FaultClass.Restart],
        FaultKind.Cut => world.Counts[FaultClass.Cut],
        FaultKind.Reset => world.Counts[FaultClass.Break],
        FaultKind.Clog => world.Counts[FaultClass.Clog],
        FaultKind.Congest or FaultKind.Retransmit => world.Counts[FaultClass.SlowLink],
        FaultKind.Jump => world.Counts[FaultClass.ClockJump],
        FaultKind.Rate => world.Counts[FaultClass.ClockRate],
        FaultKind.Slow => world.Counts[FaultClass.SlowDisk],
        FaultKind.Stall or FaultKind.Hang => world.Counts[FaultClass.DiskStall],
        FaultKind.Full => world.Counts[FaultClass.DiskFull],
        FaultKind.FailWrites => world.Counts[FaultClass.FailedWrite],
        FaultKind.FailFlushes => world.Counts[FaultClass.FailedFlush],
        FaultKind.FailReads => world.Counts[FaultClass.FailedRead],
        FaultKind.Rot or FaultKind.Tamper => world.Counts[FaultClass.BitRot],
        FaultKind.Misdirect => world.Counts[FaultClass.Misdirection],
        FaultKind.Lie => world.Counts[FaultClass.Lie],
        FaultKind.Wipe or FaultKind.Revert or FaultKind.NewDisk or FaultKind.OldDisk or FaultKind.Reimage => world.Counts[FaultClass.Wipe],
        FaultKind.Drop => world.Counts[FaultClass.Loss],
        FaultKind.Hold => world.Counts[FaultClass.Reorder],
        FaultKind.Enable => world.Counts[FaultClass.RareBranch],
        FaultKind.Lookup => world.Counts[FaultClass.SlowLookup],
        FaultKind.Move or FaultKind.Clone => world.Moves.Count,
        FaultKind.Restore or FaultKind.Import => world.Cutovers.Count,
        FaultKind.Stranger or FaultKind.Swap => world.Counts[FaultClass.Stranger],
        _ => _operatorRequests,
    };

    private void End(int number)
    {
        if (_active[number] is not { } lasting)
            return;
        (_active[number], LastFault) = (null, world.Now);
        world.DiagramData?.FaultEnded(number);
        for (var i = 0; i < lasting.Targets.Count; i++)
            Undo(lasting, i);
        foreach (var (from, to) in lasting.Directions)
            if (lasting.Fault.Kind == FaultKind.Cut)
                world.Network.Heal(from, to);
            else if (lasting.Fault.Kind == FaultKind.Stranger)
                world.OtherEnsemble!.Misdirect(from, to, isOn: false);
            else if (lasting.Fault.AffectsFrames)
                world.Network.Unfilter(from, to, lasting.Fault);
            else if (lasting.Fault.SlowsLinks)
                world.Network.EndSlowdown(from, to, lasting.Fault);
        CheckEffect(number);
        world.QuorumHealth.Update();
    }

    private void Apply(ActiveFault lasting, Computer computer)
    {
        var fault = lasting.Fault;
        switch (fault.Kind)
        {
            case FaultKind.Pause:
                world.Counts.Fired(FaultClass.Pause);
                computer.Pause(world.Now + fault.Duration);
                break;
            case FaultKind.Jump:
                world.Counts.Fired(FaultClass.ClockJump);
                computer.Clock.Jump(world.Now, TimeSpan.FromMilliseconds(fault.Amount));
                break;
            case FaultKind.Rate:
                world.Counts.Fired(FaultClass.ClockRate);
                lasting.FormerDrifts.Add(computer.Clock.Drift);
                SetDrift(computer, fault.Amount);
                break;
            case FaultKind.Reset:
                foreach (var link in (computer as ClientComputer)?.Links ?? world.Network.Clients.Where(link => link.Member == computer))
                    link.Reset();
                (computer as ClientComputer)?.ResetOtherConnections();
                break;
            case FaultKind.Lookup:
                computer.LookupTime += TimeSpan.FromMilliseconds(fault.Amount);
                break;
            case FaultKind.Restart when computer is ClientComputer client:
                client.ShutDown();
                break;
            case FaultKind.Crash or FaultKind.Kill when computer is ClientComputer client:
                client.ForceDown();
                if (fault.Kind == FaultKind.Crash)
                    client.Witness?.ForceDown();
                break;
            default:
                if (computer is MemberComputer member)
                    Apply(fault, member);
                break;
        }
    }

    private void Apply(Fault fault, MemberComputer member)
    {
        switch (fault.Kind)
        {
            case FaultKind.Crash:
                member.ForceDown(fault.Mode);
                break;
            case FaultKind.Kill or FaultKind.Move or FaultKind.Clone:
                member.ForceDown(mode: null);
                break;
            case FaultKind.Restart:
                if (member.IsUp)
                    world.Counts.Fired(FaultClass.Restart);
                member.Ask(OperatorRequest.Stop);
                break;
            case FaultKind.Snapshot or FaultKind.Backup or FaultKind.Commit:
                _operatorRequests += member.IsUp ? 1 : 0;
                member.Ask(fault.Kind == FaultKind.Snapshot ? OperatorRequest.Snapshot
                    : fault.Kind == FaultKind.Backup ? OperatorRequest.Backup : OperatorRequest.AskMembers);
                break;
            case FaultKind.Ask:
                _operatorRequests += member.IsUp ? 1 : 0;
                member.Ask(fault.Request, fault.Request != OperatorRequest.ExpireSession ? [(byte)fault.Amount] : BitConverter.GetBytes(
                    world.HistoryCheckers.CommittedHistory.Model.OpenSessions.ElementAtOrDefault(fault.Amount - 1).Value));
                break;
            case FaultKind.Tamper:
                member.Disk.Corruption.Tamper(member.Disk.Files, fault.FileKind, world.Members.SelectMany(static any => any.Disk.Files));
                break;
            case FaultKind.Restore:
                world.Cutovers.Restore(member);
                break;
            case FaultKind.Import:
                world.Cutovers.Import(member);
                break;
            case FaultKind.Export:
                _operatorRequests++;
                world.Export.Begin(member);
                break;
            case FaultKind.Follow when member.Follower is { } follower:
                _operatorRequests++;
                follower.Delays++;
                break;
            case FaultKind.Swap:
                world.OtherEnsemble!.Swap(member, isOn: true);
                break;
            case FaultKind.Downgrade:
                _operatorRequests++;
                member.Downgrade(isOn: true);
                break;
            case FaultKind.Transfer:
                _operatorRequests += member.Leads ? 1 : 0;
                member.Ask(OperatorRequest.TransferLeadership);
                break;
            case FaultKind.Reconfig:
                _operatorRequests++;
                break;
            case FaultKind.Enable:
                member.Switches.Enable(fault.Branch);
                break;
            case FaultKind.Rot:
                member.Disk.Corruption.Rot(
                    member.Disk.Files, fault.FileKind, (file, sector) => world.FaultAtlas.MayRot(member, file, sector), fault.IsAtEnd);
                break;
            case FaultKind.Misdirect:
                member.Disk.Corruption.MisdirectNext(fault.FileKind);
                break;
            case FaultKind.Stall:
                member.Disk.StallUntil(world.Now + fault.Duration);
                break;
            case FaultKind.Hang:
                member.Disk.HangUntil(fault.FileKind, world.Now + fault.Duration);
                break;
            case FaultKind.Wipe or FaultKind.Reimage:
                member.Wipe();
                break;
            case FaultKind.Replace:
                _operatorRequests++;
                world.Replacements.Add(member);
                break;
            case FaultKind.Want:
                _operatorRequests++;
                world.Orchestrator!.WriteFile(member, fault.Wanted);
                break;
            case FaultKind.NewDisk:
                world.Orchestrator!.InsertNewDisk(member);
                break;
            case FaultKind.OldDisk:
                world.Orchestrator!.InsertOldDisk(member);
                break;
            case FaultKind.Revert:
                member.Disk.Copy();
                break;
            default:
                SwitchDisk(fault, member.Disk, isOn: true);
                break;
        }
    }

    private void SetDrift(Computer computer, int drift)
    {
        computer.Clock.SetDrift(world.Now, drift);
        world.FastestClock.SetDrift(world.Now, world.Members.Max(static member => member.Clock.Drift));
        computer.ClockChanged();
    }

    private void SwitchDisk(Fault fault, SimDisk disk, bool isOn)
    {
        var amount = isOn ? fault.Amount : 0;
        if (fault.Kind == FaultKind.Slow && isOn)
            world.Counts.Fired(FaultClass.SlowDisk);
        if (fault.Kind == FaultKind.Slow)
            disk.SetSlowness(Math.Max(1, amount));
        else if (fault.Kind == FaultKind.Full)
            disk.IsFull = isOn;
        else if (fault.Kind == FaultKind.FailWrites)
            disk.FailingWrites = amount;
        else if (fault.Kind == FaultKind.FailFlushes)
            disk.FailingFlushes = amount;
        else if (fault.Kind == FaultKind.FailReads)
            disk.FailingReads = amount;
        else if (fault.Kind == FaultKind.Lie)
            disk.Corruption.IsLying = isOn;
    }

    private void Undo(ActiveFault lasting, int position)
    {
        var computer = lasting.Targets[position];
        switch (lasting.Fault.Kind)
        {
            case FaultKind.Rate:
                SetDrift(computer, lasting.FormerDrifts[position]);
                break;
            case FaultKind.Lookup:
                computer.LookupTime -= TimeSpan.FromMilliseconds(lasting.Fault.Amount);
                break;
            case FaultKind.Crash or FaultKind.Kill when computer is ClientComputer client:
                if (lasting.Fault.Kind == FaultKind.Crash)
                    client.Witness?.AllowUp();
                client.AllowUp();
                break;
            case FaultKind.Move or FaultKind.Clone when computer is MemberComputer:
                computer.AllowUp();
                break;
            case FaultKind.Crash or FaultKind.Kill or FaultKind.Wipe or FaultKind.Reimage when computer is MemberComputer member:
                member.AllowUp();
                break;
            case FaultKind.Revert when computer is MemberComputer member:
                member.Revert();
                break;
            case FaultKind.Export:
                world.Export.End();
                break;
            case FaultKind.Follow when computer is MemberComputer { Follower: { } follower }:
                follower.Delays--;
                break;
            case FaultKind.Swap when computer is MemberComputer member:
                world.OtherEnsemble!.Swap(member, isOn: false);
                break;
            case FaultKind.Downgrade when computer is MemberComputer member:
                member.Downgrade(isOn: false);
                break;
            case FaultKind.Commit when computer is MemberComputer member:
                world.FormatRule.AskedToCommit.Add(member.Id);
                member.Ask(OperatorRequest.CommitUpgrade);
                break;
            case FaultKind.Enable when computer is MemberComputer member:
                member.Switches.Disable(lasting.Fault.Branch);
                break;
            case var _ when computer is MemberComputer member:
                SwitchDisk(lasting.Fault, member.Disk, isOn: false);
                break;
        }
    }

    private void Impair(Fault fault, int from, int to)
    {
        if (fault.Kind == FaultKind.Cut)
            world.Network.Cut(from, to);
        else if (fault.Kind == FaultKind.Stranger)
            world.OtherEnsemble!.Misdirect(from, to, isOn: true);
        else if (fault.AffectsFrames)
            world.Network.Filter(from, to, fault);
        else if (fault.SlowsLinks)
            world.Network.SlowDown(from, to, fault);
        else
            world.Network.Clog(from, to, world.Now + fault.Duration);
    }

    private List<(int, int)> Directions(Fault fault, List<int> senders)
    {
        var directions = new List<(int, int)>();
        if (!fault.HasTwoSides)
            return directions;
        foreach (var from in senders)
            foreach (var to in Resolve(fault.Receivers, besides: senders))
            {
                directions.Add((from, to));
                if (fault.BothWays)
                    directions.Add((to, from));
            }
        return directions;
    }

    /// <summary>
    /// Resolves the given fault's targets to nodes. As a target, "others" means all members except the fault's receivers.
    /// </summary>
    private List<int> TargetsOf(Fault fault) =>
        Resolve(fault.Targets, besides: fault.Targets.Contains(FaultTarget.Others) ? Resolve(fault.Receivers, besides: []) : []);

    private MemberComputer? Follower()
    {
        var (leader, former) = (world.Leader, world.FormerLeader);
        return world.Members.FirstOrDefault(member => member.IsUp && member != leader && member != former)
            ?? world.Members.FirstOrDefault(member => member.IsUp && member != leader);
    }

    private List<int> Resolve(IReadOnlyList<FaultTarget> targets, List<int> besides) => [.. targets.SelectMany(NodesOf).Except(besides)];

    private IEnumerable<int> NodesOf(FaultTarget target) => target.Kind switch
    {
        FaultTargetKind.Member => [world.NodeOf(new((byte)target.Number))],
        FaultTargetKind.Client => [world.Members.Length + target.Number - 1],
        FaultTargetKind.Leader when world.Leader is { } leader => [leader.Node],
        FaultTargetKind.FormerLeader when world.FormerLeader is { } former => [former.Node],
        FaultTargetKind.Follower when Follower() is { } follower => [follower.Node],
        FaultTargetKind.Holder when world.LockHistory.Holder is { } holder => [holder],
        FaultTargetKind.Others => Enumerable.Range(0, world.Members.Length),
        FaultTargetKind.Clients => Enumerable.Range(world.Members.Length, world.Scenario.Clients.Count),
        FaultTargetKind.Zone => Enumerable.Range(0, world.Computers.Count).Where(node => world.Scenario.ZoneOf(node) == target.Number),
        _ => [],
    };
}
