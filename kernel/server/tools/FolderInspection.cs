using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel;

/// <summary>The state recovered from a data directory.</summary>
/// <param name="Index">The last applied entry.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Zxid">The last zxid.</param>
/// <param name="Digest">The digest of the state.</param>
/// <param name="Znodes">The number of znodes, system nodes included.</param>
/// <param name="Ephemerals">The number of ephemerals.</param>
/// <param name="Sessions">The number of open sessions.</param>
/// <param name="Bytes">The bytes of all paths and data.</param>
internal sealed record StateReport(
    LogIndex Index, Term Term, Zxid Zxid, Digest Digest, int Znodes, int Ephemerals, int Sessions, long Bytes);

/// <summary>An open session, without its password.</summary>
/// <param name="Id">The session id.</param>
/// <param name="TimeoutMilliseconds">The negotiated timeout.</param>
/// <param name="Attachment">How often the session was attached to a connection.</param>
/// <param name="Ephemerals">The number of its ephemerals.</param>
internal readonly record struct SessionReport(SessionId Id, int TimeoutMilliseconds, uint Attachment, int Ephemerals);

/// <summary>Describes a znode found by inspecting a data directory.</summary>
/// <param name="Slot">Its slot in the tree.</param>
/// <param name="Path">The path.</param>
/// <param name="Stat">The stat, as clients see it.</param>
/// <param name="IsContainer">Whether the znode is a container, which the server deletes once its last child is gone.</param>
/// <param name="TimeToLive">The time to live of a TTL znode; null for other znodes.</param>
internal readonly record struct ZnodeReport(int Slot, string Path, Stat Stat, bool IsContainer, TimeSpan? TimeToLive);

/// <summary>Recovers the state of a data directory as a server would, without modifying it.</summary>
/// <remarks>
/// For a corrupt directory, the state is rebuilt up to the corruption if possible, to show the operator what would remain.
/// </remarks>
internal sealed class FolderInspection : IRecoverySink
{
    private readonly Recovery _recovery;
    private readonly ReadOnlyRecovery _reader;
    private readonly Zxid? _target;
    private readonly Changes _changes = new();
    private readonly Arena _reply = new();
    private bool _isWhole = true;   // false while the state machine is only partly loaded, or after an entry has failed
    private bool _hasContent;
    private Zxid? _beforeTarget;    // the last zxid seen before the target, to report if the target does not exist
    private Term _newestEntryTerm;
    private NewestMembership _newestMembership = null!;
    private SuperblockState _superblock = new();

    /// <summary>Creates an inspection, which may also collect the history of some znodes. <see cref="Begin"/> starts it.</summary>
    public FolderInspection(ZnodeHistory? history = null)
    {
        History = history;
        _recovery = new(new(), this);
        _reader = new(_recovery);
    }

    /// <summary>Creates an inspection that rebuilds the state as of the given zxid, and ignores all later entries.</summary>
    public FolderInspection(Zxid target) : this() => _target = target;

    public ZnodeHistory? History { get; }

    /// <summary>
    /// Whether to use the intact part of a standalone server's corrupt data directory, accepting data loss. The server itself would refuse
    /// to start from such a directory.
    /// </summary>
    public bool AcceptsLoss { get; init; }

    /// <summary>Which entries the journal has lost, as a text for operators; null if it has lost none.</summary>
    public string? Loss => _recovery.Corruption?.Text;

    /// <summary>Describes the entry that cannot be applied, with a remedy; null if there is none. If set, no state is available.</summary>
    public string? FailedEntry { get; private set; }

    /// <summary>Whether the directory has been read completely.</summary>
    public bool IsDone => _recovery.Result != RecoveryResult.Reading;

    /// <summary>
    /// An error message, with location and remedy, if a server could not start from the directory or the target zxid was not found.
    /// Otherwise null.
    /// </summary>
    /// <remarks>
    /// Corruption after the target zxid is ignored, because those entries are not needed. The journal's tail can also look corrupt merely
    /// because the server is still writing it.
    /// </remarks>
    public string? Refusal => IsAtTarget ? null : FailedEntry ?? _recovery.Refusal ?? DescribeMissedTarget();

    private bool IsAtTarget => HasState && _hasContent && Machine.Zxid == _target;

    private bool HasStopped => FailedEntry is not null || (_hasContent && Machine.Zxid >= _target);

