namespace Quorate.Kernel.Consensus;

/// <summary>A log entry, as a view over the ring that holds it. Its body is an encoded command, which consensus does not read.</summary>
/// <remarks>The view is valid until the log changes.</remarks>
internal readonly ref struct Entry
{
    public required LogIndex Index { get; init; }
    public required Term Term { get; init; }
    public required WallTime Time { get; init; }
    /// <summary>The chain value: a checksum of this entry and all entries before it.</summary>
    public required ulong Chain { get; init; }
    public required ReadOnlySpan<byte> Body { get; init; }
}
