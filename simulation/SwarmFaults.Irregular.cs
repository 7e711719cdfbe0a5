using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Simulation.Disks;

namespace Quorate.Simulation;

/// <summary>The faults that aim at the kernel's rare states. The chaos kit does not draw them.</summary>
internal sealed partial class SwarmFaults
{
    private List<FaultTarget> AllMembers => [.. scenario.Ids.Select(FaultTarget.Member)];

    /// <summary>Returns the faults of the scenario together with new irregular faults.</summary>
    public IReadOnlyList<Fault> DrawIrregular()
    {
        _faults.AddRange(scenario.Faults);
        foreach (var point in Enum.GetValues<Failpoint>())
            if (point < Failpoints.FirstMoment)
                DrawSeries($"{point}", oneIn: 4, (at, ref chance) => Add(Enable(point, at, ref chance)));
            else
                DrawSeries($"{point}", oneIn: 5, (at, ref chance) => Add(Disturb(at, ref chance) with { Trigger = point }));
        DrawSeries("crash at flush", oneIn: 4, CrashAtFlush);
        DrawKind(Faults.Pauses, "limping", Limp, rare: true);
        if (scenario.NextSettings is not null)
            RestartAll();
        if (scenario.ChangesMembers)
            DrawSeries("several members", oneIn: 1, ChangeSeveral);
        else if (scenario.Members > 1)
            DrawSeries("damage anywhere", oneIn: 10, RotAndRestart);
        if (scenario.HasQueues && scenario.Servers > 1)
            DrawSeries("holder in minority", oneIn: 2, IsolateWithHolder);
        return InOrder();
    }

    /// <summary>Draws a pattern a few times or many times, in some of the seeds.</summary>
    private void DrawSeries(string name, int oneIn, Pattern pattern)
    {
        var chance = new RandomStream(scenario.Seed, "swarm fault " + name);
        if (chance.Below(oneIn) != 0)
            return;
        for (var times = Swarm.Pick(ref chance, 1, 3, 8); times > 0; times--)
            pattern(ToMilliseconds(scenario.WarmUp + chance.Between(TimeSpan.Zero, scenario.Storm)), ref chance);
    }

    private Fault Enable(Failpoint branch, TimeSpan at, ref RandomStream chance) => new()
    {
        At = at,
        Duration = Lasting(ref chance),
        Kind = FaultKind.Enable,
        Branch = branch,
        Targets = chance.Below(3) > 0 ? AllMembers : [AnyMemberOrLeader(ref chance)],
    };

    /// <summary>Returns a fault for the first member that passes a failpoint.</summary>
    private Fault Disturb(TimeSpan at, ref RandomStream chance)
    {
        var fault = new Fault { At = at, Duration = Lasting(ref chance), Kind = FaultKind.Pause, Targets = AllMembers };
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

    private void CrashAtFlush(TimeSpan at, ref RandomStream chance) => Add(new()
    {
        At = at,
        Duration = Lasting(ref chance),
        Kind = FaultKind.Crash,
        Targets = AllMembers,
        Mode = Swarm.Pick(ref chance, Enum.GetValues<CrashMode>()),
        Cue = Swarm.Pick(ref chance, FaultCue.Before, FaultCue.After),
        FileKind = Swarm.Pick(ref chance, DiskFileKind.Journal, DiskFileKind.Snapshot, DiskFileKind.Superblock, DiskFileKind.TailMark),
    });

    /// <summary>Pauses a member for three quarters of the time. Each pause is too short for an election.</summary>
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

    /// <summary>Damages any member, as far as <see cref="FaultAtlas"/> allows it, and makes it read its disk.</summary>
    private void RotAndRestart(TimeSpan at, ref RandomStream chance)
    {
        var member = AnyMemberOrLeader(ref chance);
        var file = Swarm.Pick(ref chance, DiskFileKind.Journal, DiskFileKind.Journal, DiskFileKind.Snapshot);
        Add(At(at, FaultKind.Rot, member) with { FileKind = file });
        Add(For(Lasting(ref chance), at + Lasting(ref chance), FaultKind.Kill, member));
    }

    /// <summary>Cuts the holder of a lock off together with a member, which still answers its reads.</summary>
    private void IsolateWithHolder(TimeSpan at, ref RandomStream chance) => Add(new()
    {
        At = at,
        Duration = TimeSpan.FromMilliseconds(2000 + chance.Below(4000)),
        Kind = FaultKind.Cut,
        Targets = [FaultTarget.Holder, AnyMember(ref chance)],
        Receivers = [FaultTarget.Others],
        BothWays = true,
    });
}
