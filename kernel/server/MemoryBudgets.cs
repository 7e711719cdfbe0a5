namespace Quorate.Kernel;

/// <summary>Splits the process memory into budgets for the tree, the clients and the log buffers.</summary>
/// <remarks>
/// The tree's actual memory use can reach 1.4 times the size that is charged to its budget. The budgets leave enough headroom for that
/// (docs/design/limits.md#memory).
/// </remarks>
internal static class MemoryBudgets
{
    /// <summary>
    /// The bytes set aside before memory is divided into budgets: for the .NET runtime, and for buffers with a fixed minimum size.
    /// </summary>
    private const long Reserved = 40 << 20;

    /// <summary>Scales the default limits to the available memory, while still allowing for the maximum frame size.</summary>
    public static Limits Apply(Limits limits, long available)
    {
        var memory = Math.Max(available - Reserved, available / 4);
        var frame = limits.FrameBytes;
        var perConnection = Share(128, frame, limits.RequestBytesPerConnection);
        return limits with
        {
            StateBytes = Math.Min(memory * 5 / 12, limits.StateBytes),
            Sessions = (int)Share(10_000, 1000, limits.Sessions),

            ClientBytes = Math.Max(12L * frame, Math.Min(memory * 3 / 10, limits.ClientBytes)),
            RequestsOutstanding = (int)Share(2000, limits.RequestsPerConnection, limits.RequestsOutstanding),
            RequestBytesPerConnection = (int)perConnection,
            QueuedRequestBytes = Share(64, 0, limits.QueuedRequestBytes),
            MultiReadBytes = (int)Share(64, frame, limits.MultiReadBytes),
            NotificationBytesPerTransaction = Share(64, frame, limits.NotificationBytesPerTransaction),

            UncommittedBytes = Share(32, 4L * frame, limits.UncommittedBytes),
            LogRingBytes = (int)Share(32, 4L * frame, limits.LogRingBytes),
            InflightBytes = (int)Share(64, 1, limits.InflightBytes),
            SnapshotBytesInFlight = (int)Share(128, 1, limits.SnapshotBytesInFlight),
        };

        long Share(int divisor, long least, long most) => Math.Max(least, Math.Min(memory / divisor, most));
    }
}