    /// <summary>Warnings that a server would log when it starts on the directory.</summary>
    public IReadOnlyList<string> Notes => _superblock.IsOutdated ? [RecoveryText.Outdated, .. Recovered] : Recovered;

    private IReadOnlyList<string> Recovered => _recovery.Folder?.Notes ?? [];

    /// <summary>The position of an interrupted write, which a server would truncate at its start; null if there is none.</summary>
    internal TornTail? TornAt => _recovery.TornAt;

    /// <summary>The newest state that can be rebuilt; null if there is none.</summary>
    public StateReport? State => !HasState ? null : new(
        Machine.AppliedIndex, Machine.AppliedTerm, Machine.Zxid, Machine.Digest, Machine.Tree.Count, Machine.Tree.EphemeralCount,
        Machine.Sessions.Count, Machine.Tree.Bytes);

    private bool HasState => _isWhole && (_hasContent || _recovery.Result is RecoveryResult.Recovered or RecoveryResult.Corrupt);

    /// <summary>Starts the inspection. The effects only list and read files.</summary>
    public void Begin(Effects effects) => _reader.Begin(effects);

    /// <summary>Processes the completion of a disk request and continues.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects effects) =>
        _reader.Completed(ticket, outcome, bytes, effects);

    public IReadOnlyList<SessionReport> Sessions
    {
        get
        {
            var reports = new List<SessionReport>();
            for (var row = 0; HasState && row < Machine.Sessions.Rows; row++)
            {
                var session = Machine.Sessions[row];
                if (session.Id == SessionId.None)
                    continue;
                reports.Add(new(session.Id, session.TimeoutMilliseconds, session.Attachment, Machine.Tree.EphemeralCountOf(session.Id)));
            }
            return reports;
        }
    }

    /// <summary>
    /// Returns the znode after the given one, or the root for null; null after the last one. Parents come before their children, and
    /// siblings are in creation order.
    /// </summary>
    public ZnodeReport? ZnodeAfter(ZnodeReport? previous)
    {
        var tree = Machine.Tree;
        var slot = previous is { } last ? tree.NextInSubtree(last.Slot, Tree.Root) : Tree.Root;
        if (!HasState || slot == Tree.None)
            return null;
        var owner = tree.OwnerOf(slot);
        TimeSpan? timeToLive = EphemeralType.IsTtl(owner) ? TimeSpan.FromMilliseconds(EphemeralType.TtlOf(owner)) : null;
        return new(slot, Encoding.UTF8.GetString(tree.PathOf(slot)), tree.StatOf(slot), owner == EphemeralType.Container, timeToLive);
    }

    /// <summary>Formats the ids of the members recorded in the given superblock slot, with observers in brackets.</summary>
    internal static string MembersOf(SuperblockSlotReport slot) =>
        Membership.TryDecode(slot.State.Membership, out var membership) ? membership.ToString() : "?";

    /// <summary>
    /// Whether the state is known to contain every acknowledged write. A single data directory can prove that only if it has lost no
    /// entries and its cluster has no other members.
    /// </summary>
    internal bool IsComplete => !HasLostEntries && IsOnlyMember(Members(out var self), self);

    /// <summary>Whether the member has lost acknowledged entries, as found by this inspection or recorded earlier.</summary>
    public bool HasLostEntries => _superblock.IsOutdated || !_superblock.RepairTarget.IsNone || Loss is not null;

    /// <summary>
    /// The highest term in the data directory, including entries after the target zxid. A restored cluster must start above it, so that its
    /// zxids, which clients use as fencing tokens, exceed all earlier ones.
    /// </summary>
    internal Term NewestTerm => _newestEntryTerm > _superblock.Term ? _newestEntryTerm : _superblock.Term;

    /// <summary>Whether the member belongs to an ensemble and therefore has a journal.</summary>
    public bool HasJournal => _superblock.Ensemble != 0;

    internal Machine Machine { get; private set; } = NewMachine();

    /// <summary>The chained checksum after the last entry.</summary>
    internal ulong Chain { get; private set; }

    internal BackupHeader Header(in SnapshotPointer snapshot, long bytes, Digest digest, WallTime taken)
    {
        Members(out var member);
        return new()
        {
            Ensemble = _superblock.Ensemble,
            Format = _superblock.Format,
            Member = member,
            Term = NewestTerm,
            Taken = taken,
            IsEarlier = _target is not null,
            IsConfirmed = _target is null && IsComplete,
            LacksAcknowledged = _target is null && HasLostEntries,
            Snapshot = snapshot,
            SnapshotBytes = bytes,
            Zxid = Machine.Zxid,
            Digest = digest,
            Znodes = Machine.Tree.Count,
            Ephemerals = Machine.Tree.EphemeralCount,
            Sessions = Machine.Sessions.Count,
            Membership = EncodedMembers.ToArray(),
        };
    }

