namespace Quorate.Kernel.Storage;

/// <summary>The result of recovery.</summary>
internal enum RecoveryResult : byte
{
    /// <summary>Recovery is still in progress.</summary>
    Reading,
    /// <summary>
    /// The data directory is new, or its first startup was interrupted before other members could rely on it. Recovery has created its
    /// initial tail mark.
    /// </summary>
    Empty,
    /// <summary>The member's complete state was recovered.</summary>
    Recovered,
    /// <summary>
    /// The intact part of the state was recovered, and a copy of the corrupt directory was set aside. The member is under repair until it
    /// regains every entry that it may have acknowledged. This happens only in a cluster of several members.
    /// </summary>
    Corrupt,
    /// <summary>
    /// The server must not start from this data directory, which was left unchanged. <see cref="Recovery.Refusal"/> has the reason.
    /// </summary>
    Refused,
}

/// <summary>The recovered contents of a data directory, from which the member's storage components are initialized.</summary>
/// <param name="Superblock">The superblock. Its state names the snapshot that was delivered.</param>
/// <param name="Last">The position of the last entry delivered, or of the snapshot.</param>
/// <param name="Commit">The last entry that is known to be committed. In an ensemble of one, all entries are.</param>
/// <param name="Journal">The initial state of the journal.</param>
/// <param name="Snapshots">The snapshot files that are kept.</param>
/// <param name="NextSnapshot">The next unused snapshot number.</param>
/// <param name="Notes">Notes for operators, such as a torn tail or a corrupt snapshot that was not needed.</param>
internal sealed record RecoveredFolder(
    SuperblockImage Superblock, LogPosition Last, LogIndex Commit, JournalStart Journal,
    IReadOnlyList<SnapshotSpan> Snapshots, ulong NextSnapshot, IReadOnlyList<string> Notes);

/// <summary>Reads a data directory at startup (superblock, tail mark, snapshot, journal), and makes the result durable.</summary>
/// <remarks>
/// Everything that recovery reports must be durable, because consensus treats the whole recovered log as flushed. Otherwise:
/// 1. The process is killed after it writes entry 10, but before the flush.
/// 2. The next process reads the entry from the page cache and acknowledges it. The leader commits it.
/// 3. A power failure erases the entry here, which leaves a committed entry on a minority.
/// The superblock, the tail mark and the newest segment are therefore flushed before anything relies on them. Older segments were flushed
/// before their successors were opened. Planted bug: RecoverySkipsFlush.
/// <para>
/// Leftovers are deleted last: unused segments, incomplete snapshots, and files replaced by an installed snapshot. A rejected directory is
/// left unchanged. A read error is not treated as corruption, but fails the start if the data is needed.
/// </para>
/// <para>
/// In a single-member cluster, corruption fails the start, since the operator may have a copy of the lost data. In a larger cluster, a copy
/// of the directory is set aside (docs/design/storage.md#files-set-aside). The directory is then cut back to its intact part and repaired
/// from the other members. That destroys the evidence of how far the log had been flushed, so both superblock slots record the repair
/// target first, and the repair survives restarts (docs/design.md#corrupt-members).
/// </para>
/// </remarks>
internal sealed partial class Recovery(DiskTickets tickets, IRecoverySink sink, uint newestFormat = FormatVersion.Newest)
{
    private enum Step : byte
    {
        List,
        Superblock,
        Manifest,
        TailMark,
        FirstMark,
        FlushSlots,
        SegmentHeaders,
        Snapshot,
        FlushNewestSegment,
        Journal,
        WriteManifest,
        SetFilesAside,
        SetSuperblockAside,
        RepairOtherSlot,
        RepairOwnSlot,
        OpenEmptySegment,
        NameNewestSegment,
        Drop,
    }

    private readonly FileScan _scan = new(tickets);
    private readonly DiskRequests _disk = new(tickets, DiskTickets.Recovery);
    private readonly List<string> _notes = [];
    private readonly List<(ulong Number, long Length)> _journals = [];
    private readonly List<(ulong Number, long Length)> _snapshots = [];
    private readonly List<ulong> _replaced = [];   // old segments that a snapshot from the leader has made obsolete
    private bool _hasSuperblock;
    private bool _hasTailMark;
    private bool _hasManifest;

