namespace Quorate.Kernel.Frontend;

internal partial struct DelayedEvents
{
    /// <summary>Returns the memory of the events in bytes, with an overhead for each.</summary>
    public readonly long BytesWith(int overhead)
    {
        if (_frames is null)
            return 0;
        var bytes = 0L;
        foreach (var frame in _frames)
            bytes += frame.Length + overhead;
        return bytes;
    }
}
