namespace Quorate.Kernel.Consensus;

/// <summary>
/// Tracks the appends that a follower has not acknowledged yet, oldest first, and limits their number and total size. Appends that are
/// still in transit on the network are also limited by the <see cref="Window"/>.
/// </summary>
internal sealed partial class Inflights(Settings settings, Limits limits)
{
    /// <summary>An append that was sent.</summary>
    /// <param name="Last">Its last entry.</param>
    /// <param name="Bytes">The size of its entries.</param>
    /// <param name="SentAt">When it was sent.</param>
    /// <param name="Load">The bytes in transit when it was sent, including this append.</param>
    private readonly record struct Append(LogIndex Last, int Bytes, Instant SentAt, long Load);

    private readonly long _bytesMax = Math.Min(limits.InflightBytes, limits.LogRingBytes / 2);
    private readonly Append[] _appends = new Append[limits.InflightFrames];
    private int _first;
    private int _receivedCount;   // how many of the oldest appends the follower has received but not yet flushed
    private long _bytes, _bytesInTransit;

    public ReplicationWindow Window { get; } = new(settings, limits);

    /// <summary>The number of unacknowledged appends.</summary>
    public int Count { get; private set; }

    /// <summary>
    /// Whether the leader must wait before sending another append. This is checked before sending, so the last append may overshoot the
    /// byte limits.
    /// </summary>
    public bool IsFull => IsAtLimit || _bytesInTransit >= Window.Bytes;

    /// <summary>
    /// Whether the unacknowledged appends have reached the fixed limit on their number or size. The size limit is at most half of the
    /// follower's in-memory log, which is assumed to be as large as this member's.
    /// </summary>
    private bool IsAtLimit => Count == _appends.Length || _bytes >= _bytesMax;

    /// <summary>Adds an append that was sent, whose last entry is <paramref name="last"/>.</summary>
    public void Add(LogIndex last, int bytes, Instant now)
    {
        // IsFull may be true here, because the adaptive window can shrink while the entries are being read from the journal.
        Invariant.Holds(!IsAtLimit);
        Invariant.Holds(Count == 0 || At(Count - 1).Last < last);
        _bytes += bytes;
        _bytesInTransit += bytes;
        At(Count++) = new(last, bytes, now, _bytesInTransit);
    }

    /// <summary>
    /// Records that the follower has received the entries up to the given index, and adapts the replication window to the measured delay.
    /// </summary>
    public void RecordReceived(LogIndex received, Instant now)
    {
        var countBefore = _receivedCount;
        while (_receivedCount < Count && At(_receivedCount).Last <= received)
            _bytesInTransit -= At(_receivedCount++).Bytes;
        if (_receivedCount == countBefore)
            return;
        // Measure only the newest append. The delays of older ones include time spent waiting for this cumulative response.
        var newest = At(_receivedCount - 1);
        Window.Measure(newest.Load, delay: now - newest.SentAt, now);
    }

    /// <summary>Removes the received appends up to <paramref name="matched"/>, which have been acknowledged.</summary>
    public void FreeThrough(LogIndex matched)
    {
        while (_receivedCount > 0 && At(0).Last <= matched)
        {
            _bytes -= At(0).Bytes;
            _first = (_first + 1) % _appends.Length;
            _receivedCount--;
            Count--;
        }
        Invariant.Holds(Count > 0 || (_bytes == 0 && _bytesInTransit == 0));
    }

    public void Clear()
    {
        _first = Count = _receivedCount = 0;
        _bytes = _bytesInTransit = 0;
    }

    private ref Append At(int position) => ref _appends[(_first + position) % _appends.Length];
}
