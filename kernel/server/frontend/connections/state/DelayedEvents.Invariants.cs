namespace Quorate.Kernel.Frontend;

internal partial struct DelayedEvents
{
    /// <summary>Returns the total size of the delayed events in bytes, adding <paramref name="overhead"/> for each event.</summary>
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
