namespace Quorate.Hosts.Memory;

/// <summary>Provides options for an in-memory server.</summary>
public sealed record MemoryOptions
{
    /// <summary>Gets or initializes the server settings.</summary>
    public Settings Settings { get; init; } = new();

    /// <summary>Gets or initializes the server limits. The defaults are small so that many servers fit in one process.</summary>
    public Limits Limits { get; init; } = new() { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };

    /// <summary>Gets or initializes the server's random seed.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>Gets or initializes the clock.</summary>
    public MemoryTime Time { get; init; } = MemoryTime.Real;

    /// <summary>The disk. The default is empty; to restart a server, use its disk.</summary>
    internal MemoryDisk Disk { get; init; } = new();

    /// <summary>The disks of several members, by id. Missing ones are empty.</summary>
    internal IReadOnlyList<MemoryDisk> Disks { get; init; } = [];

    /// <summary>Receives the trace of the server.</summary>
    internal ITrace Trace { get; init; } = NullTrace.Instance;
}
