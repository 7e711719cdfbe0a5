namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks leadership handovers under degraded network links (kernel/docs/design/consensus.md#degraded-links). A leader with degraded links
/// must hand over if the other voters are healthy, and a leader with healthy links must not. A handover for priority or round-trip time
/// must not go to a member with degraded links.
/// </summary>
/// <remarks>A member is called sick while a fault clearly slows all its links to voters. Durations are in election timeouts.</remarks>
internal sealed class LinkRule(World world) : MemberChecker
{
    private const int BaselineTimeouts = 10, DetectionTimeouts = 70, MemoryTimeouts = 140, BackoffTimeouts = 100;
    private const int LightBytesPerSecond = 50_000;

    private readonly TrueTime?[] _sickSince = new TrueTime?[world.Scenario.Servers];
    private readonly TrueTime?[] _firstHandoverAt = new TrueTime?[world.Scenario.Servers];
    private readonly TrueTime?[,] _disturbedAt = new TrueTime?[world.Scenario.Servers, world.Scenario.Servers];
    // For each sender and receiver: the number of link probes sent over a fault-free link since the sender last started.
    private readonly int[,] _clearProbes = new int[world.Scenario.Servers, world.Scenario.Servers];
    private TrueTime _obstructedAt;
    private long _bytesBefore;

    private IEnumerable<int> Voters => Enumerable.Range(0, world.Scenario.Members);

    /// <inheritdoc/>
    public override void Started(ServerId member)
    {
        var node = world.NodeOf(member);
        _firstHandoverAt[node] = null;
        foreach (var other in Voters)
            _clearProbes[node, other] = 0;
    }

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        if (role == Role.Leader)
            _obstructedAt = world.Now;
    }

    /// <inheritdoc/>
    public override void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame)
    {
        if (PeerCodec.KindOf(frame) != PeerKind.LinkProbe)
            return;
        var other = world.NodeOf(to);
        if (world.Network.IsClear(member.Node, other))
            _clearProbes[member.Node, other]++;
        else
            _disturbedAt[member.Node, other] = _disturbedAt[other, member.Node] = world.Now;
    }

    /// <inheritdoc/>
    public override void HandsOver(ServerId member, ServerId to)
    {
        var successor = world.NodeOf(to);
        if (IsWithin(_firstHandoverAt[successor], BackoffTimeouts))
            Report($"Member {member} hands over to member {to}, which has just left because of its links, so the leadership flaps.");
        else if (IsKnownToBeSick(successor))
            Report($"Member {member} hands over to member {to}, whose links have been bad since {_sickSince[successor]}.");
    }

    /// <inheritdoc/>
    public override void HandsOverForLinks(ServerId member, ServerId to)
    {
        var leader = world.NodeOf(member);
        var voters = world.Members[leader].Server!.Membership.Voters;
        var undisturbed = voters.Count(voter => !IsWithin(_disturbedAt[leader, world.NodeOf(voter.Id)], MemoryTimeouts));
        if (undisturbed > voters.Count / 2)
            Report($"Member {member} hands over because of its links, although those to a majority are healthy.");
        if (_sickSince[world.NodeOf(to)] <= _sickSince[leader])
            Report($"Member {member} hands over to member {to}, whose links have been bad for as long as its own.");
        HandsOver(member, to);
        _firstHandoverAt[leader] ??= world.Now;
    }

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        var isLoadLight = world.Load.Bytes - _bytesBefore < LightBytesPerSecond;
        _bytesBefore = world.Load.Bytes;
        foreach (var node in Voters)
            _sickSince[node] = isLoadLight && IsSick(node) ? _sickSince[node] ?? now : null;
        if (world.Leader is not { } leader || _sickSince[leader.Node] is null || !AreOthersHealthy(leader.Node))
            _obstructedAt = now;
        else if (!IsWithin(_obstructedAt, DetectionTimeouts))
            Report($"Member {leader.Id} has led over bad links since {_obstructedAt}, although the other voters are healthy.");
    }

    private bool IsSick(int node)
    {
        if (world.Scenario is { Members: < 3 } or { ChangesMembers: true } or { Links.Count: > 0 })
            return false;
        return Voters.All(other => other == node || (world.Network.IsClearlySlowed(node, other) && HasBaseline(node, other)));
    }

    /// <summary>
    /// Returns whether either end has seen the link healthy. Without that baseline, a degraded link is indistinguishable from a
    /// long-distance one.
    /// </summary>
    private bool HasBaseline(int a, int b) => Math.Max(_clearProbes[a, b], _clearProbes[b, a]) >= BaselineTimeouts;

    private bool IsKnownToBeSick(int node) => _sickSince[node] is { } since && !IsWithin(since, DetectionTimeouts);

    private bool AreOthersHealthy(int leader)
    {
        var others = Voters.Where(node => node != leader).ToList();
        var areFit = others.All(node => world.Members[node].IsHealthy && _firstHandoverAt[node] is null);
        return areFit && !others.Any(a => others.Any(b => IsWithin(_disturbedAt[a, b], MemoryTimeouts)));
    }

    private bool IsWithin(TrueTime? time, int timeouts) => world.Now - time < timeouts * world.Scenario.Settings.ElectionTimeout;
}
