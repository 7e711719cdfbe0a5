namespace Quorate.Kernel.Consensus;

/// <summary>
/// The limit on the bytes of entries that a follower has not received yet. It follows the measured rate of the link, so that heartbeats
/// and confirmations do not wait long behind entries (docs/design/consensus.md#the-replication-window).
/// </summary>
internal sealed partial class ReplicationWindow(Settings settings, Limits limits)
{
    private const int InitialFloors = 8, GainMax = 4, FramesPerWindow = 4;

    private readonly long _floor = limits.ReplicationWindowFloor;

    /// <summary>The delay that the queue may add. A follower with a slow disk may report a frame only with the next heartbeat.</summary>
    private readonly TimeSpan _queueDelay = 2 * settings.HeartbeatInterval;

    private readonly TimeSpan _halfLife = 10 * settings.HeartbeatInterval;
    private TimeSpan _baseDelay = TimeSpan.MaxValue;   // a frame's round trip without queueing
    private Instant _measuredAt;

    /// <summary>The size of the window in bytes.</summary>
    public long Bytes { get; private set; } = InitialFloors * (long)limits.ReplicationWindowFloor;

    /// <summary>
    /// The size of the next frame in bytes, unless its first entry is larger. A follower hears nothing from its leader while a frame
    /// crosses the link, so a frame is only a part of the window.
    /// </summary>
    public int FrameBytes => (int)Math.Min(Bytes / Math.Min(FramesPerWindow, limits.InflightFrames), limits.PeerFrameBytes);

    private long InitialBytes => InitialFloors * _floor;

    /// <summary>Adjusts the size to a frame that the follower has received.</summary>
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
            return;   // the load was too small to show what the link can carry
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
