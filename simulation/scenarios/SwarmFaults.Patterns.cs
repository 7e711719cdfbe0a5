namespace Quorate.Simulation;

/// <summary>Defines the fault patterns. Each pattern adds one fault, or a timed combination of faults, to the scenario.</summary>
internal sealed partial class SwarmFaults
{
    private void Add(Fault fault) => _faults.Add(fault);

    private static Fault At(TimeSpan at, FaultKind kind, params IReadOnlyList<FaultTarget> targets) =>
        new() { At = at, Kind = kind, Targets = targets };

    private static Fault For(TimeSpan lasts, TimeSpan at, FaultKind kind, params IReadOnlyList<FaultTarget> targets) =>
        At(at, kind, targets) with { Duration = lasts };

    private Fault OnMember(FaultKind kind, TimeSpan at, ref RandomStream chance) =>
        For(Lasting(ref chance), at, kind, AnyMemberOrLeader(ref chance));

    private Fault OnClient(FaultKind kind, TimeSpan at, ref RandomStream chance) =>
        For(Lasting(ref chance), at, kind, AnyClient(ref chance));

    private void Transfer(TimeSpan at, ref RandomStream chance) => Add(At(at, FaultKind.Transfer, FaultTarget.Leader));

    private void Crash(TimeSpan at, ref RandomStream chance)
    {
        // A power failure hits either one machine or all of them. If it hits all, one machine may stay down longer than the rest.
        var targets = chance.Below(6) == 0 ? AllMembers : [AnyMemberOrLeader(ref chance)];
        var lasts = Lasting(ref chance);
        Add(For(lasts, at, FaultKind.Crash, targets) with { Mode = Swarm.Pick(ref chance, Enum.GetValues<CrashMode>()) });
        if (targets.Count > 1 && chance.Below(2) == 0)
            Add(For(ForAWhile(ref chance), at + TimeSpan.FromMilliseconds(60), FaultKind.Kill, AnyMember(ref chance)));
    }

    private void ClientCut(TimeSpan at, ref RandomStream chance) => Add(OnClient(FaultKind.Cut, at, ref chance) with
    {
        Receivers = chance.Below(3) == 0 ? [FaultTarget.Others] : [AnyMember(ref chance)],
        BothWays = chance.Below(3) > 0,
    });

    private void CutHolder(TimeSpan at, TimeSpan session, ref RandomStream chance) =>
        CutOff(ToMilliseconds(at), About(session, ref chance), FaultTarget.Holder);

    private void CutOff(TimeSpan at, TimeSpan lasts, params IReadOnlyList<FaultTarget> targets) =>
        Add(For(lasts, at, FaultKind.Cut, targets) with { Receivers = [FaultTarget.Others], BothWays = true });

    private static TimeSpan About(TimeSpan session, ref RandomStream chance) => ToMilliseconds(session * (20 + chance.Below(280)) / 100);

    /// <summary>Cuts a member off from the other members, from the clients, or from both.</summary>
    private void Isolate(TimeSpan at, ref RandomStream chance)
    {
        var to = Swarm.Pick<FaultTarget[]>(
            ref chance, [FaultTarget.Others, FaultTarget.Clients], [FaultTarget.Others], [FaultTarget.Clients]);
        Add(OnMember(FaultKind.Cut, at, ref chance) with { Receivers = to, BothWays = true });
    }

    private void SplitInHalves(TimeSpan at, ref RandomStream chance)
    {
        var (left, right) = Split(ref chance);
        Add(For(Lasting(ref chance), at, FaultKind.Cut, left) with { Receivers = right, BothWays = true });
    }

    /// <summary>Splits the members into two sides that are connected only through one member.</summary>
    private void Bridge(TimeSpan at, ref RandomStream chance)
    {
        var (left, right) = Split(ref chance);
        var longer = left.Count > right.Count ? left : right;
        if (longer.Count > 1)
            longer.RemoveAt(chance.Below(longer.Count));
        Add(For(Lasting(ref chance), at, FaultKind.Cut, left) with { Receivers = right, BothWays = true });
    }

