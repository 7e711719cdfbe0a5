namespace Quorate.Simulation;

/// <summary>
/// Generates "irregular" faults, which drive the kernel into rare states. They are not used when the chaos kit tests application code.
/// </summary>
internal sealed partial class SwarmFaults
{
    private List<FaultTarget> AllMembers => [.. scenario.Ids.Select(FaultTarget.Member)];

    /// <summary>Returns the faults of the scenario together with new irregular faults.</summary>
    public IReadOnlyList<Fault> DrawIrregular()
    {
        _faults.AddRange(scenario.Faults);
        foreach (var point in Enum.GetValues<Failpoint>())
            if (point < Failpoints.FirstMoment)
                DrawSeries($"{point}", oneIn: 4, (at, ref chance) => Add(Enable(at, ref chance) with { Branch = point }));
            else
                DrawSeries($"{point}", oneIn: 5, (at, ref chance) => Add(Disturb(at, ref chance) with { Trigger = point }));
        // Force entries out of the in-memory log. Few runs write enough to overflow it, so lagging followers would otherwise rarely be
        // served from the journal or a snapshot.
        if (scenario.Choice("swarm evictions").Below(3) == 0)
            Add(For(scenario.Storm, scenario.WarmUp, FaultKind.Enable, FaultTarget.Others) with { Branch = Failpoint.EvictEntries });
        DrawSeries("crash at flush", oneIn: 4, CrashAtFlush);
        DrawSeries("snapshot at failpoint", oneIn: 6, RequestSnapshots);
        DrawSeries("failing reads", oneIn: 8, FailReads);
        DrawKind(Faults.Pauses, "limping", Limp, rare: true);
        if (scenario.NextSettings is not null)
            RestartAll();
        if (scenario.ChangesMembers)
        {
            DrawSeries("several members", oneIn: 1, ChangeSeveral);
            DrawSeries("interrupted change", oneIn: 2, InterruptChange);
        }
        else if (scenario.Members > 1)
            DrawSeries("damage anywhere", oneIn: 10, RotAndRestart);
        if (scenario.Members > 1)
            DrawSeries("lost leaders", oneIn: 6, LoseTwoLeaders);
        if (OutsideCore().Count > 0 && scenario.Choice("swarm lost mark") is var mark && mark.Below(25) == 0)
            LoseTailMark(ref mark);
        if (scenario.HasQueues && scenario.Servers > 1)
            DrawSeries("holder in minority", oneIn: 2, IsolateWithHolder);
        if (budget is not null)
            DrawAmongWorkingMembers();
        return InOrder();
    }

    /// <summary>
    /// Adds the fault patterns that have an effect only while the cluster is making progress, which is rare without a fault budget.
    /// </summary>
    private void DrawAmongWorkingMembers()
    {
        DrawSeries("brief disk errors", oneIn: 4, FailDiskBriefly);
        if (scenario.Servers > 1)
            DrawSeries("slow return", oneIn: 6, ReturnSlowly);
    }

    /// <summary>In one seed out of <paramref name="oneIn"/>, adds the given fault pattern 1, 3 or 8 times, at random times.</summary>
    private void DrawSeries(string name, int oneIn, Pattern pattern)
    {
        var chance = scenario.Choice("swarm fault " + name);
        if (chance.Below(oneIn) != 0)
            return;
        for (var times = Swarm.Pick(ref chance, 1, 3, 8); times > 0; times--)
            _faults.AddRange(DrawPattern(pattern, AnyTime(ref chance), ref chance));
    }

    private Fault Enable(TimeSpan at, ref RandomStream chance) =>
        For(Lasting(ref chance), at, FaultKind.Enable, chance.Below(3) > 0 ? AllMembers : [AnyMemberOrLeader(ref chance)]);

    /// <summary>
    /// Returns a random fault for the caller to attach to a failpoint. It hits the first member that reaches that failpoint.
    /// </summary>
    private Fault Disturb(TimeSpan at, ref RandomStream chance)
    {
        var fault = For(Lasting(ref chance), at, FaultKind.Pause, AllMembers);
        return chance.Below(9) switch
        {
            0 => fault,
            1 => fault with { Kind = FaultKind.Kill },
            2 => fault with { Kind = FaultKind.Crash, Mode = Swarm.Pick(ref chance, Enum.GetValues<CrashMode>()) },
            3 => fault with { Kind = FaultKind.Slow, Amount = 100 },
            4 => fault with { Kind = Swarm.Pick(ref chance, FaultKind.Restart, FaultKind.Transfer), Duration = default },
            5 => fault with { Kind = FaultKind.Enable, Branch = (Failpoint)chance.Below((int)Failpoints.FirstMoment) },
            6 => fault with { Kind = FaultKind.Clog, Receivers = [FaultTarget.Others] },
            7 when scenario.Servers > 1 => fault with { Kind = FaultKind.Cut, Receivers = Split(ref chance).Left, BothWays = true },
            _ => fault with { Kind = FaultKind.Cut, Receivers = [FaultTarget.Others], BothWays = true },
        };
    }