    private Step _step;
    private DiskTicket _ticket;
    private DiskFile _file;
    private int _reading;   // index into _journals of the segment whose header is being read
    private SuperblockImage? _image;
    private byte[] _otherSlot = [];
    private TailMarkState _mark;
    private readonly List<SnapshotPointer> _candidates = [];
    private int _candidate;
    private SnapshotReader? _snapshot;
    private JournalRecovery? _journal;
    private RecoveredSegment? _segment;   // the segment that is being read
    private bool _isRewritten;      // recovery has changed the superblock, so both slots must be rewritten
    private bool _snapshotIsLost;   // no snapshot is intact, so there is no state to apply journal entries to
    private bool _isCorrupt;
    private LogIndex? _gapAfter;    // the last entry before a gap that stopped an earlier replay attempt

    /// <summary>The outcome of recovery; <c>Reading</c> while it is still in progress.</summary>
    public RecoveryResult Result { get; private set; }

    /// <summary>Why the data directory was rejected: the file, the offset, and the remedy.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The corruption in the log, if there is any.</summary>
    public JournalCorruption? Corruption { get; private set; }

    /// <summary>
    /// Where the torn write at the end of the journal begins; null if there is none, or unless the result is <c>Recovered</c>.
    /// </summary>
    public TornTail? TornAt => Result == RecoveryResult.Recovered ? _journal?.TornAt : null;

    public RecoveredFolder? Folder { get; private set; }

    /// <summary>The copies of a corrupt data directory's files, saved by this or an earlier recovery.</summary>
    public SetAsideFiles SetAside { get; } = new(tickets);

    public void Begin(Effects effects)
    {
        _ticket = tickets.Next(DiskTickets.Recovery);
        effects.DiskList(_ticket);
    }

    /// <summary>Processes the completion of a disk request and starts the next step of recovery.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects effects)
    {
        if (Result != RecoveryResult.Reading)
            return;
        if (_step is Step.FirstMark or Step.FlushSlots or Step.FlushNewestSegment or >= Step.WriteManifest)
            ChangeCompleted(ticket, outcome, effects);
        else if (outcome == DiskOutcome.Done)
            ReadCompleted(ticket, bytes, effects);
        else   // the file was in the directory listing, so even "missing" is a read error, not corruption
            ReadFailed(effects);
    }

    private void ReadFailed(Effects effects)
    {
        if (_step == Step.SegmentHeaders)
        {
            // Do not fail yet: the snapshot may contain all of this segment's entries. That is known only after the later segment headers
            // and the snapshot have been read.
            var (number, length) = _journals[_reading++];
            _journal!.AddUnreadable(number, length);
            ReadNextSegmentHeader(effects);
        }
        else if (_step == Step.Journal && _journal!.IsInSnapshot(_segment!))
        {
            _notes.Add(RecoveryText.OldSegmentUnreadable(_segment!.Number));
            NextSegment(effects);
        }
        else
            Refuse(RecoveryText.Unreadable(_step == Step.List ? "The data directory" : DiskRequests.NameOf(_file), _scan.ReadOffset));
    }

    private void ChangeCompleted(DiskTicket ticket, DiskOutcome outcome, Effects effects)
    {
        Invariant.Holds(_disk.Completed(ticket, outcome));
        if (_disk.Failure is { } failure)
            Refuse(failure);
        else if (_disk.IsIdle)
            ContinueAfterChanges(effects);
    }

    private void ContinueAfterChanges(Effects effects)
    {
        if (_step == Step.FirstMark)
            Result = RecoveryResult.Empty;
        else if (_step == Step.FlushSlots)
            ReadNextSegmentHeader(effects);
        else if (_step == Step.FlushNewestSegment)
            OpenSegment(effects);
        else
            WriteConclusion(effects);
    }