    /// <summary>
    /// Whether the cluster has no other member. An imported or restored directory belongs to no cluster until a server starts on it.
    /// </summary>
    private bool IsOnlyMember(Membership membership, ServerId self) =>
        _superblock.Ensemble == 0 || membership.IsAlone(self, _superblock.DiskId);

    private ReadOnlySpan<byte> EncodedMembers =>
        Machine.MembershipIn(_superblock.Ensemble) is { IsEmpty: false } kept ? kept : _superblock.Membership;

    /// <summary>
    /// Returns the cluster membership. <paramref name="self"/> receives the id of the member that owns this data directory, or 0 if
    /// unknown.
    /// </summary>
    private Membership Members(out ServerId self)
    {
        self = default;
        if (Membership.TryDecode(EncodedMembers, out var membership))
            foreach (var known in membership.Members)
                if (known.DiskId == _superblock.DiskId)
                    self = known.Id;
        return membership;
    }

    void IRecoverySink.Superblock(SuperblockState state)
    {
        _superblock = state;
        _newestMembership = new(state);
    }

    bool IRecoverySink.IsAlone => _newestMembership.IsSoleVoter && !AcceptsLoss;

    void IRecoverySink.Record(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
        if (entry.Term > _newestEntryTerm)
            _newestEntryTerm = entry.Term;
        _newestMembership.Consider(entry, body);
    }

    bool IRecoverySink.NeedsHistory => (History is not null || _target is not null) && !HasStopped;

    bool IRecoverySink.Salvages => true;

    void ISnapshotContent.SnapshotHeader(ReadOnlySpan<byte> header) => _isWhole = false;

    void ISnapshotContent.SnapshotRecord(ReadOnlySpan<byte> record) => Machine.Load(record);

    bool ISnapshotContent.SnapshotTrailer(in LogPosition position, ReadOnlySpan<byte> trailer)
    {
        Chain = position.Chain;
        _isWhole = _hasContent = LoadingMachine.TryFinish(Machine, position, trailer);
        if (_isWhole)
            History?.Begin(Machine);
        return _isWhole;
    }

    void IRecoverySink.SnapshotLost()
    {
        Machine = NewMachine();
        _isWhole = _hasContent = false;
        Chain = Storage.Chain.Start;
        _beforeTarget = null;
        FailedEntry = null;
        History?.Clear();
    }

    void IRecoverySink.Entry(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
        if (HasStopped)
            return;
        var before = Machine.Zxid;
        if (_hasContent)
            _beforeTarget = before;
        try
        {
            EntryChecks.Require(entry, body, Machine.AppliedTerm);
            Apply(entry, body);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Fail(entry.Index, before, e.Message);
        }
    }

    // An entry with valid checksums could not be applied. That is a bug that would stop every server, so report it instead of throwing: the
    // operator needs this tool to save the state before that entry.
    private void Fail(LogIndex index, Zxid before, string error)
    {
        _isWhole = false;
        FailedEntry = $"Entry {index} cannot be applied: {error.TrimEnd('.')}. "
            + $"To save the state before it: quorate snapshot DIR --zxid {before} --to FILE";
    }

    private string? DescribeMissedTarget()
    {
        if (_target is not { } target)
            return null;
        if (!HasState)
            return $"No state can be rebuilt at zxid {target}. Try another member.";
        if (Machine.Zxid < target)
            return $"The history ends at zxid {Machine.Zxid}, before {target}. Check the zxid, or try another member.";
        if (_beforeTarget is { } before)
            return $"The history has no zxid {target}. It goes from {before} to {Machine.Zxid}.";
        return $"The history begins at zxid {Machine.Zxid}, after {target}. Try another member, or use an older backup.";
    }

    private void Apply(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
        _isWhole = _hasContent = true;
        Chain = entry.Chain;
        _reply.Clear();
        var command = CommandCodec.Read(body);
        Machine.Apply(new(entry.Index, entry.Term, entry.Time), command, _changes, new(_reply));
        History?.Applied(Machine, command, _changes);
    }

    private static Machine NewMachine() => new(hashKey: 0x1D5BEC7);
}
