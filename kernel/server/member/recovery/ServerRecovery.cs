using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// Recovers the server at startup: loads the newest snapshot into the state machine, and replays the later journal entries.
/// </summary>
internal sealed class ServerRecovery : IRecoverySink
{
    private readonly ServerContext _context;
    private readonly Lifecycle _lifecycle;
    private readonly Settings _settings;
    private readonly Raft _raft;
    private readonly ITrace _trace;
    private readonly SeededRandom _random;
    private readonly Applier _applier;
    private readonly LogWriter _logWriter;
    private readonly Proposer _proposer;
    private readonly Bootstrap _bootstrap;
    private readonly Recovery _recovery;
    private ulong _diskId, _ensemble;
    private bool _isAlone;   // whether this member is the sole voter, as of the entries replayed so far
    private bool _bootstrapsAlone;
    private NewestMembership _newestMembership = null!;
    private LogIndex _recoveredCommit;
    private bool _ringIsTooSmall;
    private bool _isUnderRepair;
    private bool _wasListed;   // whether the superblock or any replayed entry has listed this server as a member

    public ServerRecovery(ServerContext context, Lifecycle lifecycle, Applier applier, ProposalParts proposals, Bootstrap bootstrap)
    {
        _context = context;
        _lifecycle = lifecycle;
        _settings = context.Settings;
        _raft = context.Raft;
        _trace = context.Trace;
        _random = context.Random;
        _applier = applier;
        _logWriter = proposals.LogWriter;
        _proposer = proposals.Proposer;
        _bootstrap = bootstrap;
        _recovery = context.CreateRecovery(this);
    }

    void IRecoverySink.Superblock(SuperblockState state)
    {
        _diskId = state.DiskId;
        _ensemble = state.Ensemble;
        _bootstrapsAlone = BootstrapsAlone(state);
        var membership = Membership.TryDecode(state.Membership, out var decoded) ? decoded : Membership.Empty;
        _isAlone = _bootstrapsAlone || membership.IsSoleVoter(_settings.Id, state.DiskId);
        _wasListed = membership.Includes(_settings.Id, state.DiskId);
        _isUnderRepair = !state.RepairTarget.IsNone;
        _newestMembership = new(state);
    }

    /// <summary>
    /// Whether this member is the sole voter and needs no repair. It then elects itself immediately, so no other leader can overwrite its
    /// entries (docs/design/consensus.md#the-only-voter).
    /// </summary>
    private bool ElectsItself => _isAlone && !_isUnderRepair;

    /// <summary>Whether the folder belongs to no ensemble and no other members are configured.</summary>
    private bool BootstrapsAlone(SuperblockState state) =>
        state.Ensemble == 0 && _settings.Ensemble.Count <= 1 && _settings.MayFoundEnsemble;

    bool IRecoverySink.IsAlone => _bootstrapsAlone || _newestMembership.IsSoleVoter;

    void IRecoverySink.Record(in JournalEntry entry, ReadOnlySpan<byte> body) => _newestMembership.Consider(entry, body);

    void ISnapshotContent.SnapshotHeader(ReadOnlySpan<byte> header) { }

    void ISnapshotContent.SnapshotRecord(ReadOnlySpan<byte> record) => _context.Machine.Load(record);

    /// <summary>Verifies the loaded state: it must have the digest recorded when the snapshot started.</summary>
    bool ISnapshotContent.SnapshotTrailer(in LogPosition position, ReadOnlySpan<byte> trailer)
    {
        if (!LoadingMachine.TryFinish(_context.Machine, position, trailer))
            return false;
        if (_context.Machine.MembershipIn(_ensemble) is { IsEmpty: false } kept)
            _isAlone = Membership.Decode(kept).IsSoleVoter(_settings.Id, _diskId);
        _raft.Log.Reset(position.Index, position.Term, position.Chain, _context.Machine.AppliedTime);
        return true;
    }

    void IRecoverySink.SnapshotLost()
    {
        _context.DiscardMachine();
        _raft.Log.Reset(LogIndex.Zero, default, Chain.Start, default);
        _recoveredCommit = LogIndex.Zero;
    }

