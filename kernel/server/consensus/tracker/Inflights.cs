namespace Quorate.Kernel.Consensus;

/// <summary>The appends that a follower has not acknowledged yet, oldest first. Their number and their bytes are bounded.</summary>
internal sealed class Inflights(Limits limits)
{
    private readonly long _bytesMax = Math.Min(limits.InflightBytes, limits.LogRingBytes / 2);
    private readonly (LogIndex Last, int Bytes)[] _frames = new (LogIndex, int)[limits.InflightFrames];
    private int _first;
    private long _bytes;

    /// <summary>The number of unacknowledged appends.</summary>
    public int Count { get; private set; }

    /// <summary>
    /// Whether the leader has to wait before it sends more. A frame larger than the bound in bytes is sent alone. The bound is at most half
    /// of the follower's memory for entries that it must not drop yet, if the follower has as much as this member.
    /// </summary>
    public bool IsFull => Count == _frames.Length || _bytes >= _bytesMax;

    /// <summary>Adds an append that was sent, whose last entry is <paramref name="last"/>.</summary>
    public void Add(LogIndex last, int bytes)
    {
        Invariant.Holds(!IsFull);
        Invariant.Holds(Count == 0 || _frames[(_first + Count - 1) % _frames.Length].Last < last);
        _frames[(_first + Count++) % _frames.Length] = (last, bytes);
        _bytes += bytes;
    }

    /// <summary>Removes the appends up to <paramref name="matched"/>, which have been acknowledged.</summary>
    public void FreeThrough(LogIndex matched)
    {
        while (Count > 0 && _frames[_first].Last <= matched)
        {
            _bytes -= _frames[_first].Bytes;
            _first = (_first + 1) % _frames.Length;
            Count--;
        }
        Invariant.Holds(Count > 0 || _bytes == 0);
    }

    public void Clear() => (_first, Count, _bytes) = (0, 0, 0);
}