    private void ReadCompleted(DiskTicket ticket, ReadOnlySpan<byte> bytes, Effects effects)
    {
        if (_step is Step.Snapshot or Step.Journal)
            _scan.Completed(ticket, bytes);
        else
            Invariant.Holds(ticket == _ticket);
        switch (_step)
        {
            case Step.Snapshot:
                ReadSnapshot(effects);
                break;
            case Step.Journal:
                ReadJournal(effects);
                break;
            case Step.List:
                List(bytes, effects);
                break;
            case Step.Superblock:
                ReadSuperblock(bytes, effects);
                break;
            case Step.Manifest:
                SetAside.ReadManifest(bytes, _image!.State.DiskId);
                BeginTailMark(effects);
                break;
            case Step.TailMark:
                ReadTailMark(bytes, effects);
                break;
            default:
                ReadSegmentHeader(bytes, effects);
                break;
        }
    }

    private void List(ReadOnlySpan<byte> listing, Effects effects)
    {
        const int EntryBytes = 17;
        for (; listing.Length >= EntryBytes; listing = listing[EntryBytes..])
        {
            var number = BinaryPrimitives.ReadUInt64LittleEndian(listing[1..]);
            var length = BinaryPrimitives.ReadInt64LittleEndian(listing[9..]);
            switch ((DiskFileKind)listing[0])
            {
                case DiskFileKind.Superblock:
                    _hasSuperblock = true;
                    break;
                case DiskFileKind.TailMark:
                    _hasTailMark = true;
                    break;
                case DiskFileKind.Journal:
                    _journals.Add((number, length));
                    break;
                case DiskFileKind.Snapshot:
                    _snapshots.Add((number, length));
                    break;
                case DiskFileKind.SetAsideManifest:
                    _hasManifest = true;
                    break;
                case var copy:
                    SetAside.Add(new(copy, number));
                    break;
            }
        }
        _journals.Sort(static (a, b) => a.Number.CompareTo(b.Number));
        _snapshots.Sort(static (a, b) => a.Number.CompareTo(b.Number));
        if (_hasSuperblock)
            Read(Step.Superblock, new(DiskFileKind.Superblock, 0), 2 * SuperblockImage.SlotBytes, effects);
        else
            BeginTailMark(effects);
    }

    private void ReadSuperblock(ReadOnlySpan<byte> file, Effects effects)
    {
        var a = SuperblockImage.Read(file, 0, out var first, newestFormat);
        var b = SuperblockImage.Read(file, 1, out var second, newestFormat);
        foreach (var refused in (ReadOnlySpan<BlockCondition>)[BlockCondition.Newer, BlockCondition.Older])
            if (a == refused || b == refused)
            {
                var (what, version) = ("The superblock", SealedBlock.VersionOf(SuperblockImage.Bytes(file, a == refused ? 0 : 1)));
                Refuse(refused == BlockCondition.Newer ? RecoveryText.Newer(what, version) : RecoveryText.Older(what, version));
                return;
            }
        _image = second is not null && (first is null || second.Generation > first.Generation) ? second : first;
        if (_image is null)
        {
            // Neither slot is valid. The second slot is written only after the first is durable, so if it is blank, the very first
            // superblock write may have been interrupted. Nothing relies on a write until it is in both slots.
            if (b == BlockCondition.Blank)
                BeginTailMark(effects);
            else
                Refuse(RecoveryText.SuperblockLost);
            return;
        }
        var other = _image.Slot ^ 1;
        if (!SuperblockImage.Bytes(file, 0).SequenceEqual(SuperblockImage.Bytes(file, 1)))
            _otherSlot = SuperblockImage.Bytes(file, _image.Slot).ToArray();
        if ((other == 0 ? a : b) == BlockCondition.Corrupt)
            _notes.Add(RecoveryText.SlotRepaired(other));
        while (_journals.Count > 0 && _journals[0].Number < _image.State.FirstSegment)
        {
            _replaced.Add(_journals[0].Number);
            _journals.RemoveAt(0);
        }
        sink.Superblock(_image.State);
        _journal = new(_image.State.DiskId, sink);
        if (_hasManifest)
            Read(Step.Manifest, SetAsideFiles.Manifest, SetAsideFiles.ManifestBytes, effects);
        else
            BeginTailMark(effects);
    }

    private void BeginTailMark(Effects effects)
    {
        if (_hasTailMark)
            Read(Step.TailMark, TailMark.File, TailMarkState.FileBytes, effects);
        else
            EndTailMark(effects);
    }

