namespace Quorate.Simulation.Net;

/// <summary>
/// The simulated network. It models latencies, partitions ("cuts") and stalls ("clogs") per direction, and owns the links between members
/// and the client connections.
/// </summary>
internal sealed class Network
{
    /// <summary>The state of the one-way path from one computer to another.</summary>
    private struct Direction
    {
        public int Cuts;
        public TrueTime ClogUntil;
        public TrueTime DelayedUntil;   // when delayed data arrives; later data on the same connection queues after it
        public TrueTime LineFreeAt;
        public RandomStream Chance;
        public int CongestionMilliseconds, PacketLoss;
    }

    private static readonly TimeSpan RetransmissionTimeout = TimeSpan.FromMilliseconds(200);
    private const int RetransmissionsMax = 3;

    private readonly World _world;
    private readonly Direction[] _directions;
    private readonly int _nodes;
    private readonly int _members;
    private readonly PeerLink[] _peers;
    private readonly PeerLink?[] _diversions;   // links to a foreign cluster's members, indexed by local and remote node
    private readonly Dictionary<(int From, int To), (NetworkPlan Plan, TrueTime FreeAt)> _zoneLinks = [];
    private readonly LinkedList<ClientLink> _clients = [];
    private readonly List<(int From, int To, Fault Fault, TrueTime Until)> _filters = [];
    private ulong _connections;

    public Network(World world, int nodes, int members)
    {
        (_world, _nodes, _members) = (world, nodes, members);
        _directions = new Direction[nodes * nodes];
        for (var i = 0; i < _directions.Length; i++)
            _directions[i].Chance = new(world.Seed, $"link {i / nodes} {i % nodes}");
        foreach (var link in world.Scenario.Links)
            _zoneLinks[(link.A, link.B)] = _zoneLinks[(link.B, link.A)] = (link.Plan, default);
        _peers = new PeerLink[members * members];
        _diversions = new PeerLink?[members * members];
        for (var a = 0; a < members; a++)
            for (var b = a + 1; b < members; b++)
                _peers[a * members + b] = _peers[b * members + a] = new(world, this, a, b);
    }

    /// <summary>The connections that are open on at least one side.</summary>
    public IEnumerable<ClientLink> Clients => _clients;

    /// <summary>The connection on which the client of each session has last received data.</summary>
    public Dictionary<SessionId, ClientLink> NewestOfSession { get; } = [];

    /// <summary>For each session, the connection that most recently delivered a ConnectRequest for it.</summary>
    public Dictionary<SessionId, ClientLink> NewestRequestOfSession { get; } = [];

    /// <summary>The highest network latency seen so far, excluding delays caused by faults.</summary>
    public TimeSpan LongestTransit { get; private set; }

    public bool IsCut(int from, int to) => _directions[from * _nodes + to].Cuts > 0;

    public bool IsCutEitherWay(int a, int b) => IsCut(a, b) || IsCut(b, a);

    /// <summary>Returns whether the network between two computers has no fault in either direction.</summary>
    public bool IsClear(int a, int b) =>
        !IsCutEitherWay(a, b) && !IsFiltered(a, b) && !IsClogged(a, b) && !IsClogged(b, a) && !IsDiverted(a, b) && !IsDiverted(b, a)
        && !IsSlowed(a, b) && !IsSlowed(b, a) && !LacksAddresses(a, b);

    private bool LacksAddresses(int a, int b) =>
        a < _members && b < _members && _world.AddressBook.MayStayApart(_world.Members[a], _world.Members[b]);

    public bool IsDiverted(int from, int to) => from < _members && to < _members && _diversions[from * _members + to] is not null;

    /// <summary>Replaces a member's link to a peer with a link to a member of a foreign cluster.</summary>
    public void Divert(int from, int to, PeerLink link)
    {
        _peers[from * _members + to].Suspend();
        _diversions[from * _members + to] = link;
    }

    public void EndDiversion(int from, int to)
    {
        _diversions[from * _members + to]!.Suspend();
        _diversions[from * _members + to] = null;
        _peers[from * _members + to].Resume();
    }

    private bool IsClogged(int from, int to)
    {
        ref var direction = ref _directions[from * _nodes + to];
        return TrueTime.Later(direction.ClogUntil, direction.DelayedUntil) > _world.Now;
    }

    private bool IsFiltered(int a, int b)
    {
        foreach (var filter in _filters)
            if ((filter.From == a && filter.To == b) || (filter.From == b && filter.To == a))
                return true;
        return false;
    }

