namespace Quorate.Kernel.Frontend;

/// <summary>
/// The per-connection state of <see cref="WatchRegistry"/> and <see cref="WatchTrigger"/>, apart from the watches themselves.
/// </summary>
internal struct WatchState
{
    private ulong _lastEvent;

    /// <summary>The peak size of the connection's watches, in bytes.</summary>
    public long MostBytes { get; private set; }

    /// <summary>The bytes that its watches have ever added to the table. A path that was watched already adds none.</summary>
    public long AddedBytes { get; private set; }

    /// <summary>Counts a new watch, with the bytes that it has added to the table and the bytes of all the connection's watches.</summary>
    public void Count(long addedBytes, long totalBytes)
    {
        AddedBytes += addedBytes;
        MostBytes = Math.Max(MostBytes, totalBytes);
    }

    /// <summary>Records that a watch matches the event with this number. Returns false if another watch has matched it before.</summary>
    public bool TryClaimEvent(ulong number)
    {
        if (_lastEvent == number)
            return false;
        _lastEvent = number;
        return true;
    }
}
