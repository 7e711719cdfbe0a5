namespace Quorate.Kernel.Storage;

/// <summary>Issues tickets. The top byte names the component that asked, so that the server can pass the completion to it.</summary>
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

    /// <summary>The owner of the requests that set a rejected import aside.</summary>
    public const DiskFileKind ImportReset = (DiskFileKind)0xfb;

    private const int OwnerShift = 56;

    private ulong _issued;

    /// <summary>Returns a new ticket for a component, which is named by the kind of file that it writes.</summary>
    public DiskTicket Next(DiskFileKind owner) => new(((ulong)owner << OwnerShift) | ++_issued);

    /// <summary>Returns the component that made the request.</summary>
    public static DiskFileKind OwnerOf(DiskTicket ticket) => (DiskFileKind)(ticket.Value >> OwnerShift);
}
