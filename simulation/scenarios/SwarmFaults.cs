namespace Quorate.Simulation;

/// <summary>
/// Generates the random faults of a scenario. Each seed enables only some kinds of faults, and each kind has its own rate and random
/// stream.
/// </summary>
/// <param name="scenario">The scenario without faults.</param>
/// <param name="rates">The fault classes, intervals and durations to choose from, or null for the swarm's defaults.</param>
/// <param name="budget">The limit on the number of faults, or null for no limit.</param>
internal sealed partial class SwarmFaults(Scenario scenario, FaultRates? rates = null, FaultBudget? budget = null)
{
    private static readonly Failpoint[] Moments = [.. Enum.GetValues<Failpoint>().Where(static point => point >= Failpoints.FirstMoment)];

    private readonly FaultRates _rates = rates ?? FaultRates.ForSwarm;
    private readonly List<Fault> _faults = [];
    private readonly List<List<Fault>> _commonPatterns = [];   // the fault patterns that count toward the fault budget

    /// <summary>Adds a pattern of faults that begins at the given time.</summary>
    private delegate void Pattern(TimeSpan at, ref RandomStream chance);

    private delegate FaultTarget TargetChoice(ref RandomStream chance);

    public IReadOnlyList<Fault> Draw()
    {
        DrawAmongMembers();
        DrawAmongClients();
        DrawOnDisks();
        if (scenario.HasPrograms || scenario.HasQueues || scenario.HasDotnetClients)
            DrawClocks("client ", AnyClient);
        if (scenario.HasQueues || scenario.HasDotnetClients)
            DrawAmongHolders();
        if (scenario.Servers > 1)
            DrawBetweenMembers();
        return InOrder();
    }

    /// <summary>Draws extra faults for a special-purpose world, excluding reconfigs and corruption.</summary>
    public IEnumerable<Fault> DrawAdditional()
    {
        foreach (var moment in Moments)
        {
            var chance = scenario.Choice($"swarm fault {moment}");
            if (chance.Below(5) == 0)
                Add(Disturb(AnyTime(ref chance), ref chance) with { Trigger = moment });
        }
        return Draw().Where(static fault => !fault.IsCorruption && fault.Kind != FaultKind.Reconfig);
    }

    /// <summary>Draws faults for tests of locks. Only clients fail, mostly lock holders, so no other fault hides a fencing error.</summary>
    public IReadOnlyList<Fault> DrawForLocks()
    {
        DrawAmongClients();
        DrawClocks("client ", AnyClient);
        DrawAmongHolders();
        DrawKind(Faults.Leadership, "transfer", Transfer);
        return InOrder();
    }

    /// <summary>
    /// Generates faults in which a leader is replaced but does not notice immediately, or a follower receives its leader's messages late.
    /// These expose a server that replies to a client without a majority having confirmed the leader, or on the basis of an outdated
    /// confirmation (S-35, S-36).
    /// </summary>
    public IReadOnlyList<Fault> DrawStaleLeaders()
    {
        DrawAmongClients();
        var chance = scenario.Choice("swarm fault usurpation");
        var mean = scenario.Settings.ElectionTimeout * 3;
        for (var at = chance.Exponential(mean); at < scenario.Storm; at += chance.Exponential(mean))
        {
            var start = ToMilliseconds(scenario.WarmUp + at);
            var late = TimeSpan.FromMilliseconds(1 + chance.Below((int)(scenario.Settings.ElectionTimeout * 2).TotalMilliseconds));
            if (chance.Below(2) == 0)
            {
                Add(For(late, start, FaultKind.Clog, FaultTarget.Leader) with { Receivers = [AnyMember(ref chance)] });
                continue;
            }
            Transfer(start, ref chance);
            var after = TimeSpan.FromMilliseconds(chance.Below(Swarm.Pick(ref chance, 2, 10, 60)));
            Add(For(late, start + after, FaultKind.Clog, FaultTarget.Others) with { Receivers = [FaultTarget.Leader] });
        }
        return InOrder();
    }

