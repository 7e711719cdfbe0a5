using System.Collections.Immutable;
using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// A member's storage from one start to the next crash. It uses the real storage components, but only models the order in which LogWriter,
/// Checkpointer and SnapshotInstaller call them.
/// </summary>
internal sealed class StorageProcess
{
    private const int SegmentBytes = SegmentHeader.RecordsAt + 4 * FileImage.SectorBytes;   // four records
    private const int SnapshotsKept = 2;

    private readonly Effects _effects;
    private readonly DiskTickets _tickets = new();
    private readonly Queue<(Effect Request, byte[] Bytes)> _inFlight = [];
    private readonly List<(StorageState State, (Effect Request, byte[] Bytes)[] InFlight)> _moments = [];
    private readonly Recovery _recovery;
    private readonly Superblock _superblock;
    private readonly Journal _journal;
    private readonly SnapshotFiles _snapshots;

    private SnapshotWriter? _writer;
    private DiskImage _disk;
    private ClusterModel _cluster;
    private Obligations _owed;
    private ImmutableStack<object> _events;
    private ModelLog _log;
    private Instant _now = Instant.Origin;
    private bool _mayWriteJournal;

    /// <summary>Simulates a server startup on the given state's disk, which must be recoverable.</summary>
    public StorageProcess(StorageState state, SearchScope scope, Effects effects)
    {
        (_disk, _cluster, _owed, _events) = state.After("start", state.Disk);
        _effects = effects;
        _recovery = new(_tickets, new ModelSink(scope.IsSingleServer));
        _recovery.Begin(_effects);
        Settle();
        var folder = _recovery.Folder;
        _superblock = new(_tickets, folder?.Superblock);
        _journal = new(SegmentBytes, _tickets, StorageHarness.DiskId, folder?.Journal ?? JournalStart.Empty);
        _snapshots = new(_tickets, folder?.Snapshots ?? [], folder?.NextSnapshot ?? 1);
        _log = ModelLog.Of(_journal.Flushed.Chain);
        if (scope.IsSingleServer)
            _cluster = _cluster with { Term = _cluster.Term + 1, Leader = _log };
        var wasWritingSuperblock = state.Disk.Files.Any(static file => file is { Name.Kind: DiskFileKind.Superblock, IsFlushed: false });
        if (_superblock.State.Starts == 0)
            WriteSuperblock(scope.FirstSuperblock);
        // Rewrite the superblock only in these cases. Skipping the write otherwise keeps more states equal, which shrinks the search.
        else if (_owed.WasCorrupted || wasWritingSuperblock)
            WriteSuperblock(_superblock.State);
        _owed = _owed with { HasStarted = true };
        _mayWriteJournal = true;
        Settle();
        // A real member would acknowledge these entries in its reply to the next heartbeat.
        Acknowledge(_log.CommonPrefix(_cluster.Leader));
        EndRepair(hasLeaderConfirmed: false);
    }

    /// <summary>
    /// Every state in which a crash could have left the disk during the most recent step, or during startup if no step has run yet.
    /// </summary>
    /// <remarks>Requests for one file are performed in order. Between files there is no order.</remarks>
    public IEnumerable<StorageState> CrashPoints => _moments.SelectMany(static moment => moment.InFlight
        .GroupBy(static it => it.Request.Kind == EffectKind.DiskSetAside ? default : it.Request.Place.File)
        .Aggregate((IEnumerable<StorageState>)[moment.State], static (states, file) => states.SelectMany(it => AfterEach(it, file))));

    /// <summary>
    /// Runs the given step. Returns false if the step is impossible in the current state, or equivalent to a different step.
    /// </summary>
    public bool TryTake(StorageStep step)
    {
        _moments.Clear();
        _events = _events.Push(step);
        if (!TryBegin(step))
            return false;
        if (step == StorageStep.BeginAppend)
        {
            EndBatch();
            return true;
        }
        Settle();
        EndRepair(hasLeaderConfirmed: true);
        return true;
    }

