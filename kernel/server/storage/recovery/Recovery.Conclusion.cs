namespace Quorate.Kernel.Storage;

/// <summary>The last phase of recovery: decides the outcome, and makes it durable before reporting it.</summary>
internal sealed partial class Recovery
{
    private static readonly DiskFile SuperblockFile = new(DiskFileKind.Superblock, 0);

    private readonly List<DiskFile> _toSetAside = [];   // files to copy before a repair; the superblock is copied separately
    private byte[] _manifest = [];                      // the set-aside manifest to write; empty if none is needed
    private SegmentHeader? _emptySegment;               // an empty segment to create if corruption has left the end of the log unknown

    private void Conclude(Effects effects)
    {
        if (_snapshotIsLost && IsAlone)
        {
            Refuse(RecoveryText.NoSnapshot(_notes));
            return;
        }
        _notes.AddRange(_journal!.Notes);
        Corruption = _journal.Corruption();
        if (Corruption is not null && IsAlone)
        {
            Refuse(string.Join(' ', [.. _notes, RecoveryText.Corruption(Corruption.Text, _journal.Last.Index)]));
            return;
        }
        _isCorrupt = Corruption is not null || _snapshotIsLost;
        if (Corruption is not null)
            _notes.Add(Corruption.Text);
        else if (_journal.TornAt is { } torn)
            _notes.Add(RecoveryText.Torn(torn.Segment, torn.Offset, _journal.Last.Index));
        if (_isCorrupt && !TryPrepareSetAside())
        {
            Refuse(RecoveryText.NoRoomAside(string.Join(' ', _notes)));
            return;
        }
        if (_isCorrupt || !SetAside.IsEmpty)
            _notes.Add(RecoveryText.SetAside(SetAside.End));
        if (_isCorrupt)
            SetRepairTarget();
        else if (_image!.State.RepairTarget.IsReachedAt(_journal.Last))
            _image = _image with { State = _image.State with { RepairTarget = RepairTarget.None } };
        // If the end of the log is unknown, create an empty segment now, so that the next startup does not report the same corruption
        // again. The repair itself might never write a new segment.
        if (Corruption is { ExpectedEnd: null } && !_snapshotIsLost)
            _emptySegment = new(NextSegmentNumber, _image!.State.DiskId, End);
        if (_isRewritten)
            _otherSlot = SlotBytes();
        WriteConclusion(effects);
    }

    // A member with an unfinished repair is never treated as the only voter. Repairs start only in multi-member clusters, and the entries
    // that added the other members may be among those lost.
    private bool IsAlone => sink.IsAlone && _image!.State.RepairTarget.IsReachedAt(_journal!.Last);

    /// <summary>Where the log would end if nothing were corrupt; null if that is unknown.</summary>
    private LogPosition? IntactEnd
    {
        get
        {
            if (_journal!.IsMarkLost)
                return null;
            return Corruption is null ? _journal.Last : Corruption.ExpectedEnd;
        }
    }

    // Copy all files to the set-aside directory, not just the corrupt ones, so that it is a complete data directory. Files that an earlier
    // startup already copied are skipped.
    private bool TryPrepareSetAside()
    {
        if (_hasTailMark)
            _toSetAside.Add(TailMark.File);
        foreach (var number in _replaced)
            _toSetAside.Add(new(DiskFileKind.Journal, number));
        foreach (var (number, _) in _journals)
            _toSetAside.Add(new(DiskFileKind.Journal, number));
        foreach (var (number, _) in _snapshots)
            _toSetAside.Add(new(DiskFileKind.Snapshot, number));
        _toSetAside.RemoveAll(SetAside.HasCopyOf);
        if (!SetAside.HasRoom(isUnderRepair: !_image!.State.RepairTarget.IsNone, hasNewFiles: _toSetAside.Count > 0))
            return false;
        if (_toSetAside.Count > 0 || SetAside.IsEmpty)
            _manifest = SetAside.Extend(_image.State.DiskId, IntactEnd);
        return true;
    }

    private void SetCopyAside(DiskFile file, Effects effects)
    {
        _disk.SetAside(effects, file);
        SetAside.Add(file.ToSetAside());
    }

    private void SetRepairTarget()
    {
        var state = _image!.State with { RepairTarget = _image.State.RepairTarget.And(TargetOfCorruption) };
        if (_snapshotIsLost)
            state = state with { Snapshot = default, OlderSnapshots = [], FirstSegment = NextSegmentNumber };
        _notes.Add(RecoveryText.NeedsRepair(End.Index, state.RepairTarget));
        Rewrite(state);
    }

    private RepairTarget TargetOfCorruption => IntactEnd is { } known ? RepairTarget.Until(known) : RepairTarget.Unknown;

