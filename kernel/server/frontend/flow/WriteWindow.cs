namespace Quorate.Kernel.Frontend;

/// <summary>
/// The limit on the writes of bulk writers that this member has proposed and not applied. It follows the measured rate, so that they add
/// about 100 ms to the latency of the log (docs/design/flow.md#the-write-window).
/// </summary>
/// <remarks>All sizes are costs: the bytes of requests, and <see cref="EntryCost"/> for each.</remarks>
/// <param name="floor">The smallest size.</param>
/// <param name="members">The number of members that share the log.</param>
internal sealed partial class WriteWindow(long floor, int members)
{
    /// <summary>The fixed overhead of an entry, expressed as the number of data bytes that take as long to process.</summary>
    private const int EntryCost = 256;

    private const int InitialFloors = 16, LightPerFloor = 8, GainMax = 4;

    private static readonly TimeSpan QueueDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>A proposal whose latency is being measured.</summary>
    /// <param name="Connection">The connection that waits for it.</param>
    /// <param name="Sequence">The sequence number of a write; 0 for a handshake.</param>
    /// <param name="Cost">Its share of the window; 0 if it bypasses the window.</param>
    /// <param name="At">When it was proposed.</param>
    /// <param name="InFlight">The window usage at that time, including this proposal.</param>
    /// <param name="Applied">The total cost of the entries applied by that time.</param>
    private readonly record struct Proposal(Connection Connection, ulong Sequence, int Cost, Instant At, long InFlight, long Applied)
    {
        public bool IsApplied => Connection.State != ConnectionState.Connecting && Connection.Requests.AppliedSequence >= Sequence;
    }

    private readonly Ring<Proposal> _proposals = new(int.MaxValue);
    private readonly long _floor = floor;
    private long _size = InitialFloors * floor;
    private long _inFlight, _applied;
    private long _lateLoad;   // the largest load since a proposal last met the latency target
    private TimeSpan _baseLatency = TimeSpan.MaxValue;   // without a queue: the round trips, and a flush

    /// <summary>Whether a bulk writer may propose a write, of any size.</summary>
    public bool HasRoom => _inFlight < _size;

    /// <summary>The latency to aim for. Even without a queue, a write may wait for the group commit before its own.</summary>
    private TimeSpan Target => _baseLatency + _baseLatency + QueueDelay;

    /// <summary>Returns whether a connection has so few requests outstanding that its proposals bypass the window.</summary>
    public bool IsLight(Connection connection) =>
        connection.State == ConnectionState.Connecting
        || (long)connection.Requests.Count * EntryCost + connection.Traffic.UnansweredBytes <= _floor / LightPerFloor;

    /// <summary>Records the handshake or the newest write of a connection, with the length of its body in bytes.</summary>
    public void Proposed(Connection connection, int length, Instant now)
    {
        var cost = IsLight(connection) ? 0 : length + EntryCost;
        _inFlight += cost;
        _proposals.Enqueue(new(connection, connection.Requests.LastSequence, cost, now, _inFlight, _applied));
    }

    /// <summary>Counts an applied entry of any member, with the length of its body in bytes.</summary>
    public void Applied(int length) => _applied += length + EntryCost;

    /// <summary>Frees the window space of the proposals that are applied or whose connections are gone, and adjusts the size.</summary>
    public void Advance(Instant now)
    {
        while (_proposals.Count > 0 && (_proposals[0].Connection.IsGone || _proposals[0].IsApplied))
        {
            var proposal = _proposals.Dequeue();
            if (!proposal.Connection.IsGone)
                Measure(proposal, latency: now - proposal.At, load: _applied - proposal.Applied);
            _inFlight -= proposal.Cost;
        }
        Invariant.Holds(_proposals.Count > 0 || _inFlight == 0);
    }

    /// <summary>Adjusts the size to a latency, and to the load: the cost of all entries that were applied in that time.</summary>
    private void Measure(in Proposal proposal, TimeSpan latency, long load)
    {
        UpdateBaseLatency(latency, load);
        // A member that has less than its share of the load may take more. The others then see a longer latency, and yield.
        var carried = Math.Max(proposal.InFlight, load / members);
        if (latency <= Target)
        {
            _lateLoad = 0;
            _size = Math.Max(_size, (long)(carried * Gain(latency)));
            return;
        }
        _lateLoad = Math.Max(_lateLoad, load);
        if (proposal.Cost > 0)
            _size = Math.Clamp((long)(Math.Max(carried, _inFlight) * (Target / latency)), _floor, _size);
    }

    /// <summary>
    /// Lowers the base latency immediately, but raises it only if queueing cannot explain the measurement. Otherwise queueing would raise
    /// the target, and the queue would grow without bound.
    /// </summary>
    private void UpdateBaseLatency(TimeSpan latency, long load)
    {
        if (latency < _baseLatency || load <= _floor)
            _baseLatency = latency;
        var hasShrunkInVain = latency > Target && load <= _lateLoad / GainMax;
        if (hasShrunkInVain)
            _baseLatency = latency;
    }

    /// <summary>
    /// Returns the window's growth factor. Without queueing it is at least 2; otherwise the window would take many flushes to open on a
    /// slow disk.
    /// </summary>
    private double Gain(TimeSpan latency)
    {
        if (latency.Ticks * GainMax <= Target.Ticks)
            return GainMax;
        var hasQueue = latency > Target - QueueDelay / 2;
        return hasQueue ? Target / latency : Math.Max(2, Target / latency);
    }
}