    /// <summary>Returns all faults in time order, after randomly dropping common patterns to fit the budget.</summary>
    private List<Fault> InOrder()
    {
        var chance = scenario.Choice("swarm faults within budget");
        while (_commonPatterns.Count > budget?.Patterns)
            _commonPatterns.RemoveAt(chance.Below(_commonPatterns.Count));
        _faults.AddRange(_commonPatterns.SelectMany(static pattern => pattern));
        _faults.Sort(static (a, b) => a.At != b.At ? a.At.CompareTo(b.At) : string.CompareOrdinal(FaultText.Print(a), FaultText.Print(b)));
        return _faults;
    }

    private void DrawAmongMembers()
    {
        DrawKind(Faults.Pauses, "pause", (at, ref chance) => Add(OnMember(FaultKind.Pause, at, ref chance)));
        DrawKind(Faults.Crashes, "kill", (at, ref chance) => Add(OnMember(FaultKind.Kill, at, ref chance)));
        DrawKind(Faults.Crashes, "crash", Crash);
        DrawKind(Faults.Crashes, "restart", (at, ref chance) => Add(At(at, FaultKind.Restart, AnyMemberOrLeader(ref chance))));
        DrawKind(Faults.Leadership, "snapshot", (at, ref chance) => Add(At(at, FaultKind.Snapshot, AnyMemberOrLeader(ref chance))));
        DrawClocks("", AnyMemberOrLeader);
    }

    private void DrawOnDisks()
    {
        DrawKind(Faults.Disks, "slow disk", (at, ref chance) => Add(OnMember(FaultKind.Slow, at, ref chance) with
        {
            Amount = Swarm.Pick(ref chance, 5, 20, 100),
        }));
        DrawKind(Faults.Disks, "full disk", (at, ref chance) => Add(OnMember(FaultKind.Full, at, ref chance)), rare: true);
        DrawKind(Faults.Disks, "failing writes", (at, ref chance) => Add(OnMember(FaultKind.FailWrites, at, ref chance) with
        {
            Amount = Swarm.Pick(ref chance, 5000, 100_000),
        }), rare: true);
        DrawKind(Faults.Disks, "failing flushes", (at, ref chance) => Add(OnMember(FaultKind.FailFlushes, at, ref chance) with
        {
            Amount = Swarm.Pick(ref chance, 5000, 100_000),
        }), rare: true);
    }

    private void DrawAmongClients()
    {
        DrawKind(Faults.Crashes, "client crash", (at, ref chance) =>
            Add(OnClient(FaultKind.Crash, at, ref chance) with { Mode = CrashMode.Keep }));
        DrawKind(Faults.Pauses, "client pause", (at, ref chance) => Add(OnClient(FaultKind.Pause, at, ref chance)));
        DrawKind(Faults.Partitions, "client cut", ClientCut);
    }

    private void DrawClocks(string whose, TargetChoice targets)
    {
        DrawKind(Faults.Clocks, whose + "wall clock", (at, ref chance) => Add(At(at, FaultKind.Jump, targets(ref chance)) with
        {
            Amount = (chance.Below(2) == 0 ? -1 : 1) * (1 + chance.Below(100_000)),
        }));
        DrawKind(Faults.Clocks, whose + "clock rate", (at, ref chance) =>
        {
            var fault = For(Lasting(ref chance), at, FaultKind.Rate, targets(ref chance));
            Add(fault with { Amount = chance.Below(2 * scenario.Drift + 1) - scenario.Drift });
        });
    }

