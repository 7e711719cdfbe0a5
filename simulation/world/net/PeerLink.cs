namespace Quorate.Simulation.Net;

/// <summary>
/// The link between two members. It is either a TCP-like connection that reconnects after it breaks, or a datagram channel. Both servers
/// are notified when the link comes up or goes down. Frames in transit are lost when it goes down.
/// </summary>
/// <remarks>
/// The two ends are sides 0 and 1. Each new connection gets a new epoch number, and events from earlier epochs are ignored. A partition
/// does not break the connection immediately: frames are queued, and are delivered if the partition heals before it is detected.
/// If <c>other</c> is not null, the member on side 1 belongs to that second cluster. This models a wrong address or a swapped disk.
/// </remarks>
internal sealed class PeerLink(World world, Network network, int a, int b, World? other = null) : IEventTarget, ILink
{
    private static readonly TimeSpan DetectionDelayMin = TimeSpan.FromMilliseconds(200), DetectionDelayMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan BackoffMin = TimeSpan.FromMilliseconds(5), BackoffMax = TimeSpan.FromMilliseconds(300);

    private enum EventKind { Dial, Up0, Up1, Frame0, Frame1, Down0, Down1, DetectionTimeout, EndNoticed }

    private readonly int[] _nodes = [a, b];
    private readonly bool[] _up = new bool[2];
    private readonly uint[] _processNumbers = new uint[2];   // each side's ProcessNumber when the connection was opened
    private readonly long[] _pending = new long[2];
    private readonly TrueTime[] _lastArrival = new TrueTime[2];
    private readonly Queue<PooledBytes>[] _stalled = [new(), new()];
    private readonly Route?[] _routes = [world.DiagramData?.NewRoute(b, a), world.DiagramData?.NewRoute(a, b)];
    private ulong _epoch;
    private bool _open;
    private bool _dialing;
    private bool _lacksAddress;   // at the last attempt, neither member had the address of the other
    private int _suspensions;

    /// <summary>Whether both members have been told that the link is up.</summary>
    public bool IsUp => _up[0] && _up[1];

    /// <summary>Closes the connection, and opens no other until <see cref="Resume"/>.</summary>
    public void Suspend()
    {
        _suspensions++;
        Break();
    }

    public void Resume()
    {
        _suspensions--;
        Redial();
    }

    /// <summary>Sends a frame from a member to the other one.</summary>
    public void Send(int from, ReadOnlySpan<byte> frame)
    {
        var to = 1 - Side(from);
        _routes[to]?.Sent(frame);
        if (!_up[1 - to])
        {
            _routes[to]?.Lost("there is no link");
            return;
        }
        if (_pending[to] + frame.Length > world.Scenario.Network.Capacity)
        {
            world.Counts.Fired(FaultClass.Overflow);
            _routes[to]?.Lost("the send buffer is full");
            if (!Datagrams)
                Break();
            return;
        }
        if (Datagrams)
            SendDatagram(to, frame);
        else if (network.Happens(from, _nodes[to], world.Scenario.Network.Loss))
        {
            world.Counts.Fired(FaultClass.Break);
            Break();
        }
        else if (_stalled[to].Count > 0 || network.IsCut(from, _nodes[to]))
            _stalled[to].Enqueue(Buffer(to, frame));
        else
            Schedule(to, Buffer(to, frame));
    }

    /// <summary>Records that a member has processed a frame.</summary>
    public void Processed(int node, int length) => _pending[Side(node)] = Math.Max(0, _pending[Side(node)] - length);

    /// <summary>
    /// Handles the start of a server on either side by reconnecting. If the previous process's connection still appears open, it is first
    /// broken after a short delay.
    /// </summary>
    public void Began()
    {
        if (_open)
            world.Events.Add(world.Now + network.Between(_nodes[0], _nodes[1], BackoffMin, BackoffMax),
                this, (int)EventKind.EndNoticed, _epoch);
        else
            Redial();
    }