    /// <summary>
    /// Appends a journal entry to the in-memory log, and applies the entries known to be committed. For a sole voter, that is all of them.
    /// Otherwise, entries beyond the commit index recorded in the journal stay in memory unapplied, as they did before the restart.
    /// </summary>
    void IRecoverySink.Entry(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
        var log = _raft.Log;
        EntryChecks.Require(entry, body, log.LastTerm);
        if (!log.Fits(body.Length))
            log.Repack(oversizedBytes: body.Length > _proposer.LargestEntry ? body.Length : 0);
        _ringIsTooSmall |= !log.Fits(body.Length);
        if (_ringIsTooSmall)
            return;
        Invariant.Holds(entry.Index == log.Last.Next);
        body.CopyTo(log.Append(entry.Term, entry.Time, body.Length));
        log.Seal();
        Invariant.Holds(log.LastChain == entry.Chain);
        // Follow membership changes during replay: being in this journal makes an entry committed only while this member is the sole voter.
        if (Reconfigurer.MembershipIn(body) is { } membership)
        {
            _isAlone = membership.IsSoleVoter(_settings.Id, _diskId);
            _wasListed |= membership.Includes(_settings.Id, _diskId);
        }
        var committed = ElectsItself ? entry.Index : entry.Commit;
        if (committed > _recoveredCommit)
            _recoveredCommit = committed;
        ApplyCommitted();
    }

    private void ApplyCommitted()
    {
        var log = _raft.Log;
        while (log.Base < log.Last && log.Base < _recoveredCommit)
            if (!_applier.TryApplyRecovered(log[log.Base.Next], _diskId))
                return;
    }

    /// <summary>Begins to read the disk.</summary>
    public void Begin(Effects effects) => _recovery.Begin(effects);

    /// <summary>Processes a disk completion, and starts the server when recovery is complete.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects effects)
    {
        if (_lifecycle.State is ServerState.Stopped)
            return;   // an operator stopped the server while it read the disk
        _recovery.Completed(ticket, outcome, bytes, effects);
        switch (_recovery.Result)
        {
            case RecoveryResult.Refused:
                _lifecycle.Fail(_recovery.Refusal!, effects);
                break;
            case RecoveryResult.Empty when _settings.Ensemble.Count > 1 || !_settings.MayFoundEnsemble:
                BeginOnEmptyDisk(effects);
                break;
            case RecoveryResult.Empty:
                FoundEnsemble(effects);
                break;
            case RecoveryResult.Recovered or RecoveryResult.Corrupt when _ringIsTooSmall:
                _lifecycle.Fail(RecoveryText.RingTooSmall(_recoveredCommit, _recovery.Folder!.Last.Index), effects);
                break;
            case RecoveryResult.Recovered or RecoveryResult.Corrupt:
                Continue(_recovery.Folder!, effects);
                break;
        }
    }

    /// <summary>
    /// Creates a new single-member cluster on an empty disk. A member of a larger cluster must first ask its peers whether they already
    /// hold data, but this member has no peers.
    /// </summary>
    private void FoundEnsemble(Effects effects)
    {
        _trace.Log(LogSeverity.Information, 0, "The data directory is empty. Starting a new single-member cluster.");
        var ensemble = _random.Next();
        var newDisk = SuperblockState.ForNewDisk(_random);
        var state = newDisk with
        {
            Ensemble = ensemble,
            Format = _settings.NewestFormat,
            Starts = 1,
            Term = BootstrapTerm.Choose(_context.Now.Wall, default, hasInitialState: false),
            Membership = Alone(newDisk.DiskId).Encode(),
        };
        _isAlone = true;
        EndRecovery(state, folder: null, effects);
    }

    /// <summary>
    /// Creates a new single-member cluster from an existing data directory, such as a restored or imported one. Fails the server and
    /// returns false if the directory is waiting for another member's data or cluster.
    /// </summary>
    private bool TryBootstrapOn(ref SuperblockState state, Effects effects)
    {
        if (!state.RepairTarget.IsNone)
        {
            _lifecycle.Fail("This data directory was initialized with other members and is waiting for the initial state from one of them. "
                + "Start that member instead, or start this one with an empty directory.", effects);
            return false;
        }
        if ((state.Marks & DiskMarks.Replacement) != 0)
        {
            _lifecycle.Fail("This empty data directory has replaced a member of a cluster that had data, but no other members are "
                + "configured. Add their server lines. To start an empty server instead, move everything but myid out of it.", effects);
            return false;
        }
        _trace.Log(LogSeverity.Information, 0, state.Snapshot.Number == 0
            ? "The data directory is empty. Starting a new single-member cluster."
            : $"The data directory holds an initial state from term {_context.Machine.AppliedTerm}. "
                + "Starting a new single-member cluster from it.");
        state = state with
        {
            Ensemble = _random.Next(),
            Format = _settings.NewestFormat,
            Term = BootstrapTerm.Choose(_context.Now.Wall, state.Term, hasInitialState: state.Snapshot.Number != 0),
            Membership = Alone(state.DiskId).Encode(),
        };
        return true;
    }