    /// <summary>
    /// Generates faults aimed at lock holders: slow clocks, restarts, and pauses, partitions and delays on the scale of a session timeout.
    /// </summary>
    private void DrawAmongHolders()
    {
        var contenders = scenario.Clients.Where(static client =>
            LockWorkload.Of(client.Workload) is not null || client.Workload is Registrant.Name or DotnetComputer.Workload).ToList();
        var session = contenders.Max(static client => client.SessionTimeout);
        DrawKind(Faults.Pauses, "holder pause", (at, ref chance) =>
            Add(For(About(session, ref chance), at, FaultKind.Pause, FaultTarget.Holder)));
        DrawKind(Faults.Pauses, "all pause", (at, ref chance) =>
        {
            // Pause all lock clients for longer than the session timeout. A client that is granted the lock during the pause finds out only
            // after its session has expired.
            var lasts = ToMilliseconds(session * (105 + chance.Below(60)) / 100);
            Add(For(lasts, at, FaultKind.Pause, contenders.ConvertAll(static client => FaultTarget.Client(client.Number))));
        });
        DrawKind(Faults.Partitions, "holder cut", (at, ref chance) => CutHolder(at, session, ref chance));
        DrawKind(Faults.Delays, "holder late", (at, ref chance) =>
        {
            // Delay the replies to the lock holder, but not for so long that it disconnects, and then block its requests. The holder thus
            // receives replies after the server has stopped hearing from it.
            var late = ToMilliseconds(session * (10 + chance.Below(25)) / 100);
            Add(For(late, at, FaultKind.Clog, FaultTarget.Others) with { Receivers = [FaultTarget.Holder] });
            var cutAt = ToMilliseconds(at + late * (50 + chance.Below(50)) / 100);
            var lasts = session + About(session, ref chance);
            Add(For(lasts, cutAt, FaultKind.Cut, FaultTarget.Holder) with { Receivers = [FaultTarget.Others] });
        });
        if (scenario.Drift > 0)
            DrawKind(Faults.Clocks, "holder slow", (at, ref chance) =>
            {
                Add(For(3 * session, at, FaultKind.Rate, FaultTarget.Holder) with { Amount = -scenario.Drift });
                Add(For(3 * session, at, FaultKind.Rate, FaultTarget.Leader) with { Amount = scenario.Drift });
                CutHolder(at + session, session, ref chance);
            });
        DrawKind(Faults.Crashes, "holder anew", (at, ref chance) =>
        {
            // Restart a client while its old session is still alive, then partition it around the time that the old session expires.
            var one = FaultTarget.Client(contenders[chance.Below(contenders.Count)].Number);
            Add(For(TimeSpan.FromMilliseconds(1 + chance.Below(400)), at, FaultKind.Crash, one) with { Mode = CrashMode.Keep });
            CutOff(ToMilliseconds(at + session * (60 + chance.Below(35)) / 100), session, one);
        });
    }

    private void DrawBetweenMembers()
    {
        DrawKind(Faults.Leadership, "transfer", Transfer);
        DrawKind(Faults.Partitions, "isolation", Isolate);
        DrawKind(Faults.Partitions, "halves", SplitInHalves);
        DrawKind(Faults.Partitions, "bridge", Bridge);
        DrawKind(Faults.Partitions, "one way", OneWay);
        DrawKind(Faults.Partitions, "flapping", Flap);
        DrawKind(Faults.Delays, "clog", (at, ref chance) => Clog(at, Lasting(ref chance), ref chance));
        DrawKind(Faults.Delays, "swizzle", Swizzle);
        if (scenario.Clients.Any(static client => client.Workload == "syncers"))
            DrawKind(Faults.Delays, "late leader", DelayLeader);
        if (scenario.Network.Datagrams)
        {
            DrawKind(Faults.Partitions, "lost frames", (at, ref chance) => FilterFrames(FaultKind.Drop, at, ref chance));
            DrawKind(Faults.Delays, "held frames", (at, ref chance) => FilterFrames(FaultKind.Hold, at, ref chance));
            DrawKind(Faults.Partitions, "only beats", OnlyHeartbeats);
        }
        if (budget is not null)   // Slow links matter only while the cluster makes progress, which is rare without a fault budget.
            DrawKind(Faults.Delays, "slow links", (at, ref chance) => SlowLinks(at, AnyMemberOrLeader(ref chance), ref chance));
        if (scenario.ChangesMembers)
            Reconfigure();
        if (OutsideCore().Count > 0)
            DrawDiskCorruption();
    }