    /// <summary>
    /// Handles the exit of the given member's server. If its machine is powered and reachable, the peer sees the connection close after the
    /// frames in transit. Otherwise the peer notices only after a timeout.
    /// </summary>
    public void Ended(MemberComputer member)
    {
        if (!_open)
            return;
        var gone = Side(member.Node);
        _up[gone] = false;
        var at = member.IsPowered && !network.IsCut(member.Node, _nodes[1 - gone])
            ? TrueTime.Later(_lastArrival[1 - gone], network.Arrival(member.Node, _nodes[1 - gone], 0))
            : world.Now + DetectionDelay(gone);
        world.Events.Add(at, this, (int)EventKind.EndNoticed, _epoch);
    }

    /// <summary>Handles a change of the addresses that one of the members dials.</summary>
    public void ContactsChanged()
    {
        if (_lacksAddress)
            Redial();
    }

    /// <inheritdoc/>
    public void CutBegan()
    {
        if (_open && !Datagrams)
            world.Events.Add(world.Now + DetectionDelay(0), this, (int)EventKind.DetectionTimeout, _epoch);
    }

    /// <inheritdoc/>
    public void CutEnded()
    {
        for (var to = 0; to < 2; to++)
            if (!network.IsCut(_nodes[1 - to], _nodes[to]))
                while (_stalled[to].TryDequeue(out var frame))
                    Schedule(to, frame);
        if (!_open)
            Redial();
    }

