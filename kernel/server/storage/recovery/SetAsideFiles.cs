namespace Quorate.Kernel.Storage;

/// <summary>
/// Tracks the copies that recovery makes of a corrupt data directory's files. The copies are deleted only when the member durably holds all
/// of the same log entries again (docs/design/storage.md#files-set-aside).
/// </summary>
/// <remarks>
/// A manifest file records the member's disk id and the last log entry in the copies. It is written before the copies and deleted after
/// them.
/// </remarks>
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
    private bool _isApplied;   // the member's state machine includes the entry at End

    /// <summary>Whether there are no copies.</summary>
    public bool IsEmpty => _copies.Count == 0;

    /// <summary>The last log entry in the set-aside copies. If it is unknown (null), the copies are never deleted automatically.</summary>
    public LogPosition? End { get; private set; }

    public bool HasCopyOf(DiskFile file) => _originals.Contains(file);

    /// <summary>
    /// Returns the highest number of any set-aside file of the given kind; 0 if there is none. New files must get higher numbers, so that
    /// they are not mistaken for files that were already copied.
    /// </summary>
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
    /// Returns whether more files may be copied to the set-aside directory, which holds the files of only one repair at a time. The
    /// superblock is copied last, so if it is missing, the copying was interrupted and may be resumed.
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

    /// <summary>
    /// Records that more files are about to be set aside. Returns the updated manifest, which must be durable before they are copied.
    /// </summary>
    /// <param name="diskId">The disk id of the member.</param>
    /// <param name="end">The last log entry in the files to be copied; null if it is unknown.</param>
    public byte[] Extend(ulong diskId, LogPosition? end)
    {
        // End must cover both the existing copies and the new ones. If both end in the same term, the longer log includes the shorter.
        // Otherwise the logs may have diverged, so End becomes unknown.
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

    /// <summary>
    /// Records that the member has applied the entry at the given position. If that is the last entry in the set-aside copies, the member
    /// has regained all of their entries.
    /// </summary>
    public void Applied(in LogPosition position) => _isApplied |= position == End;

    /// <summary>
    /// Records that a snapshot from the leader was installed. It is known to contain the set-aside entries if it ends at their last entry,
    /// or later in the same term. A snapshot from a later term may lack them.
    /// </summary>
    public void Installed(in LogPosition position) =>
        _isApplied |= position == End || (End is { } end && position.Term == end.Term && position.Index > end.Index);

    /// <summary>
    /// Deletes the set-aside copies once the member has applied and flushed their last entry. Returns true if this call started the
    /// deletion.
    /// </summary>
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

    /// <summary>
    /// Processes the completion of a file deletion, and deletes the manifest after the last copy. Failures are ignored, because a leftover
    /// file only wastes disk space.
    /// </summary>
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
