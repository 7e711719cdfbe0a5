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

    /// <summary>The first member's disk, which is empty by default. Pass a previous server's disk to restart from its data.</summary>
    internal MemoryDisk Disk { get; init; } = new();

    /// <summary>The members' disks, in server id order. Members beyond the end of this list start with an empty disk.</summary>
    internal IReadOnlyList<MemoryDisk> Disks { get; init; } = [];

    /// <summary>Receives the trace of the server.</summary>
    internal ITrace Trace { get; init; } = NullTrace.Instance;
}