    /// <summary>
    /// Returns how long a new connection waits for DNS. Of two members, the member with the faster lookup opens the connection.
    /// </summary>
    public TimeSpan LookUp(int from, int to)
    {
        var wait = _world.Computers[from].LookupTime;
        if (from < _members && _world.Computers[to].LookupTime < wait)
            wait = _world.Computers[to].LookupTime;
        if (wait <= TimeSpan.Zero)
            return TimeSpan.Zero;
        _world.Counts.Fired(FaultClass.SlowLookup);
        _directions[from * _nodes + to].DelayedUntil = _world.Now + wait;
        return wait;
    }

    /// <summary>Returns when data sent now arrives. A member's send is delayed by the CPU time that its batch has used so far.</summary>
    public TrueTime Arrival(int from, int to, int bytes)
    {
        ref var direction = ref _directions[from * _nodes + to];
        var zones = _zoneLinks.Count == 0 ? default : (_world.Scenario.ZoneOf(from), _world.Scenario.ZoneOf(to));
        var isShared = _zoneLinks.TryGetValue(zones, out var shared);
        var (plan, freeAt) = isShared ? shared : (_world.Scenario.Network, direction.LineFreeAt);
        var sent = TrueTime.Later(_world.Now, freeAt) + new TimeSpan(bytes * TimeSpan.TicksPerSecond / plan.BytesPerSecond);
        direction.LineFreeAt = sent;
        if (isShared)
            _zoneLinks[zones] = (plan, sent);
        var work = from < _members ? _world.Members[from].Processor.Spent : TimeSpan.Zero;
        var at = sent + work + plan.Floor + direction.Chance.Exponential(plan.Tail);
        LongestTransit = new(Math.Max(LongestTransit.Ticks, (at - _world.Now).Ticks));
        if (IsSlowed(from, to))
            at = AddSlowdown(ref direction, at);
        if (at >= direction.ClogUntil)
            return at;
        direction.DelayedUntil = direction.ClogUntil;
        return direction.ClogUntil + direction.Chance.Exponential(plan.Tail);
    }

    /// <summary>
    /// Returns true with probability <paramref name="perMillion"/> / 1,000,000, using the random stream of the path between the given
    /// nodes. Always false outside the storm phase.
    /// </summary>
    public bool Happens(int from, int to, int perMillion) =>
        _world.Phase == Phase.Storm && _directions[from * _nodes + to].Chance.Happens(perMillion);

    /// <summary>Returns a random duration in the given range, using the random stream of the path between the given nodes.</summary>
    public TimeSpan Between(int from, int to, TimeSpan least, TimeSpan bound) =>
        _directions[from * _nodes + to].Chance.Between(least, bound);

    /// <summary>Blocks traffic in one direction between the given nodes. Data already in transit still arrives.</summary>
    public void Cut(int from, int to)
    {
        if (_directions[from * _nodes + to].Cuts++ > 0)
            return;
        _world.Counts.Fired(FaultClass.Cut);
        ForLinks(from, to, static link => link.CutBegan());
    }

    /// <summary>Undoes one call of <c>Cut</c>. Traffic resumes once all overlapping cuts of that direction have been undone.</summary>
    public void Heal(int from, int to)
    {
        ref var cuts = ref _directions[from * _nodes + to].Cuts;
        Invariant.Holds(cuts > 0);
        if (--cuts == 0)
            ForLinks(from, to, static link => link.CutEnded());
    }

    /// <summary>Holds back all data sent from node <paramref name="from"/> to node <paramref name="to"/> until the given time.</summary>
    public void Clog(int from, int to, TrueTime until)
    {
        ref var clog = ref _directions[from * _nodes + to].ClogUntil;
        clog = TrueTime.Later(clog, until);
        _world.Counts.Fired(FaultClass.Clog);
    }

    /// <summary>Applies the given congestion or packet loss fault to the traffic in one direction between the given nodes.</summary>
    public void SlowDown(int from, int to, Fault fault) => SlowdownOf(from, to, fault.Kind) += fault.Amount;

    public void EndSlowdown(int from, int to, Fault fault) => SlowdownOf(from, to, fault.Kind) -= fault.Amount;

    /// <summary>Returns whether a link's congestion or packet loss is severe enough to be detected reliably.</summary>
    public bool IsClearlySlowed(int a, int b)
    {
        var congestion = SlowdownOf(a, b, FaultKind.Congest) + SlowdownOf(b, a, FaultKind.Congest);
        var loss = SlowdownOf(a, b, FaultKind.Retransmit) + SlowdownOf(b, a, FaultKind.Retransmit);
        return congestion >= 20 || loss >= 400_000;
    }

