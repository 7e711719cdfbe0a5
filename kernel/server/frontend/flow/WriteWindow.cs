namespace Quorate.Kernel.Frontend;

/// <summary>
/// Limits the writes that this member has in flight (proposed but not applied) for bulk writers, that is, connections with many outstanding
/// requests. The limit adapts to the measured throughput, so that bulk writes add about 100 ms of queueing delay
/// (docs/design/flow.md#the-write-window).
/// </summary>
/// <remarks>All sizes are measured as cost: a request's length in bytes plus <see cref="EntryCost"/>.</remarks>
/// <param name="floor">The minimum window size.</param>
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
    // The highest cost of entries applied while a proposal was in flight, since a proposal last met the latency target.
    private long _lateLoad;
    private TimeSpan _baseLatency = TimeSpan.MaxValue;   // a write's latency without queueing: round trips plus one flush

    /// <summary>
    /// Whether the window has any space left. If so, a bulk writer may propose one more write, even one that overshoots the window.
    /// </summary>
    public bool HasRoom => _inFlight < _size;

    /// <summary>
    /// The target write latency. It includes the base latency twice, because even without queueing a write may have to wait for the
    /// previous group commit.
    /// </summary>
    private TimeSpan Target => _baseLatency + _baseLatency + QueueDelay;

    /// <summary>Returns whether a connection has so few requests outstanding that its proposals bypass the window.</summary>
    public bool IsLight(Connection connection) =>
        connection.State == ConnectionState.Connecting
        || (long)connection.Requests.Count * EntryCost + connection.Traffic.UnansweredBytes <= _floor / LightPerFloor;

    /// <summary>
    /// Starts tracking the handshake or write that was just proposed for the given connection. <paramref name="length"/> is its body size
    /// in bytes.
    /// </summary>
    public void Proposed(Connection connection, int length, Instant now)
    {
        var cost = IsLight(connection) ? 0 : length + EntryCost;
        _inFlight += cost;
        _proposals.Enqueue(new(connection, connection.Requests.LastSequence, cost, now, _inFlight, _applied));
    }

    /// <summary>
    /// Adds an applied entry to the measured throughput, whichever member proposed it. <paramref name="length"/> is its body size in bytes.
    /// </summary>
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

    /// <summary>
    /// Resizes the window based on an applied proposal's latency. <paramref name="load"/> is the cost of all entries that were applied
    /// while the proposal was in flight.
    /// </summary>
    private void Measure(in Proposal proposal, TimeSpan latency, long load)
    {
        UpdateBaseLatency(latency, load);
        // Size the window from at least this member's fair share of the cluster's load, so that a member below its share can grow. The
        // other members then see higher latency and shrink their windows.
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
    /// Returns the factor by which the window may grow. If the latency shows no queueing, the factor is at least 2, so that the window
    /// opens within a few flushes even on a slow disk.
    /// </summary>
    private double Gain(TimeSpan latency)
    {
        if (latency.Ticks * GainMax <= Target.Ticks)
            return GainMax;
        var hasQueue = latency > Target - QueueDelay / 2;
        return hasQueue ? Target / latency : Math.Max(2, Target / latency);
    }
}
