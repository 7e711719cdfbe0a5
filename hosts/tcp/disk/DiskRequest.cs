namespace Quorate.Hosts.Tcp;

/// <summary>A request to the disk thread, with a rented buffer: a copy of the data to write, or space for a read.</summary>
internal readonly record struct DiskRequest(EffectKind Kind, DiskTicket Ticket, DiskPlace Place, byte[]? Buffer) : IQueueItem
{
    public int MemorySize => Buffer is null ? 0 : Buffer.Length;

    public bool HasPriority => false;

    public ReadOnlyMemory<byte> Bytes => Buffer.AsMemory(0, Place.Length);

    /// <summary>Whether this write begins where another write to the same file ends.</summary>
    public bool Continues(in DiskRequest other) =>
        Kind == EffectKind.DiskWrite && other.Kind == EffectKind.DiskWrite && Place.File == other.Place.File
        && Place.Offset == other.Place.Offset + other.Place.Length;
}
