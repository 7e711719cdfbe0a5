namespace Quorate.Kernel.Consensus;

/// <summary>
/// Limits the bytes of entries in transit to a follower, like a TCP congestion window. The limit adapts to the link's measured throughput,
/// so that heartbeats and ReadIndex rounds do not queue for long behind entries (docs/design/consensus.md#the-replication-window).
/// </summary>
internal sealed partial class ReplicationWindow(Settings settings, Limits limits)
{
    private const int InitialFloors = 8, GainMax = 4, FramesPerWindow = 4;

    private readonly long _floor = limits.ReplicationWindowFloor;

    /// <summary>
    /// The queueing delay that is tolerated on top of the base round trip. It exceeds a heartbeat interval, because a follower with a slow
    /// disk may not report a received frame until its next heartbeat response.
    /// </summary>
    private readonly TimeSpan _queueDelay = 2 * settings.HeartbeatInterval;

    private readonly TimeSpan _halfLife = 10 * settings.HeartbeatInterval;
    private TimeSpan _baseDelay = TimeSpan.MaxValue;   // a frame's round trip without queueing
    private Instant _measuredAt;

    /// <summary>The size of the window in bytes.</summary>
    public long Bytes { get; private set; } = InitialFloors * (long)limits.ReplicationWindowFloor;

    /// <summary>
    /// The size limit of the next append frame in bytes; only a single large entry may exceed it. It is a fraction of the window, because a
    /// follower receives no heartbeats while a large frame is crossing the link.
    /// </summary>
    public int FrameBytes => (int)Math.Min(Bytes / Math.Min(FramesPerWindow, limits.InflightFrames), limits.PeerFrameBytes);

    private long InitialBytes => InitialFloors * _floor;

    /// <summary>Resizes the window based on the measured delay of a frame that the follower has received.</summary>
    /// <param name="load">The bytes in transit when the frame was sent, including the frame itself. All of them have arrived.</param>
    /// <param name="delay">The time from sending the frame until the follower's response.</param>
    /// <param name="now">The time of the response.</param>
    public void Measure(long load, TimeSpan delay, Instant now)
    {
        // Only a lightly loaded sample may raise the base delay. If it included queueing delay, the queue could grow without bound.
        var isLoadSmall = load <= 2 * _floor;
        if (isLoadSmall || delay < _baseDelay)
            _baseDelay = delay;
        var target = _baseDelay + _queueDelay;
        var gain = delay.Ticks * GainMax <= target.Ticks ? GainMax : target / delay;
        var bytesWithinTarget = (long)(load * gain);
        var isLate = delay > target;
        if (!isLate && bytesWithinTarget < Bytes)
            return;   // keep the window: too little data was in transit to measure the link's capacity
        Bytes = Math.Clamp(bytesWithinTarget, _floor, Math.Max(InitialBytes, limits.InflightBytes));
        _measuredAt = now;
    }

    /// <summary>Shrinks a window that has not been fully used recently, because the link's bandwidth may have dropped.</summary>
    public void Decay(Instant now)
    {
        while (Bytes > InitialBytes && now >= _measuredAt + _halfLife)
        {
            Bytes = Math.Max(InitialBytes, Bytes / 2);
            _measuredAt += _halfLife;
        }
    }
}