    private ref int SlowdownOf(int from, int to, FaultKind kind)
    {
        ref var direction = ref _directions[from * _nodes + to];
        return ref kind == FaultKind.Congest ? ref direction.CongestionMilliseconds : ref direction.PacketLoss;
    }

    private bool IsSlowed(int from, int to) => _directions[from * _nodes + to] is { CongestionMilliseconds: > 0 } or { PacketLoss: > 0 };

    private TrueTime AddSlowdown(ref Direction direction, TrueTime arrival)
    {
        var congestion = TimeSpan.FromMilliseconds(Math.Max(0, direction.CongestionMilliseconds));
        var delay = direction.Chance.Between(congestion, 2 * congestion);
        for (var losses = 0; losses < RetransmissionsMax && direction.Chance.Happens(direction.PacketLoss); losses++)
            delay += RetransmissionTimeout;
        if (delay > TimeSpan.Zero)
            _world.Counts.Fired(FaultClass.SlowLink);
        direction.DelayedUntil = TrueTime.Later(direction.DelayedUntil, arrival + delay);
        return arrival + delay;
    }

    /// <summary>
    /// Starts dropping or delaying the kind of frame that <paramref name="fault"/> names, in one direction between the given nodes.
    /// </summary>
    public void Filter(int from, int to, Fault fault) => _filters.Add((from, to, fault, _world.Now + fault.Duration));

    /// <summary>Removes the frame filter that was added for the given fault.</summary>
    public void Unfilter(int from, int to, Fault fault) =>
        _filters.RemoveAll(filter => (filter.From, filter.To, filter.Fault) == (from, to, fault));

    /// <summary>
    /// Returns whether the given frame is to be dropped or held back, and until when. Returns null if no filter matches the frame.
    /// </summary>
    public (FaultKind How, TrueTime Until)? FilterOf(int from, int to, ReadOnlySpan<byte> frame)
    {
        foreach (var filter in _filters)
            if ((filter.From, filter.To) == (from, to) && PeerCodec.KindOf(frame) == filter.Fault.FrameKind)
                return (filter.Fault.Kind, filter.Until);
        return null;
    }

    /// <summary>
    /// Stops holding back data in one direction between the given nodes. Data that was already delayed keeps its scheduled arrival time.
    /// </summary>
    public void Unclog(int from, int to) => _directions[from * _nodes + to].ClogUntil = default;

    /// <summary>Returns the link that the first member has to the second.</summary>
    public PeerLink Between(int a, int b) => _diversions[a * _members + b] ?? _peers[a * _members + b];

    public ClientLink Connect(ClientComputer client, MemberComputer member)
    {
        var link = new ClientLink(_world, this, client, member, new(++_connections));
        link.Place = _clients.AddLast(link);
        client.Links.Add(link);
        link.Dial();
        return link;
    }

    /// <summary>Removes a connection that is closed on both sides.</summary>
    public void Forget(ClientLink link)
    {
        if (link.Client.Links.Remove(link))
            _clients.Remove(link.Place!);
    }

    /// <summary>Tells the given member's peer links that its server has started, so that they reconnect.</summary>
    public void Began(MemberComputer member)
    {
        for (var other = 0; other < _members; other++)
            if (other != member.Node)
                Between(member.Node, other).Began();
    }

    /// <summary>
    /// Tells the given member's peer links and client connections that its server has exited. If the machine still has power, the remote
    /// ends find out promptly.
    /// </summary>
    public void Ended(MemberComputer member)
    {
        for (var other = 0; other < _members; other++)
            if (other != member.Node)
                Between(member.Node, other).Ended(member);
        foreach (var link in _clients.Reverse())
            if (link.Member == member)
                link.Ended(member);
    }

    private void ForLinks(int a, int b, Action<ILink> what)
    {
        if (a < _members && b < _members)
            what(Between(a, b));
        if (IsDiverted(a, b) || IsDiverted(b, a))
            what(Between(b, a));
        foreach (var link in _clients.Reverse())
            if ((link.Client.Node == a && link.Member.Node == b) || (link.Client.Node == b && link.Member.Node == a))
                what(link);
    }
}

/// <summary>A link that is notified when one of its directions is cut or restored.</summary>
internal interface ILink
{
    void CutBegan();

    void CutEnded();
}
