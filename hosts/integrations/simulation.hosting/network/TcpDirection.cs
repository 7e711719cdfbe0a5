using Quorate.Simulation.Times;

namespace Quorate.Simulation.Applications;

/// <summary>One direction of a TCP connection on the simulated network. Its segments arrive in order.</summary>
/// <remarks>During a partition, or while the receiver is powered off, the sender retransmits until it loses power itself.</remarks>
internal sealed class TcpDirection(Computer from, Computer to) : IEventTarget
{
    private const int Retransmits = 0, Arrives = 1;

    private static readonly TimeSpan RetransmissionTimeout = TimeSpan.FromMilliseconds(200);

    private readonly World _world = from.World;
    private readonly Queue<Action> _unsent = [], _underWay = [];
    private TrueTime _lastArrival;

    /// <summary>
    /// Sends a segment. <paramref name="arrive"/> runs when it is delivered, as a simulator event outside any simulated process.
    /// </summary>
    public void Send(Action arrive)
    {
        _unsent.Enqueue(arrive);
        if (_unsent.Count == 1)
            Transmit();
    }

    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (what == Arrives)
            _underWay.Dequeue()();
        else
            Transmit();
    }

    private void Transmit()
    {
        if (!from.IsPowered)
        {
            _unsent.Clear();
            return;
        }
        if (!to.IsPowered || _world.Network.IsCut(from.Node, to.Node))
        {
            _world.Events.Add(_world.Now + RetransmissionTimeout, this, Retransmits);
            return;
        }
        while (_unsent.TryDequeue(out var segment))
        {
            // Ignore the size, which is not deterministic: it depends on trace and connection ids from the framework's static counters.
            _lastArrival = TrueTime.Later(_lastArrival, _world.Network.Arrival(from.Node, to.Node, bytes: 0));
            _underWay.Enqueue(segment);
            _world.Events.Add(_lastArrival, this, Arrives);
        }
    }
}
