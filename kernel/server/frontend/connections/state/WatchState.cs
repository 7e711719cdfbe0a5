namespace Quorate.Kernel.Frontend;

/// <summary>
/// The per-connection state of <see cref="WatchRegistry"/> and <see cref="WatchTrigger"/>, apart from the watches themselves.
/// </summary>
internal struct WatchState
{
    private ulong _lastEvent;

    /// <summary>The peak size of the connection's watches, in bytes.</summary>
    public long MostBytes { get; private set; }

    /// <summary>
    /// The cumulative bytes that this connection's watches have added to the watch table. A path that is already in the table is not
    /// counted again.
    /// </summary>
    public long AddedBytes { get; private set; }

    /// <summary>
    /// Accounts for a new watch. <paramref name="addedBytes"/> is how much the watch table grew, and <paramref name="totalBytes"/> is the
    /// new size of all of this connection's watches.
    /// </summary>
    public void Count(long addedBytes, long totalBytes)
    {
        AddedBytes += addedBytes;
        MostBytes = Math.Max(MostBytes, totalBytes);
    }

    /// <summary>
    /// Returns true only the first time that it is called for the given event number, so that a connection gets one notification even if
    /// several of its watches match.
    /// </summary>
    public bool TryClaimEvent(ulong number)
    {
        if (_lastEvent == number)
            return false;
        _lastEvent = number;
        return true;
    }
}