    /// <inheritdoc/>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        switch ((EventKind)what)
        {
            case EventKind.Dial:
                _dialing = false;
                Dial();
                break;
            case EventKind.Up0 or EventKind.Up1 when subject == _epoch:
                Up(what - (int)EventKind.Up0);
                break;
            case EventKind.Frame0 or EventKind.Frame1 when subject == _epoch:
                Arrive(what - (int)EventKind.Frame0, bytes);
                break;
            case EventKind.Frame0 or EventKind.Frame1:
                world.Pool.Return(bytes);
                break;
            case EventKind.Down0 or EventKind.Down1:
                Down(what - (int)EventKind.Down0, subject);
                break;
            case EventKind.DetectionTimeout when subject == _epoch && network.IsCutEitherWay(_nodes[0], _nodes[1]):
                world.Counts.Fired(FaultClass.Break);
                Break();
                break;
            case EventKind.EndNoticed when subject == _epoch:
                Break();
                break;
        }
    }

    /// <summary>Closes the connection on both sides and schedules a reconnect.</summary>
    private void Break()
    {
        if (!_open)
            return;
        _open = false;
        _epoch++;
        for (var side = 0; side < 2; side++)
        {
            _routes[side]?.Broke("the link broke");
            _pending[side] = 0;
            while (_stalled[side].TryDequeue(out var frame))
                world.Pool.Return(frame);
            if (!_up[side])
                continue;
            _up[side] = false;
            world.Events.Add(world.Now, this, (int)EventKind.Down0 + side, Member(side).ProcessNumber);
        }
        Redial();
    }

    private void Redial()
    {
        if (_dialing || _open)
            return;
        _dialing = true;
        world.Events.Add(world.Now + network.Between(_nodes[0], _nodes[1], BackoffMin, BackoffMax), this, (int)EventKind.Dial);
    }

    /// <summary>
    /// Opens a connection if both members run, no direction is cut, and one has the address of the other. Otherwise the attempt is repeated
    /// when one of these conditions changes.
    /// </summary>
    private void Dial()
    {
        if (_open || _suspensions > 0 || !Member(0).IsListening || !Member(1).IsListening || network.IsCutEitherWay(_nodes[0], _nodes[1]))
            return;
        _lacksAddress = other is null && !world.AddressBook.CanConnect(Member(0), Member(1));
        if (_lacksAddress)
            return;
        if (other is not null)
        {
            if (!Member(0).MustRefuse(Member(1)) || !Member(1).MustRefuse(Member(0)))
            {
                Redial();
                return;
            }
            world.Counts.Fired(FaultClass.Stranger);
        }
        _open = true;
        _epoch++;
        var lookup = network.LookUp(_nodes[0], _nodes[1]);
        for (var side = 0; side < 2; side++)
        {
            _processNumbers[side] = Member(side).ProcessNumber;
            _lastArrival[side] = network.Arrival(_nodes[1 - side], _nodes[side], 0) + lookup;
            world.Events.Add(_lastArrival[side], this, (int)EventKind.Up0 + side, _epoch);
        }
    }

    private void Up(int side)
    {
        // If the server exited or restarted while the connection was being opened, the connection belongs to a dead process.
        if (!Member(side).IsUp || Member(side).ProcessNumber != _processNumbers[side])
            return;
        _up[side] = true;
        Member(side).Post(new((int)InputKind.PeerConnected, Member(1 - side).Id.Value, default, default));
        Member(side).Wake();
    }

    private void Down(int side, ulong process)
    {
        if (Member(side).ProcessNumber != process || !Member(side).IsUp)
            return;
        Member(side).Post(new((int)InputKind.PeerDisconnected, Member(1 - side).Id.Value, default, default));
        Member(side).Wake();
    }

    private void Arrive(int to, PooledBytes frame)
    {
        _routes[to]?.Arrived(_up[to] ? null : "not connected");
        if (!_up[to])
        {
            world.Pool.Return(frame);
            return;
        }
        Member(to).Receive(Member(1 - to).Id, frame);
        Member(to).Wake();
    }

    private void SendDatagram(int to, ReadOnlySpan<byte> frame)
    {
        var (from, plan) = (_nodes[1 - to], world.Scenario.Network);
        if (network.IsCut(from, _nodes[to]))
        {
            _routes[to]?.Lost("the link is partitioned");
            return;
        }
        if (network.Happens(from, _nodes[to], plan.Loss))
        {
            _routes[to]?.Lost("lost in the network");
            world.Counts.Fired(FaultClass.Loss);
            return;
        }
        if (network.FilterOf(from, _nodes[to], frame) is var (kind, until))
        {
            world.Counts.Fired(kind == FaultKind.Drop ? FaultClass.Loss : FaultClass.Reorder);
            if (kind == FaultKind.Drop)
                _routes[to]?.Lost("frames of its kind are dropped");
            else
                Delay(to, frame, TrueTime.Later(until, network.Arrival(from, _nodes[to], frame.Length)));
            return;
        }
        var copies = 1;
        if (network.Happens(from, _nodes[to], plan.Duplication))
        {
            world.Counts.Fired(FaultClass.Duplicate);
            copies = 2;
        }
        for (; copies > 0; copies--)
            if (network.Happens(from, _nodes[to], plan.Reordering))
            {
                world.Counts.Fired(FaultClass.Reorder);
                var late = network.Arrival(from, _nodes[to], frame.Length)
                    + network.Between(from, _nodes[to], default, plan.Floor * 10 + plan.Tail * 10);
                Delay(to, frame, late);
            }
            else
                Schedule(to, Buffer(to, frame));
    }

    /// <summary>
    /// Schedules a datagram to arrive at the given time, regardless of send order, so that later datagrams may overtake it.
    /// </summary>
    private void Delay(int to, ReadOnlySpan<byte> frame, TrueTime at)
    {
        _routes[to]?.Left(at);
        world.Events.Add(at, this, (int)EventKind.Frame0 + to, _epoch, Buffer(to, frame));
    }

    private void Schedule(int to, PooledBytes frame)
    {
        var at = TrueTime.Later(network.Arrival(_nodes[1 - to], _nodes[to], frame.Length), _lastArrival[to]);
        _lastArrival[to] = at;
        _routes[to]?.Left(at);
        world.Events.Add(at, this, (int)EventKind.Frame0 + to, _epoch, frame);
    }

    private PooledBytes Buffer(int to, ReadOnlySpan<byte> frame)
    {
        _pending[to] += frame.Length;
        return world.Pool.Copy(frame);
    }

    private bool Datagrams => world.Scenario.Network.Datagrams;

    private int Side(int node) => node == _nodes[0] ? 0 : 1;

    private MemberComputer Member(int side) => (side == 0 ? world : other ?? world).Members[_nodes[side]];

    private TimeSpan DetectionDelay(int from) => network.Between(_nodes[from], _nodes[1 - from], DetectionDelayMin, DetectionDelayMax);
}