    private void DrawDiskCorruption()
    {
        DrawKind(Faults.Disks, "amnesia", Amnesia, rare: true);
        DrawKind(Faults.Disks, "rot", (at, ref chance) => Add(At(at, FaultKind.Rot, AnyOutsideCore(ref chance)) with
        {
            FileKind = Swarm.Pick(ref chance, DiskFileKind.Journal, DiskFileKind.Journal, DiskFileKind.Snapshot, DiskFileKind.Superblock,
                DiskFileKind.TailMark),
        }), rare: true);
        DrawKind(Faults.Disks, "misdirection", (at, ref chance) => Add(At(at, FaultKind.Misdirect, AnyOutsideCore(ref chance)) with
        {
            FileKind = Swarm.Pick(ref chance, DiskFileKind.Journal, DiskFileKind.Snapshot),
        }), rare: true);
        DrawKind(Faults.Disks, "lie", (at, ref chance) =>
            Add(For(Lasting(ref chance), at, FaultKind.Lie, AnyOutsideCore(ref chance))), rare: true);
        DrawKind(Faults.Disks, "wipe", (at, ref chance) =>
            Add(For(Lasting(ref chance), at, FaultKind.Wipe, AnyOutsideCore(ref chance))), rare: true);
    }

    private void Reconfigure()
    {
        var chance = scenario.Choice("swarm reconfig");
        var mean = TimeSpan.FromMilliseconds(Swarm.Pick(ref chance, 200, 1000, 3000));
        for (var at = chance.Exponential(mean); at < scenario.Storm; at += chance.Exponential(mean))
            Add(At(ToMilliseconds(scenario.WarmUp + at), FaultKind.Reconfig, AnyMemberOrLeader(ref chance)) with
            {
                Change = Swarm.Pick(
                    ref chance, MemberChange.Remove, MemberChange.Add, MemberChange.Add, MemberChange.Observe, MemberChange.Replace),
            });
    }

    /// <summary>
    /// In half of the seeds (a quarter if <paramref name="rare"/>), repeats the given fault pattern at random intervals throughout the
    /// storm phase.
    /// </summary>
    private void DrawKind(Faults kind, string name, Pattern pattern, bool rare = false)
    {
        var chance = scenario.Choice("swarm fault " + name);
        if (chance.Below(rare ? 4 : 2) != 0 || (_rates.Classes & kind) == 0)
            return;
        var mean = rare ? scenario.Storm : TimeSpan.FromMilliseconds(Swarm.Pick(ref chance, _rates.Intervals));
        for (var at = chance.Exponential(mean); at < scenario.Storm; at += chance.Exponential(mean))
        {
            var faults = DrawPattern(pattern, ToMilliseconds(scenario.WarmUp + at), ref chance);
            if (rare)
                _faults.AddRange(faults);
            else
                _commonPatterns.Add(faults);
        }
    }

    /// <summary>
    /// Returns the faults of the given pattern without adding them to the scenario. A pattern that the fault-free lull would split in two
    /// is postponed until after the lull.
    /// </summary>
    private List<Fault> DrawPattern(Pattern pattern, TimeSpan at, ref RandomStream chance)
    {
        var first = _faults.Count;
        pattern(at, ref chance);
        var faults = _faults[first..];
        _faults.RemoveRange(first, faults.Count);
        if (budget?.LullAt is not { } lullAt || at >= lullAt || faults.TrueForAll(fault => fault.At < lullAt))
            return faults;
        return faults.ConvertAll(fault => fault with { At = fault.At + (lullAt - at) });
    }
}
