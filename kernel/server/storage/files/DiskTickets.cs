namespace Quorate.Kernel.Storage;

/// <summary>Issues tickets. The top byte names the component that asked, so that the server can pass the completion to it.</summary>
internal sealed class DiskTickets
{
    /// <summary>The owner of the reads of recovery, whatever kind of file it reads, and later of a received snapshot.</summary>
    public const DiskFileKind Recovery = (DiskFileKind)0xff;

    /// <summary>The owner of the reads of a <see cref="JournalReader"/>.</summary>
    public const DiskFileKind CatchUp = (DiskFileKind)0xfe;

    /// <summary>The owner of the reads of a <see cref="SnapshotSource"/>.</summary>
    public const DiskFileKind SnapshotSource = (DiskFileKind)0xfd;

    /// <summary>The owner of the requests of a <see cref="SnapshotReceiver"/>.</summary>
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