    /// <summary>
    /// Returns a membership that contains only this server, with the addresses from its <c>server.N</c> line if it has one.
    /// </summary>
    private Membership Alone(ulong diskId) => _settings.Ensemble.Count == 0
        ? Membership.Of(_settings.Id, diskId)
        : new([new(_settings.Id, _settings.Ensemble[0].PeerAddress, _settings.Ensemble[0].ClientAddress, diskId)], []);

    /// <summary>
    /// Initializes an empty disk for a server that must form or join a cluster with others. The new disk id is made durable before it is
    /// announced to them (docs/design/membership.md#starting-an-ensemble).
    /// </summary>
    private void BeginOnEmptyDisk(Effects effects)
    {
        var state = SuperblockState.ForNewDisk(_random) with { Starts = 1 };
        EndRecovery(state, folder: null, effects);
    }

    private void Continue(RecoveredFolder folder, Effects effects)
    {
        foreach (var message in folder.Notes)
            _trace.Log(LogSeverity.Warning, 0, message);
        var state = folder.Superblock.State;
        if (state.IsOutdated)
        {
            _lifecycle.Fail(RecoveryText.Outdated, effects);
            return;
        }
        if (state.Ensemble != 0 && OwnerOf(state) is { } owner && owner != _settings.Id)
        {
            _lifecycle.Fail(RecoveryText.OtherId(owner, _settings.Id), effects);
            return;
        }
        if (state is { Ensemble: 0, Starts: 0 })
            state = WithOwnDiskId(state);
        if (BootstrapsAlone(state) && !TryBootstrapOn(ref state, effects))
            return;
        state = state.After(_context.Machine.LastStartOf(_settings.Id, state.DiskId));
        EndRecovery(state with { Starts = state.Starts + 1 }, folder, effects);
    }

    /// <summary>
    /// Gives a restored or imported directory a new disk id at its first start. The cluster id is derived from the disk ids, and clusters
    /// started from copies of one directory must get different ids.
    /// </summary>
    private SuperblockState WithOwnDiskId(SuperblockState state)
    {
        var newDisk = SuperblockState.ForNewDisk(new(_random.Next() ^ state.DiskId));
        return state with { DiskId = newDisk.DiskId, ProofKey = newDisk.ProofKey };
    }

    /// <summary>Returns the member with this data directory's disk id; null if there is none.</summary>
    /// <remarks>
    /// Members that started from copies of one directory can share a disk id. This server's own id is therefore checked first, so that each
    /// of them can restart.
    /// </remarks>
    private ServerId? OwnerOf(SuperblockState state)
    {
        var all = Membership.Decode(HardState.MembershipOf(_context.Machine, state));
        if (all.Find(_settings.Id)?.DiskId == state.DiskId)
            return _settings.Id;
        return all.Members.Find(member => member.DiskId == state.DiskId)?.Id;
    }

    /// <summary>
    /// Finishes recovery, and starts bootstrap or Raft as a new incarnation. The new start count is made durable before any proposal uses
    /// it (docs/design/proposals.md#member-proposals).
    /// </summary>
    private void EndRecovery(SuperblockState state, RecoveredFolder? folder, Effects effects)
    {
        _context.OpenFiles(state.DiskId, folder);
        _logWriter.ContinueAfter(_raft.Log.Last);
        _lifecycle.EndRecovery(new(state.DiskId, state.Starts), _proposer, isTakingOver: EnsembleId.IsProvisional(state.Ensemble));
        if (!_settings.FlushBeforeReply)
            _trace.Log(LogSeverity.Warning, 0,
                "Writes are acknowledged before they reach the disk (forceSync=no): "
                + "a crash of the server or its machine loses the latest writes.");
        if (ElectsItself && state.RepairTarget.IsNone && !_raft.IsImporting)
            _context.HardState.DeferUntilTerm(state);
        else
            _context.HardState.Write(HardStateChange.Start, state, effects);
        if (state.Ensemble == 0)
            _bootstrap.Begin(effects);
        else
            _bootstrap.StartConsensus(state, CountsAsNeverMember(state), effects);
    }

    /// <summary>
    /// Returns whether this server may assume that it was never a member, and so was never removed. Proving that requires the complete log:
    /// a snapshot or corruption could hide an earlier membership that listed it.
    /// </summary>
    /// <remarks>
    /// An observer needs no proof. As in ZooKeeper, it may run for good on its server line alone, and must survive restarts.
    /// </remarks>
    private bool CountsAsNeverMember(SuperblockState state)
    {
        var hasCompleteLog = state.Snapshot.Number == 0 && state.RepairTarget.IsNone;
        return !_wasListed && (hasCompleteLog || _settings.HasObserverLine());
    }
}