    private bool TryBegin(StorageStep step) => step switch
    {
        StorageStep.AppendOne or StorageStep.BeginAppend => Append(1),
        StorageStep.AppendTwo => Append(2),
        StorageStep.NewLeader => _log != _cluster.Leader && TryElect(_log, _log.Count) && Append(1),
        StorageStep.NewLeaderAhead => LacksTwoEntries && TryElect(_cluster.Leader, _log.Count + 1) && Append(2),
        StorageStep.ReplaceOne => TryElect(_log, _log.Count - 1) && Append(1),
        StorageStep.ReplaceOneByTwo => TryElect(_log, _log.Count - 1) && Append(2),
        StorageStep.ReplaceTwoByOne => TryElect(_log, _log.Count - 2) && Append(1),
        StorageStep.Idle => TryIdle(),
        StorageStep.Snapshot => TrySnapshot(_log.Count),
        StorageStep.SnapshotBeforeLast => TrySnapshot(_log.Count - 1),
        StorageStep.Install => Install(_cluster.Leader.Append(_cluster.Term)),
        _ => TryElect(_log, _log.Count - 2) && Install(_cluster.Leader),
    };

    private bool LacksTwoEntries => _cluster.Leader.StartsWith(_log) && _cluster.Leader.Count >= _log.Count + 2;

    /// <summary>
    /// Elects a leader that has the first <paramref name="count"/> entries of <paramref name="log"/>, plus one entry of its own term.
    /// Returns false if that leader would lack a committed entry.
    /// </summary>
    private bool TryElect(ModelLog log, int count)
    {
        if (count < 0 || !log.Take(count).StartsWith(_cluster.Committed))
            return false;
        var kept = log.Take(count);
        _cluster = _cluster with { Term = _cluster.Term + 1, Leader = kept.Append(_cluster.Term + 1) };
        _owed = _owed with { Acknowledged = _owed.Acknowledged.CommonPrefix(kept), Marked = _owed.Marked.CommonPrefix(kept) };
        return true;
    }

    private bool Append(int count)
    {
        _log = _log.CommonPrefix(_cluster.Leader);
        _journal.TruncateAfter(_log.End);
        for (var i = 0; i < count; i++)
        {
            if (_log == _cluster.Leader)
                _cluster = _cluster with { Leader = _log.Append(_cluster.Term) };
            _log = _cluster.Leader.Take(_log.Count + 1);
            _journal.Append(_log.End.Index, _log.End.Term, ModelLog.Time, LogIndex.Zero, _log.End.Chain, ModelLog.Body);
        }
        return true;
    }

    private bool TryIdle()
    {
        if (_inFlight.Count > 0 || _journal.Idle)
            return false;
        _now += Journal.IdleMarkDelay;
        Settle();
        if (_log.StartsWith(_owed.Acknowledged))
            _owed = _owed with { Marked = _owed.Acknowledged };
        return true;
    }

    private bool TrySnapshot(int count)
    {
        var isNewAndFlushed = count > (int)_superblock.State.Snapshot.Position.Index.Value && count <= (int)_journal.FlushedIndex.Value;
        if (!isNewAndFlushed || !_cluster.Leader.StartsWith(_log.Take(count)))
            return false;
        WriteSuperblock(_superblock.State.WithSnapshot(WriteSnapshot(_log.Take(count)), SnapshotsKept));
        DeleteObsoleteFiles();
        return true;
    }

    private bool Install(ModelLog leader)
    {
        _cluster = _cluster with { Leader = leader };
        _mayWriteJournal = false;
        var snapshot = WriteSnapshot(leader);
        WriteSuperblock(_superblock.State.Installed(snapshot, _journal.NextSegment, _superblock.State.Membership));
        _journal.Restart(leader.End);
        _mayWriteJournal = true;
        _log = leader;
        _owed = _owed with { Acknowledged = leader, Marked = leader };
        DeleteObsoleteFiles();
        return true;
    }

    private SnapshotPointer WriteSnapshot(ModelLog content)
    {
        if (content.StartsWith(_cluster.Committed))
            _cluster = _cluster with { Committed = content };
        var snapshot = new SnapshotPointer(_snapshots.Begin(), content.End);
        _writer ??= new(1 << 20, _tickets);
        _writer.Begin(snapshot, "tree"u8);
        _writer.End("checksum"u8);
        Settle();
        _snapshots.Add(snapshot.Number, _writer.Bytes);
        return snapshot;
    }