    private void ReadTailMark(ReadOnlySpan<byte> file, Effects effects)
    {
        var a = TailMarkState.Read(TailMarkState.Slot(file, 0), out var first);
        var b = TailMarkState.Read(TailMarkState.Slot(file, 1), out var second);
        if (a == BlockCondition.Newer || b == BlockCondition.Newer)
        {
            var newer = TailMarkState.Slot(file, a == BlockCondition.Newer ? 0 : 1);
            Refuse(RecoveryText.Newer("The tail mark", SealedBlock.VersionOf(newer)));
            return;
        }
        _mark = first.Sequence > second.Sequence ? first : second;
        if (_mark.Sequence > 0 && (a == BlockCondition.Corrupt || b == BlockCondition.Corrupt))
            _notes.Add(RecoveryText.TailMarkSlotCorrupt);
        EndTailMark(effects);
    }

    private void EndTailMark(Effects effects)
    {
        if (_image is not null)
            FlushSlots(effects);
        else if (IsUnused)
            WriteFirstMark(effects);
        else
            Refuse(_hasSuperblock ? RecoveryText.SuperblockLost : RecoveryText.SuperblockMissing);
    }

    /// <summary>Whether the directory contains at most the leftovers of an interrupted first start.</summary>
    private bool IsUnused => _journals.Count == 0 && _snapshots.Count == 0 && _mark.Sequence <= TailMarkState.First.Sequence;

    private void WriteFirstMark(Effects effects)
    {
        _step = Step.FirstMark;
        _mark = default(TailMarkState).Advance(LogPosition.Start, segment: 0, _disk, effects);
        Invariant.Holds(_mark == TailMarkState.First);
    }

    // The superblock and tail mark slots that were just read may exist only in the page cache. Flush them before the other slot of either
    // file is overwritten, or a power failure could destroy both slots.
    private void FlushSlots(Effects effects)
    {
        _step = Step.FlushSlots;
        _disk.Flush(effects, SuperblockFile);
        if (_hasTailMark)
            _disk.Flush(effects, TailMark.File);
    }

    private void ReadNextSegmentHeader(Effects effects)
    {
        if (_reading < _journals.Count)
            Read(Step.SegmentHeaders, new(DiskFileKind.Journal, _journals[_reading].Number), SegmentHeader.RecordsAt, effects);
        else
            BeginSnapshot(effects);
    }

    private void ReadSegmentHeader(ReadOnlySpan<byte> preamble, Effects effects)
    {
        var (number, length) = _journals[_reading++];
        if (_journal!.Add(number, length, preamble) is { } refusal)
            Refuse(refusal);
        else
            ReadNextSegmentHeader(effects);
    }

    private void BeginSnapshot(Effects effects)
    {
        var state = _image!.State;
        if (state.Snapshot.Number == 0)
        {
            BeginJournal(LogPosition.Start, effects);
            return;
        }
        if (!sink.NeedsSnapshot)
        {
            _candidates.Add(state.Snapshot);
            BeginJournal(state.Snapshot.Position, effects);
            return;
        }
        if (sink.NeedsHistory && JournalBeginsWithLog && _gapAfter is null)
        {
            BeginJournal(LogPosition.Start, effects);
            return;
        }
        _candidates.Add(state.Snapshot);
        _candidates.AddRange(state.OlderSnapshots);
        if (_gapAfter is { } gap)
            _candidates.RemoveAll(snapshot => snapshot.Position.Index <= gap);
        if (sink.NeedsHistory)
            _candidates.Reverse();
        TrySnapshot(effects);
    }

    private void TrySnapshot(Effects effects)
    {
        _step = Step.Snapshot;
        var number = _candidates[_candidate].Number;
        _snapshot = new(number, sink);
        _file = new(DiskFileKind.Snapshot, number);
        _scan.Open(_file, 0, _snapshots.Find(found => found.Number == number).Length);
        ReadSnapshot(effects);
    }