    /// <summary>
    /// Requests a snapshot at a random failpoint, and another while a member installs a snapshot from the leader. The second case never
    /// arises by itself: snapshots become due when entries are applied, and none are applied during an install.
    /// </summary>
    private void RequestSnapshots(TimeSpan at, ref RandomStream chance)
    {
        var request = new Fault { At = at, Kind = FaultKind.Snapshot, Targets = AllMembers };
        Add(request with { Trigger = Swarm.Pick(ref chance, Moments) });
        Add(request with { Trigger = Failpoint.SnapshotReceived });
    }

    private void CrashAtFlush(TimeSpan at, ref RandomStream chance) => Add(For(Lasting(ref chance), at, FaultKind.Crash, AllMembers) with
    {
        Mode = Swarm.Pick(ref chance, Enum.GetValues<CrashMode>()),
        Cue = Swarm.Pick(ref chance, FaultCue.Before, FaultCue.After),
        FileKind = Swarm.Pick(ref chance, DiskFileKind.Journal, DiskFileKind.Snapshot, DiskFileKind.Superblock, DiskFileKind.TailMark),
    });

    /// <summary>
    /// Injects disk errors for a few milliseconds, just when a member is about to write a file such as a snapshot. A longer period of
    /// errors would nearly always hit the journal first, and stop the member before it writes any other file.
    /// </summary>
    private void FailDiskBriefly(TimeSpan at, ref RandomStream chance)
    {
        var kind = Swarm.Pick(ref chance, FaultKind.FailFlushes, FaultKind.FailFlushes, FaultKind.FailWrites, FaultKind.Full);
        var moment = Swarm.Pick(
            ref chance, Failpoint.SnapshotBegun, Failpoint.SnapshotBegun, Failpoint.SnapshotBegun, Failpoint.SnapshotReceived,
            Failpoint.SnapshotInstalled, Failpoint.Recovered, Failpoint.Elected, Failpoint.Truncated);
        var lasts = TimeSpan.FromMilliseconds(Swarm.Pick(ref chance, 2, 10, 50));
        Add(For(lasts, at, kind, AllMembers) with { Amount = kind == FaultKind.Full ? 0 : 500_000, Trigger = moment });
        if (moment == Failpoint.SnapshotBegun)
            Add(At(at + TimeSpan.FromMilliseconds(1), FaultKind.Snapshot, AnyMemberOrLeader(ref chance)));
    }

    /// <summary>Cuts a member off, and lets it catch up over slow links while the others go on writing.</summary>
    private void ReturnSlowly(TimeSpan at, ref RandomStream chance)
    {
        var (member, away) = (AnyMember(ref chance), ForAWhile(ref chance));
        CutOff(at, away, member);
        SlowLinks(at + away, member, ref chance);
    }

    /// <summary>
    /// Makes a member's disk reads fail, either during its recovery at startup or while it reads data for a lagging follower.
    /// </summary>
    private void FailReads(TimeSpan at, ref RandomStream chance)
    {
        var (member, rate) = (AnyMemberOrLeader(ref chance), Swarm.Pick(ref chance, 50_000, 200_000, 1_000_000));
        Add(For(ForAWhile(ref chance), at, FaultKind.FailReads, member) with { Amount = rate });
        if (chance.Below(3) > 0)
            Add(For(TimeSpan.FromMilliseconds(1), at + TimeSpan.FromMilliseconds(1), FaultKind.Kill, member));
    }

    /// <summary>Pauses a member repeatedly, for 75 % of the time in total. Each pause is too short to trigger an election.</summary>
    private void Limp(TimeSpan at, ref RandomStream chance)
    {
        var member = AnyMemberOrLeader(ref chance);
        var period = ToMilliseconds(scenario.Settings.ElectionTimeout * (50 + chance.Below(50)) / 100);
        for (var times = 10 + chance.Below(50); times > 0 && at < scenario.WarmUp + scenario.Storm; times--, at += period)
            Add(For(ToMilliseconds(period * 3 / 4), at, FaultKind.Pause, member));
    }

    private void RestartAll()
    {
        foreach (var (turn, member) in AllMembers.Index())
            Add(At(ToMilliseconds(scenario.WarmUp + scenario.Storm * turn / scenario.Servers), FaultKind.Restart, member));
    }