    private void WriteSuperblock(SuperblockState state)
    {
        _superblock.Write(state, _effects);
        Settle();
    }

    private void DeleteObsoleteFiles()
    {
        _snapshots.KeepOnly(_superblock.State, _effects);
        _journal.DropBelow(_superblock.State.OldestSnapshotIndex.Next, pinned: LogIndex.Max, bytes: 0, _effects);
    }

    private void EndRepair(bool hasLeaderConfirmed)
    {
        var target = _superblock.State.RepairTarget;
        var hasCaughtUp = hasLeaderConfirmed && _journal.Flushed == _cluster.Leader.End;
        var isRepaired = target.IsUnknown ? hasCaughtUp : target.IsReachedAt(_journal.Flushed);
        if (isRepaired && !target.IsNone)
            WriteSuperblock(_superblock.State with { RepairTarget = RepairTarget.None });
        if (isRepaired && _owed.MayReport)
        {
            _owed = _owed with { MayReport = false };
            _disk = new([.. _disk.Files.Where(static file => !file.Name.IsSetAside)]);
        }
        RecordMoment();
    }

    private void Acknowledge(ModelLog flushed)
    {
        if (flushed.StartsWith(_owed.Acknowledged) && _cluster.Leader.StartsWith(flushed))
            _owed = _owed with { Acknowledged = flushed };
    }

    private void Settle()
    {
        for (EndBatch(); _inFlight.TryDequeue(out var next); EndBatch())
        {
            _disk = _disk.Perform(next.Request, next.Bytes);
            Complete(next.Request);
        }
    }

    private void EndBatch()
    {
        if (_mayWriteJournal)
            _journal.Submit(_now, _effects);
        _writer?.Submit(_effects);
        var changesDisk = false;
        for (var i = 0; i < _effects.Count; i++)
        {
            _inFlight.Enqueue((_effects[i], _effects.Bytes(_effects[i]).ToArray()));
            changesDisk |= _effects[i].Kind is not (EffectKind.DiskRead or EffectKind.DiskList);
        }
        _effects.Clear();
        if (changesDisk)
            RecordMoment();
    }

    private void Complete(in Effect request)
    {
        switch (DiskTickets.OwnerOf(request.Ticket))
        {
            case DiskTickets.Recovery:
                _recovery.Completed(request.Ticket, DiskOutcome.Done, _disk.Read(request), _effects);
                break;
            case DiskFileKind.Superblock:
                _superblock.Completed(request.Ticket, DiskOutcome.Done, _effects);
                break;
            case DiskFileKind.Snapshot:
                if (!_snapshots.Completed(request.Ticket, DiskOutcome.Done))
                    _writer!.Completed(request.Ticket, DiskOutcome.Done, _effects);
                break;
            default:
                CompleteJournalRequest(request.Ticket);
                break;
        }
    }

    private void CompleteJournalRequest(DiskTicket ticket)
    {
        var earlierBatches = ModelLog.Of(_journal.Flushed.Chain);
        _journal.Completed(ticket, DiskOutcome.Done);
        if (_journal.Flushed == earlierBatches.End)
            return;
        _now += Journal.MarkInterval;
        if (earlierBatches.StartsWith(_owed.Marked))
            _owed = _owed with { Marked = earlierBatches.CommonPrefix(_owed.Acknowledged) };
        Acknowledge(ModelLog.Of(_journal.Flushed.Chain));
        RecordMoment();
    }

    private void RecordMoment() => _moments.Add((new(_disk, _cluster, _owed, _events), [.. _inFlight]));

    private static IEnumerable<StorageState> AfterEach(StorageState state, IEnumerable<(Effect Request, byte[] Bytes)> requests)
    {
        yield return state;
        foreach (var (request, bytes) in requests)
        {
            state = state.After((request.Kind, request.Place), state.Disk.Perform(request, bytes));
            yield return state;
        }
    }
}
