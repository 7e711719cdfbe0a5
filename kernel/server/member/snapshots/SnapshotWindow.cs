namespace Quorate.Kernel.Members;

/// <summary>
/// The flow-control window of a snapshot transfer, which limits the unacknowledged bytes
/// (docs/design/snapshots.md#the-window-of-a-snapshot).
/// </summary>
internal sealed partial class SnapshotWindow(Settings settings, Limits limits)
{
    /// <summary>A portion of this size crosses a link of 1 Mbit/s in half a default election timeout.</summary>
    private const long SlowLinkPortionBytes = 32 << 10;

    private readonly int _least = limits.PeerFrameBytes / 8;
    private readonly Ring<(long End, int Bytes, Instant At)> _sent = new(int.MaxValue);
    private long _bytes = limits.PeerFrameBytes / 8, _inFlight, _furthest;
    private TimeSpan _shortestDelay = TimeSpan.MaxValue;

    /// <summary>
    /// The size of the next snapshot portion: an eighth to a quarter of the window, so that heartbeats can be sent between portions.
    /// </summary>
    public int PortionBytes => (int)Math.Min(Math.Clamp(SlowLinkPortionBytes, _bytes / 8, _bytes / 4), _least);

    /// <summary>Whether the next portion has to wait for a response.</summary>
    public bool IsFull => _inFlight + PortionBytes > _bytes;

    /// <summary>
    /// Records a sent portion. Retransmissions are excluded from round-trip timing, since the acknowledgement could be for either copy.
    /// </summary>
    public void Sent(long end, int bytes, Instant now)
    {
        _sent.Enqueue((end, bytes, end - bytes < _furthest ? Instant.Never : now));
        _inFlight += bytes;
        _furthest = Math.Max(_furthest, end);
    }

    /// <summary>
    /// Acknowledges all bytes before the given offset. The window grows, or shrinks if the round-trip time shows queueing delay.
    /// </summary>
    public void Arrived(long offset, Instant now)
    {
        while (_sent.Count > 0 && _sent[0].End <= offset)
        {
            var (_, bytes, at) = _sent.Dequeue();
            if (at != Instant.Never && now - at < _shortestDelay)
                _shortestDelay = now - at;
            var hasQueued = at != Instant.Never && now - at - _shortestDelay > settings.HeartbeatInterval;
            _bytes = Math.Max(_least, Math.Min(_bytes + (hasQueued ? -bytes / 4 : bytes), limits.SnapshotBytesInFlight));
            _inFlight -= bytes;
        }
    }

    /// <summary>Treats all portions in flight as lost.</summary>
    public void Lost()
    {
        _sent.Clear();
        _bytes = _least;
        _inFlight = 0;
    }
}