    /// <summary>Changes several servers in a single reconfig. The voters may shrink to a single server, or all be replaced.</summary>
    private void ChangeSeveral(TimeSpan at, ref RandomStream chance)
    {
        var fault = At(at, FaultKind.Reconfig, AnyMemberOrLeader(ref chance));
        Add(chance.Below(6) switch
        {
            0 => fault with { Change = MemberChange.Renew },
            1 => fault with { Change = MemberChange.Only },
            2 or 3 => fault with { Change = MemberChange.Only, Targets = Split(ref chance).Left },
            4 => fault with { Change = MemberChange.Add, Targets = AllMembers },
            _ => fault with { Change = Swarm.Pick(ref chance, MemberChange.Observe, MemberChange.Add), Targets = Split(ref chance).Left },
        });
    }

    /// <summary>Reconfigures to one small voter set and then to another, and partitions the leader during the second change.</summary>
    private void InterruptChange(TimeSpan at, ref RandomStream chance)
    {
        var second = at + TimeSpan.FromMilliseconds(700);
        foreach (var start in (TimeSpan[])[at, second])
        {
            FaultTarget[] voters = [AnyMember(ref chance), AnyMember(ref chance), AnyMember(ref chance)];
            Add(new() { At = start, Kind = FaultKind.Reconfig, Change = MemberChange.Only, Targets = voters[chance.Below(3)..] });
        }
        var cut = For(ForAWhile(ref chance), second, FaultKind.Cut, FaultTarget.Leader) with
        {
            Receivers = chance.Below(2) == 0 ? [FaultTarget.Others] : Split(ref chance).Left,
            BothWays = true,
            Trigger = Swarm.Pick(ref chance, Failpoint.MembershipAppended, Failpoint.JointLeft),
        };
        Add(cut);
        if (chance.Below(2) == 0)
            Add(For(Lasting(ref chance), second + TimeSpan.FromMilliseconds(200), FaultKind.Kill, FaultTarget.Leader));
    }

    /// <summary>
    /// Partitions the leader while its clients keep writing, then partitions its successor when the first leader returns, so that their
    /// logs diverge. In one case out of four, the first leader is instead restarted gracefully while it has entries that it cannot commit.
    /// </summary>
    private void LoseTwoLeaders(TimeSpan at, ref RandomStream chance)
    {
        var timeout = scenario.Settings.ElectionTimeout;
        var stops = chance.Below(4) == 0;
        var away = stops ? TimeSpan.FromSeconds(8) : ToMilliseconds(timeout * (150 + chance.Below(200)) / 100);
        CutOff(at, away, FaultTarget.Leader);
        if (stops)
            Add(At(at + ToMilliseconds(timeout / 2), FaultKind.Restart, FaultTarget.Leader));
        else
            CutOff(at + away, 4 * timeout, FaultTarget.Leader);
    }

    /// <summary>
    /// Corrupts the journal or snapshot of a random member, if <see cref="FaultAtlas"/> allows it, then restarts the member so that it
    /// reads the corrupt file.
    /// </summary>
    private void RotAndRestart(TimeSpan at, ref RandomStream chance)
    {
        var member = AnyMemberOrLeader(ref chance);
        var file = Swarm.Pick(ref chance, DiskFileKind.Journal, DiskFileKind.Journal, DiskFileKind.Snapshot);
        var isAtEnd = chance.Below(2) == 0;
        Add(At(at, FaultKind.Rot, member) with { FileKind = file, IsAtEnd = isAtEnd });
        Add(For(Lasting(ref chance), at + (isAtEnd ? TimeSpan.FromMilliseconds(1) : Lasting(ref chance)), FaultKind.Kill, member));
    }

    /// <summary>
    /// Corrupts a member's journal and both copies of its tail mark (the record of how far the journal was flushed), so that the member
    /// cannot tell how many entries it has lost.
    /// </summary>
    private void LoseTailMark(ref RandomStream chance)
    {
        var (member, at) = (AnyOutsideCore(ref chance), ToMilliseconds(scenario.WarmUp + scenario.Storm * chance.Below(50) / 100));
        var step = TimeSpan.FromMilliseconds(1);
        Add(For(3 * step, at, FaultKind.Kill, member));
        for (var sectors = 0; sectors < 12; sectors++)
            Add(At(at + step, FaultKind.Rot, member) with { FileKind = DiskFileKind.TailMark, IsAtEnd = sectors == 0 });
        Add(At(at + 2 * step, FaultKind.Rot, member));
    }

    /// <summary>
    /// Partitions a lock holder together with one member from the rest of the cluster, so that the holder's reads still succeed.
    /// </summary>
    private void IsolateWithHolder(TimeSpan at, ref RandomStream chance) =>
        CutOff(at, TimeSpan.FromMilliseconds(2000 + chance.Below(4000)), FaultTarget.Holder, AnyMember(ref chance));
}
