namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of handovers from members with bad links (kernel/docs/design/consensus.md#degraded-links). A sick leader hands over to a
/// healthy majority, a leader with healthy links does not, and no handover by priority or round trip goes to a sick member.
/// </summary>
/// <remarks>A member is sick while a fault clearly slows all its links to voters. Times are in election timeouts.</remarks>
internal sealed class LinkRule(World world) : MemberChecker
{
    private const int BaselineTimeouts = 10, DetectionTimeouts = 70, MemoryTimeouts = 140, BackoffTimeouts = 100;
    private const int LightBytesPerSecond = 50_000;

    private readonly TrueTime?[] _sickSince = new TrueTime?[world.Scenario.Servers];
    private readonly TrueTime?[] _firstHandoverAt = new TrueTime?[world.Scenario.Servers];
    private readonly TrueTime?[,] _disturbedAt = new TrueTime?[world.Scenario.Servers, world.Scenario.Servers];
    private readonly int[,] _clearProbes = new int[world.Scenario.Servers, world.Scenario.Servers];   // since the sender started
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