    private void OneWay(TimeSpan at, ref RandomStream chance)
    {
        var one = AnyMemberOrLeader(ref chance);
        var inward = chance.Below(2) == 0 && one.Kind == FaultTargetKind.Member;
        var others = AllMembers.FindAll(other => other != one);
        var cut = For(Lasting(ref chance), at, FaultKind.Cut, one) with { Receivers = [FaultTarget.Others] };
        Add(inward ? cut with { Targets = others, Receivers = [one] } : cut);
    }

    private void Flap(TimeSpan at, ref RandomStream chance)
    {
        var (one, other) = (AnyMember(ref chance), AnyMember(ref chance));
        if (one == other)
            return;
        var period = TimeSpan.FromMilliseconds(Swarm.Pick(ref chance, 50, 300, 1000));
        for (var times = 2 + chance.Below(8); times > 0; times--, at += period * 2)
            Add(For(period, at, FaultKind.Cut, one) with { Receivers = [other], BothWays = chance.Below(2) == 0 });
    }

    private void Clog(TimeSpan at, TimeSpan lasts, ref RandomStream chance)
    {
        var (one, other) = (AnyMember(ref chance), AnyMember(ref chance));
        if (one != other)
            Add(For(lasts, at, FaultKind.Clog, one) with { Receivers = [other] });
    }

    /// <summary>Congests the links of a member, or makes them lose packets.</summary>
    private void SlowLinks(TimeSpan at, FaultTarget member, ref RandomStream chance)
    {
        var fault = For(ForAWhile(ref chance), at, FaultKind.Congest, member) with { Receivers = [FaultTarget.Others], BothWays = true };
        Add(chance.Below(3) > 0
            ? fault with { Amount = Swarm.Pick(ref chance, 20, 60, 150) }
            : fault with { Kind = FaultKind.Retransmit, Amount = Swarm.Pick(ref chance, 100_000, 300_000) });
    }

    /// <summary>Stalls several links one after another, then releases them in a random order (FoundationDB's "swizzle-clogging").</summary>
    private void Swizzle(TimeSpan at, ref RandomStream chance)
    {
        for (var links = 2 + chance.Below(scenario.Servers * 2); links > 0; links--)
            Clog(at + TimeSpan.FromMilliseconds(chance.Below(1000)), TimeSpan.FromMilliseconds(1000 + chance.Below(2000)), ref chance);
    }

    /// <summary>
    /// Delays the messages of a leader to one member. The delay is about as long as the member waits for a reply before it asks again, and
    /// too short for an election. The reply to the first request then arrives after the second request was sent (S-35).
    /// </summary>
    private void DelayLeader(TimeSpan at, ref RandomStream chance)
    {
        var lasts = ToMilliseconds(scenario.Settings.ElectionTimeout * (105 + chance.Below(60)) / 100);
        Add(For(lasts, at, FaultKind.Clog, FaultTarget.Leader) with { Receivers = [AnyMember(ref chance)] });
    }

    /// <summary>Drops or delays one kind of frame between members, mostly from or to the leader, while all other frames pass.</summary>
    private void FilterFrames(FaultKind kind, TimeSpan at, ref RandomStream chance)
    {
        var one = chance.Below(3) > 0 ? FaultTarget.Leader : AnyMember(ref chance);
        var others = chance.Below(3) == 0 && AnyMember(ref chance) is var other && other != one ? other : FaultTarget.Others;
        var (from, to) = chance.Below(3) == 0 ? (others, one) : (one, others);
        Add(For(Lasting(ref chance), at, kind, from) with
        {
            Receivers = [to],
            FrameKind = Swarm.Pick(
                ref chance, [PeerKind.Append, PeerKind.Append, PeerKind.Confirmed, PeerKind.Confirmed, .. CommonFrames]),
        });
    }

    /// <summary>Drops a leader's appends but not its heartbeats, for several election timeouts (S-25).</summary>
    private void OnlyHeartbeats(TimeSpan at, ref RandomStream chance)
    {
        var lasts = ToMilliseconds(scenario.Settings.ElectionTimeout * (2 + chance.Below(12)));
        Add(For(lasts, at, FaultKind.Drop, FaultTarget.Leader) with { Receivers = [FaultTarget.Others], FrameKind = PeerKind.Append });
    }