    private void ReadSnapshot(Effects effects)
    {
        var reading = _snapshot!.Advance(_scan);
        if (reading == SnapshotReadResult.NeedsMore)
        {
            _scan.ReadMore(effects);
            return;
        }
        var pointer = _candidates[_candidate];
        if (reading == SnapshotReadResult.Newer)
            Refuse(RecoveryText.Newer(DiskRequests.NameOf(new(DiskFileKind.Snapshot, pointer.Number)), _snapshot.Version));
        else if (reading == SnapshotReadResult.Complete && _snapshot.Position == pointer.Position)
            BeginJournal(pointer.Position, effects);
        else
            LoseSnapshot(
                _snapshot.Problem ?? RecoveryText.OtherPosition(pointer.Number, _snapshot.Position.Index, pointer.Position.Index), effects);
    }

    private void LoseSnapshot(string problem, Effects effects)
    {
        sink.SnapshotLost();
        _notes.Add(problem);
        if (++_candidate < _candidates.Count)
            TrySnapshot(effects);
        else
        {
            // No snapshot is intact. Read the journal anyway, because it shows which entries the member may have acknowledged, and whether
            // it is the only voter.
            _snapshotIsLost = true;
            BeginJournal(IsSalvaged ? LogPosition.Start : _image!.State.Snapshot.Position, effects);
        }
    }

    private bool IsSalvaged => sink.Salvages && JournalBeginsWithLog;

    private bool JournalBeginsWithLog => _journal!.Segments is [{ HasHeader: true, First.Value: 1 }, ..];

    private void BeginJournal(in LogPosition from, Effects effects)
    {
        if (!_snapshotIsLost)
            SetAside.Applied(from);
        var delivers = !_snapshotIsLost || IsSalvaged;
        _journal!.Begin(from, _image!.State, _mark, delivers);
        if (_journal.FindNeededButUnreadable() is { } segment)
            Refuse(RecoveryText.Unreadable(DiskRequests.NameOf(new(DiskFileKind.Journal, segment.Number)), offset: 0));
        else
            NextSegment(effects);
    }

    private void NextSegment(Effects effects)
    {
        _segment = _journal!.Next();
        if (_segment is null && HasGapInHistory)
        {
            BeginAgainWithSnapshot(effects);
            return;
        }
        if (_segment is null)
        {
            Conclude(effects);
            return;
        }
        if (_segment.Number < _journal.Newest)
        {
            OpenSegment(effects);
            return;
        }
        _step = Step.FlushNewestSegment;
        _disk.Flush(effects, new(DiskFileKind.Journal, _segment.Number));
    }

    private bool HasGapInHistory => sink.NeedsHistory && !_snapshotIsLost && _journal!.Last.Index < _image!.State.Snapshot.Position.Index;

    // Replaying the full history hit a gap before the newest snapshot. That is not an error, because a server does not need those entries.
    // Start over from a snapshot that follows the gap.
    private void BeginAgainWithSnapshot(Effects effects)
    {
        sink.SnapshotLost();
        _gapAfter = _journal!.Last.Index;
        _candidates.Clear();
        _journal = new(_image!.State.DiskId, sink);
        _reading = _candidate = 0;
        ReadNextSegmentHeader(effects);
    }

    private void OpenSegment(Effects effects)
    {
        _step = Step.Journal;
        _file = new(DiskFileKind.Journal, _segment!.Number);
        _scan.Open(_file, SegmentHeader.RecordsAt, _segment.Length);
        ReadJournal(effects);
    }

    private void ReadJournal(Effects effects)
    {
        bool isAtEnd;
        try
        {
            isAtEnd = _journal!.Advance(_scan);
        }
        catch (InvalidContentException e)
        {
            Refuse(RecoveryText.InvalidEntry(_segment!.Number, _scan.Offset, _journal!.Last.Index, e.Message));
            return;
        }
        if (isAtEnd)
            NextSegment(effects);
        else
            _scan.ReadMore(effects);
    }

    private void Read(Step step, DiskFile file, int length, Effects effects)
    {
        _step = step;
        _file = file;
        _ticket = tickets.Next(DiskTickets.Recovery);
        effects.DiskRead(_ticket, file, 0, length);
    }

    private void Refuse(string why)
    {
        Refusal = why;
        Result = RecoveryResult.Refused;
    }
}
