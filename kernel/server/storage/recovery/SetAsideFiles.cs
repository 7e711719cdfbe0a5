namespace Quorate.Kernel.Storage;

/// <summary>
/// The copies that recovery makes of a corrupt data directory's files. They are deleted only when the member durably holds all their
/// entries again, in the same history (docs/design/storage.md#files-set-aside).
/// </summary>
/// <remarks>The manifest names the member and the last entry of the copies. It is written before them, and deleted after them.</remarks>
internal sealed class SetAsideFiles(DiskTickets tickets)
{
    /// <summary>The size of the manifest in bytes: one sector.</summary>
    public const int ManifestBytes = 512;

    public static readonly DiskFile Manifest = new(DiskFileKind.SetAsideManifest, 0);

    private const ulong Magic = 0x4544_5341_524F_5551;   // "QUORASDE"
    private const int PayloadBytes = 28;

    private readonly DiskRequests _disk = new(tickets, DiskFileKind.SetAsideManifest);
    private readonly List<DiskFile> _copies = [];
    private readonly HashSet<DiskFile> _originals = [];
    private bool _isOwn;       // the manifest is intact, and this member wrote it
    private bool _isApplied;   // the state of the member contains End

    /// <summary>Whether there are no copies.</summary>
    public bool IsEmpty => _copies.Count == 0;

    /// <summary>The last entry of the copies; null if it is unknown. Then only the operator deletes them.</summary>
    public LogPosition? End { get; private set; }

    public bool HasCopyOf(DiskFile file) => _originals.Contains(file);

    /// <summary>Returns the highest file number of this kind among the copies; 0 if there is none. New files must not reuse it.</summary>
    public ulong LastNumberOf(DiskFileKind kind)
    {
        var last = 0UL;
        foreach (var copy in _copies)
            if (copy.ToOriginal().Kind == kind)
                last = Math.Max(last, copy.Number);
        return last;
    }

    public void Add(DiskFile copy)
    {
        _copies.Add(copy);
        _originals.Add(copy.ToOriginal());
    }

    /// <summary>Reads the manifest. A manifest written by another member is ignored.</summary>
    public void ReadManifest(ReadOnlySpan<byte> file, ulong diskId)
    {
        if (SealedBlock.Read(file, Magic, out var payload) != BlockCondition.Valid || payload.Length < PayloadBytes)
            return;
        var fields = new FieldReader(payload);
        _isOwn = fields.ULong() == diskId;
        End = _isOwn && fields.Position() is { Index.Value: > 0 } end ? end : null;
    }

    /// <summary>
    /// Returns whether more files may be set aside. There is only one set of copies, and it belongs to a single repair. The superblock is
    /// copied last, so a set without it was interrupted and may be completed.
    /// </summary>
    /// <param name="isUnderRepair">Whether the superblock has a repair target from an earlier start.</param>
    /// <param name="hasNewFiles">Whether the folder has files without a copy.</param>
    public bool HasRoom(bool isUnderRepair, bool hasNewFiles)
    {
        if (IsEmpty)
            return true;
        var wasInterrupted = !HasCopyOf(new(DiskFileKind.Superblock, 0));
        return _isOwn && (isUnderRepair || !hasNewFiles || wasInterrupted);
    }

    /// <summary>Prepares for further copies, and returns the manifest that must be durable before them.</summary>
    /// <param name="diskId">The disk id of the member.</param>
    /// <param name="end">The last entry of these files; null if it is unknown.</param>
    public byte[] Extend(ulong diskId, LogPosition? end)
    {
        // The later entry's history is known to include the earlier entry only if both have the same term.
        if (IsEmpty)
            End = end;
        else if (End is { } former && end is { } added && former.Term == added.Term)
            End = added.Index > former.Index ? added : former;
        else
            End = null;
        (_isOwn, _isApplied) = (true, false);
        var manifest = new byte[ManifestBytes];
        var fields = new FieldWriter(SealedBlock.Payload(manifest));
        fields.ULong(diskId);
        fields.Position(End ?? default);
        SealedBlock.Seal(manifest, Magic, fields.Length);
        return manifest;
    }

    /// <summary>Records that the state of the member ends at a position. Equal positions have equal histories.</summary>
    public void Applied(in LogPosition position) => _isApplied |= position == End;

    /// <summary>
    /// Records a received snapshot. A later entry of the same term comes from the same leader, so its history contains the earlier one. A
    /// later term proves nothing.
    /// </summary>
    public void Installed(in LogPosition position) =>
        _isApplied |= position == End || (End is { } end && position.Term == end.Term && position.Index > end.Index);

    /// <summary>Deletes the copies if the member holds their last entry durably. Returns whether it has begun to do so now.</summary>
    /// <param name="flushed">The last entry that is durable.</param>
    /// <param name="effects">Receives the disk requests.</param>
    public bool DeleteIfContained(LogIndex flushed, Effects effects)
    {
        if (!_isApplied || End is not { } end || flushed < end.Index)
            return false;
        End = null;
        foreach (var copy in _copies)
            _disk.Drop(effects, copy);
        if (IsEmpty)
            _disk.Drop(effects, Manifest);
        return true;
    }

    /// <summary>Processes the completion of a deletion. A failure only costs space.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects)
    {
        Invariant.Holds(_disk.Completed(ticket, outcome));
        if (IsEmpty || !_disk.IsIdle || _disk.Failure is not null)
            return;
        _copies.Clear();
        _originals.Clear();
        _disk.Drop(effects, Manifest);
    }
}