    /// <summary>
    /// Partitions a member so that it misses entries. When it returns, one member that had those entries has a wiped or corrupt disk, and
    /// all other members are down (simulation/docs/incidents.md#s-29-empty-disk-with-a-vote, #s-30-one-corrupt-block).
    /// </summary>
    private void Amnesia(TimeSpan at, ref RandomStream chance)
    {
        var victim = AnyOutsideCore(ref chance);
        var target = FaultTarget.Member(scenario.Core[chance.Below(scenario.Core.Count)]);
        var away = TimeSpan.FromMilliseconds(200 + chance.Below(1500));
        var moment = TimeSpan.FromMilliseconds(1 + chance.Below(100));
        CutOff(at, away, target);
        foreach (var other in AllMembers)
            if (other != victim && other != target)
                Add(For(ForAWhile(ref chance), at + away - moment, FaultKind.Kill, other));
        if (chance.Below(2) == 0)
        {
            Add(For(moment, at + away - moment, FaultKind.Wipe, victim));
            return;
        }
        for (var sectors = Swarm.Pick(ref chance, 1, 8, 64); sectors > 0; sectors--)
            Add(At(at + away - moment, FaultKind.Rot, victim));
        Add(For(moment, at + away - moment, FaultKind.Kill, victim));
    }

    /// <summary>Rounds a time down to milliseconds.</summary>
    private static TimeSpan ToMilliseconds(TimeSpan at) => new(at.Ticks / TimeSpan.TicksPerMillisecond * TimeSpan.TicksPerMillisecond);

    private TimeSpan AnyTime(ref RandomStream chance) => ToMilliseconds(scenario.WarmUp + chance.Between(TimeSpan.Zero, scenario.Storm));

    private static TimeSpan ForAWhile(ref RandomStream chance) => TimeSpan.FromMilliseconds(500 + chance.Below(3000));

    /// <summary>Returns a random duration. Most are about as long as an election, some are much shorter or longer.</summary>
    private TimeSpan Lasting(ref RandomStream chance) =>
        TimeSpan.FromMilliseconds(1 + chance.Below(Swarm.Pick(ref chance, _rates.Durations)));

    private FaultTarget AnyMember(ref RandomStream chance) => FaultTarget.Member(new((byte)(1 + chance.Below(scenario.Servers))));

    private FaultTarget AnyMemberOrLeader(ref RandomStream chance) => chance.Below(3) == 0 ? FaultTarget.Leader : AnyMember(ref chance);

    private FaultTarget AnyClient(ref RandomStream chance) => FaultTarget.Client(1 + chance.Below(scenario.Clients.Count));

    /// <summary>
    /// The kinds of peer frames that are sent in normal operation. Excludes link probes, and the frames that only the autopilot or a disk
    /// problem causes.
    /// </summary>
    private static IEnumerable<PeerKind> CommonFrames => Enum.GetValues<PeerKind>().Except(
        [PeerKind.SurveyQuery, PeerKind.SurveyResponse, PeerKind.DiskQuery, PeerKind.DiskResponse, PeerKind.LinkProbe]);

    private List<ServerId> OutsideCore() => [.. scenario.Ids.Where(id => !scenario.Core.Contains(id))];

    private FaultTarget AnyOutsideCore(ref RandomStream chance) => FaultTarget.Member(Swarm.Pick(ref chance, OutsideCore().ToArray()));

    /// <summary>Splits the members at random. Neither side is empty.</summary>
    private (List<FaultTarget> Left, List<FaultTarget> Right) Split(ref RandomStream chance)
    {
        var (left, right) = (new List<FaultTarget>(), new List<FaultTarget>());
        foreach (var id in scenario.Ids)
            (chance.Below(2) == 0 ? left : right).Add(FaultTarget.Member(id));
        var (empty, full) = left.Count == 0 ? (left, right) : (right, left);
        if (empty.Count == 0)
        {
            empty.Add(full[^1]);
            full.RemoveAt(full.Count - 1);
        }
        return (left, right);
    }
}
