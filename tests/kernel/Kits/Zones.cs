using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Consensus;

namespace Quorate.Tests.Kits;

/// <summary>
/// A test harness that runs a geographically distributed cluster in virtual time. The round-trip time is 30 ms between members 1 and 2, and
/// 150 ms between any other two members.
/// </summary>
internal sealed class Zones
{
    public static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly PriorityQueue<FrameInFlight, (long At, int Order)> _inTransit = new();
    private readonly Dictionary<(ServerId, ServerId), Instant> _lineFreeAt = [];
    private readonly Queue<FrameInFlight> _unread = new();
    private int _frames, _paused;

    /// <summary>Starts a cluster with one member for each of the given election priorities, and makes member 3 its leader.</summary>
    public Zones(int[] priorities, int observers = 0, Settings? settings = null, Limits? limits = null)
    {
        World = new(
            priorities.Length - observers, observers, settings ?? new(), limits ?? new(), CountLeadersAndTransfers,
            line => Replied?.Invoke(line), priorities: priorities);
        World.Elect(3);
        Assert.Equal(3, Leader);
        Leaders.Clear();
    }

    public ServerWorld World { get; }

    /// <summary>The winner of each election, in order, not counting the initial election of member 3.</summary>
    public List<int> Leaders { get; } = [];

    /// <summary>The number of transfers of leadership that have begun.</summary>
    public int Transfers { get; private set; }

    /// <summary>The id of the current leader, or 0 if there is none.</summary>
    public int Leader => World.All.FirstOrDefault(static member => member.IsUp && member.Server.Leads)?.Id.Value ?? 0;

    /// <summary>The throughput of each direction of a link.</summary>
    public double BytesPerSecond { get; set; } = 10_000_000;

    /// <summary>The throughput of the links to and from member 3, or null to use <c>BytesPerSecond</c> for them too.</summary>
    public double? FarBytesPerSecond { get; set; }

    /// <summary>Receives a line for each reply or disconnect that a client sees.</summary>
    public Action<string>? Replied { get; set; }

    /// <summary>A hook that is called for each frame sent. It returns an extra delay for the frame, or null to drop it.</summary>
    public Func<FrameInFlight, PeerKind, TimeSpan?> Fate { get; set; } = static (_, _) => TimeSpan.Zero;

    public static TimeSpan RoundTrip(int a, int b) => TimeSpan.FromMilliseconds(a + b == 3 ? 30 : 150);

    /// <summary>Tells both given members that the connection between them has come up or gone down.</summary>
    public void Link(int a, int b, bool isUp)
    {
        World[a].Step(isUp ? InputKind.PeerConnected : InputKind.PeerDisconnected, (ulong)b, default);
        World[b].Step(isUp ? InputKind.PeerConnected : InputKind.PeerDisconnected, (ulong)a, default);
    }

    /// <summary>Advances the time until a condition holds, and returns how long that took. Fails after a minute.</summary>
    public TimeSpan Until(Func<bool> condition)
    {
        var start = World.Now;
        Run(60 * Second, condition);
        Assert.True(condition(), "The condition did not become true in time.");
        return World.Now - start;
    }

    /// <summary>
    /// Runs the cluster for the given duration, or until <paramref name="until"/> returns true. Disks have no latency unless the test has
    /// stalled them.
    /// </summary>
    public void Run(TimeSpan span, Func<bool>? until = null)
    {
        for (var end = World.Now + span; World.Now < end && until?.Invoke() != true;)
        {
            while (World.All.FirstOrDefault(static member => member is { Disk.Waiting: > 0, IsDiskSlow: false }) is { } member)
                member.FinishDisk();
            World.Flights.ForEach(Send);
            World.Flights.Clear();
            var next = World.All.Select(static member => member.NextDeadline).Append(end).Min();
            var arrives = _inTransit.TryPeek(out _, out var first) && first.At <= next.Ticks;
            if (until?.Invoke() == true)
                return;
            World.Wait(Instant.Later(arrives ? new(first.At) : next, World.Now) - World.Now);
            if (arrives)
                Arrive(_inTransit.Dequeue());
        }
    }

    /// <summary>Suspends a member for the given duration. It then reads the frames that have arrived meanwhile.</summary>
    public void Pause(int id, TimeSpan span)
    {
        World.Suspend(id);
        _paused = id;
        Run(span);
        _paused = 0;
        World.Resume(id, stoodStill: false);
        while (_unread.TryDequeue(out var flight))
            Arrive(flight);
    }

    private void Arrive(FrameInFlight flight)
    {
        if (flight.To.Value == _paused)
            _unread.Enqueue(flight);
        else if (World[flight.From.Value].IsUp)
            World.Deliver(flight);
    }

    private void Send(FrameInFlight flight)
    {
        var line = (flight.From, flight.To);
        var isFar = flight.From.Value == 3 || flight.To.Value == 3;
        var rate = isFar ? FarBytesPerSecond ?? BytesPerSecond : BytesPerSecond;
        _lineFreeAt[line] = Instant.Later(_lineFreeAt.GetValueOrDefault(line), World.Now) + flight.Frame.Length / rate * Second;
        if (Fate(flight, PeerCodec.KindOf(flight.Frame)) is { } delay)
            _inTransit.Enqueue(flight, ((_lineFreeAt[line] + RoundTrip(flight.From.Value, flight.To.Value) / 2 + delay).Ticks, _frames++));
    }

    private void CountLeadersAndTransfers(ServerId member, string text)
    {
        if (text.StartsWith("leader of term", StringComparison.Ordinal))
            Leaders.Add(member.Value);
        else if (text.StartsWith("logs: Transferring", StringComparison.Ordinal))
            Transfers++;
    }
}
