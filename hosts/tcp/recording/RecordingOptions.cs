namespace Quorate.Hosts.Tcp;

/// <summary>Where and how much to record, and what the recording may take from the server.</summary>
/// <param name="Folder">The folder of the files.</param>
/// <param name="Bytes">The size of all files together.</param>
internal sealed record RecordingOptions(string Folder, long Bytes)
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The size after which the next file begins, and the largest image that leaves enough room for inputs.</summary>
    public long FileBytes => Bytes / 4;

    /// <summary>The free space of the device below which files of the recording are deleted.</summary>
    public long FreeBytesMin { get; init; } = 1 << 30;

    /// <summary>The memory that an image may take until it is in its file.</summary>
    public long ImageMemoryMax { get; init; } = Math.Min(1 << 30, MemoryBasedLimits.Available / 8);

    /// <summary>The number of bytes of inputs that may wait for the disk. Above, inputs are left out.</summary>
    public long UnwrittenBytesMax { get; init; } = Math.Min(64 << 20, MemoryBasedLimits.Available / 32);

    /// <summary>The time after which the kernel thread gives up an image.</summary>
    public TimeSpan PauseMax { get; init; } = LongestPause;

    /// <summary>The time before the next image after a problem. It doubles while problems continue.</summary>
    public TimeSpan RetryInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Returns a pause that causes no election: at most a quarter of the time by which a heartbeat may be late.</summary>
    public static TimeSpan PauseFor(Settings settings) =>
        new(Math.Min(LongestPause.Ticks, (settings.ElectionTimeout - settings.HeartbeatInterval).Ticks / 4));
}