    private LogPosition End => _snapshotIsLost ? LogPosition.Start : _journal!.Last;

    // Each step starts only after the previous step's disk requests have succeeded. This ensures that corrupt files are changed only after
    // they have been copied and both superblock slots record the repair target, so a crash cannot hide the data loss.
    private void WriteConclusion(Effects effects)
    {
        while (_step != Step.Drop && _disk.IsIdle)
        {
            _step = _step < Step.WriteManifest ? Step.WriteManifest : _step + 1;
            switch (_step)
            {
                case Step.WriteManifest when _manifest.Length > 0:
                    _disk.Write(effects, SetAsideFiles.Manifest, 0, _manifest);
                    _disk.Flush(effects, SetAsideFiles.Manifest);
                    break;
                case Step.SetFilesAside:
                    foreach (var file in _toSetAside)
                        SetCopyAside(file, effects);
                    break;
                case Step.SetSuperblockAside when _isCorrupt && !SetAside.HasCopyOf(SuperblockFile):
                    SetCopyAside(SuperblockFile, effects);
                    break;
                case Step.RepairOtherSlot when _otherSlot.Length > 0:
                    WriteSlot(_image!.Slot ^ 1, effects);
                    break;
                case Step.RepairOwnSlot when _isRewritten:
                    WriteSlot(_image!.Slot, effects);
                    break;
                case Step.OpenEmptySegment:
                    _emptySegment?.WritePreamble(_disk, effects);
                    break;
                case Step.NameNewestSegment when _mark.Sequence == 0 || _mark.Segment < NewestSegmentNumber:
                    _mark = _mark.Advance(End, NewestSegmentNumber, _disk, effects);
                    break;
                case Step.Drop:
                    DropLeftovers(effects);
                    break;
            }
        }
        if (_disk.IsIdle)
            Result = _isCorrupt ? RecoveryResult.Corrupt : RecoveryResult.Recovered;
    }

    private void Rewrite(SuperblockState state)
    {
        _image = _image! with { Generation = _isRewritten ? _image.Generation : _image.Generation + 1, State = state };
        _isRewritten = true;
    }

    private byte[] SlotBytes()
    {
        var slot = new byte[SuperblockImage.SlotBytes];
        _image!.Write(slot);
        return slot;
    }

    private ulong NewestSegmentNumber => _emptySegment?.Number ?? _journal!.Newest;

    private ulong NextSegmentNumber
    {
        get
        {
            var afterFiles = _journals.Count == 0 ? _image!.State.FirstSegment : _journals[^1].Number + 1;
            var lastKnown = Math.Max(_mark.Segment, SetAside.LastNumberOf(DiskFileKind.Journal));
            return Math.Max(afterFiles, lastKnown + 1);
        }
    }

    private void WriteSlot(int slot, Effects effects)
    {
        _disk.Write(effects, SuperblockFile, slot * SuperblockImage.SlotBytes, _otherSlot);
        _disk.Flush(effects, SuperblockFile);
    }

    private void DropLeftovers(Effects effects)
    {
        foreach (var number in _replaced)
            _disk.Drop(effects, new(DiskFileKind.Journal, number));
        var segments = new List<SegmentSpan>();
        foreach (var segment in _journal!.Segments)
            if (!_snapshotIsLost && (_journal.Counts(segment) || segment.IsUnreadable))
                segments.Add(new(segment.Number, _journal.PositionBefore(segment), segment.Length));
            else
                _disk.Drop(effects, new(DiskFileKind.Journal, segment.Number));
        if (_emptySegment is { } empty)
            segments.Add(new(empty.Number, empty.Before, SegmentHeader.RecordsAt));
        var state = _image!.State;
        if (_candidate > 0 && !_snapshotIsLost)
            state = state with { Snapshot = _candidates[_candidate], OlderSnapshots = _candidates[(_candidate + 1)..] };
        var kept = new List<SnapshotSpan>();
        var nextSnapshot = SetAside.LastNumberOf(DiskFileKind.Snapshot) + 1;
        foreach (var (number, length) in _snapshots)
        {
            nextSnapshot = Math.Max(nextSnapshot, number + 1);
            if (_image.State.Keeps(number))
                kept.Add(new(number, length));
            else
                _disk.Drop(effects, new(DiskFileKind.Snapshot, number));
        }
        var commit = _journal.Commit < End.Index ? _journal.Commit : End.Index;
        var verifiedAfter = _snapshotIsLost ? LogIndex.Zero : _journal.VerifiedAfter;
        var journal = new JournalStart(End, verifiedAfter, NewestSegmentNumber, NextSegmentNumber, segments, _mark);
        Folder = new(_image with { State = state }, End, commit, journal, kept, nextSnapshot, _notes);
    }
}
