namespace Quorate.Kernel.Storage;

/// <summary>
/// Issues the tickets that identify disk requests. A ticket's top byte identifies its owner, the component that made the request, so that
/// the server can route the completion back to it.
/// </summary>
internal sealed class DiskTickets
{
    /// <summary>The ticket owner for all recovery requests, and for reading back a received snapshot.</summary>
    public const DiskFileKind Recovery = (DiskFileKind)0xff;

    /// <summary>The ticket owner for <see cref="JournalReader"/> reads.</summary>
    public const DiskFileKind CatchUp = (DiskFileKind)0xfe;

    /// <summary>The ticket owner for <see cref="SnapshotSource"/> reads.</summary>
    public const DiskFileKind SnapshotSource = (DiskFileKind)0xfd;

    /// <summary>The ticket owner for <see cref="SnapshotReceiver"/> requests.</summary>
    public const DiskFileKind SnapshotReceiver = (DiskFileKind)0xfc;

    /// <summary>The ticket owner for requests that move the files of a rejected ZooKeeper import to the set-aside directory.</summary>
    public const DiskFileKind ImportReset = (DiskFileKind)0xfb;

    private const int OwnerShift = 56;

    private ulong _issued;

    /// <summary>
    /// Returns a new ticket for the given owner. An owner is identified by the kind of file that it writes, or by one of the constants
    /// above.
    /// </summary>
    public DiskTicket Next(DiskFileKind owner) => new(((ulong)owner << OwnerShift) | ++_issued);

    /// <summary>Returns the component that made the request.</summary>
    public static DiskFileKind OwnerOf(DiskTicket ticket) => (DiskFileKind)(ticket.Value >> OwnerShift);
}
