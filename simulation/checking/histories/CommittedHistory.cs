namespace Quorate.Simulation.Checking;

/// <summary>
/// The sequence of committed entries, as the first member to apply each one reported it, with a model of the tree. Checkers compare client
/// histories with it.
/// </summary>
/// <remarks>It also checks that there is only one such sequence: all members must apply the same entry at each index.</remarks>
internal sealed class CommittedHistory : Checker
{
    private readonly List<CommittedHistoryChecker> _checkers = [];
    private readonly List<ulong> _fingerprints = [];
    // Caches decoded identity lists by their bytes, because a client's entries almost always carry the same identities.
    private readonly Dictionary<ReadOnlyMemory<byte>, IReadOnlyList<ProvenIdentity>> _identities = new(ByteStringComparer.Instance);
    private readonly Dictionary<Zxid, CommittedEntry> _numbered = [];   // entries that used a zxid or began a term
    // The offset to add to each session's attachment numbers. An import restarts them at 1, but the model keeps counting.
    private readonly Dictionary<SessionId, uint> _formerAttachments = [];
    private ulong _takenOver;   // the last index imported from ZooKeeper; _fingerprints starts at the next index

    internal ZnodeModel Model { get; } = new();

    public LogIndex Last => new(_takenOver + (ulong)_fingerprints.Count);

    /// <summary>The zxid after the last committed entry.</summary>
    public Zxid Zxid { get; private set; }

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Index > Last.Next)
            Report($"Member {member} applied entry {entry.Index}, but no member has applied {Last.Next}.");
        else if (entry.Index == Last.Next)
        {
            _fingerprints.Add(FingerprintOf(entry));
            Append(CommittedEntry.Of(entry, IdentitiesOf(entry.Command.Identities)));
        }
        else if (entry.Index.Value <= _takenOver || _fingerprints[(int)(entry.Index.Value - _takenOver) - 1] != FingerprintOf(entry))
            Report($"Member {member} applied {CommittedEntry.Of(entry, IdentitiesOf(entry.Command.Identities))}, "
                + "but another member has applied something else at that index.");
    }

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites)
    {
        Model.WritesAreStopped = false;
        CollectionsMarshal.SetCount(_fingerprints, (int)start.Value);
        foreach (var session in Model.OpenSessions)
            _formerAttachments[session] = Model.FindSession(session, Zxid)!.Attachment - 1;
    }

    /// <summary>Continues the history with a restore: all sessions expire, and the tree becomes that of the backup.</summary>
    internal void Restored(Zxid copied, Zxid deletions)
    {
        const CommandKind Expire = CommandKind.ExpireSession;
        Model.WritesAreStopped = false;
        foreach (var id in Model.OpenSessions)
            Append(new() { Index = Last, Term = default, Kind = Expire, Session = id, Answer = ErrorCode.Ok, Zxid = new(Zxid.Value + 1) });
        Model.Restore(copied, deletions);
    }

    /// <summary>
    /// Registers the zxid of a restored or exported state as valid in replies, because a read-only member can serve that state before any
    /// new entry is committed.
    /// </summary>
    internal void BeginsAt(Zxid zxid) =>
        _numbered.TryAdd(zxid, new() { Index = Last, Term = zxid.Epoch, Kind = CommandKind.NoOp, Zxid = zxid });

    /// <summary>
    /// Begins the history with the transactions taken over from ZooKeeper, which end at index <paramref name="start"/>. The ephemeral
    /// znodes of the session <paramref name="unknown"/> are removed from the model.
    /// </summary>
    internal void TakenOver(LogIndex start, IEnumerable<CommittedEntry> transactions, SessionId unknown)
    {
        _takenOver = start.Value;
        foreach (var entry in transactions)
        {
            if (entry.Term > Model.Zxid.Epoch)
                ZooKeeperHistory.BeginEpoch(Model, entry.Term);
            // Checkers track the imported sessions. Imported writes go only to the model, because no client history contains them.
            if (entry.Kind == CommandKind.Write || entry.Session == unknown)
                Model.Apply(entry);
            else
                Append(entry);
        }
        Model.LeaveOut(unknown);
    }

    internal void Add(CommittedHistoryChecker checker) => _checkers.Add(checker);

    internal void Append(CommittedEntry entry)
    {
        if (Last < entry.Index)
            _fingerprints.Add(0);
        entry.Attachment += _formerAttachments.GetValueOrDefault(entry.Session);
        entry.Expected = Model.Apply(entry);
        if (entry.Zxid > Zxid)
            _numbered[entry.Zxid] = entry;
        Zxid = entry.Zxid;
        foreach (var checker in _checkers)
            checker.EntryCommitted(entry);
    }

    /// <summary>Returns the entry that was assigned the given zxid (for counter 0, the first entry of the term), or null.</summary>
    internal CommittedEntry? Find(Zxid zxid) => _numbered.GetValueOrDefault(zxid);

    private IReadOnlyList<ProvenIdentity> IdentitiesOf(ReadOnlySpan<byte> identities)
    {
        if (identities.IsEmpty)
            return AccessRules.NoIdentities;
        var known = _identities.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (!known.TryGetValue(identities, out var proofs))
            known[identities] = proofs = CommittedEntry.IdentitiesOf(identities);
        return proofs;
    }

    private static ulong FingerprintOf(in AppliedEntry entry)
    {
        var command = entry.Command;
        var print = Hash64.Bytes(command.Body, Hash64.Bytes(command.Identities, (ulong)command.Kind));
        print = Hash64.Bits(print ^ (ulong)command.Session.Value) + command.Sequence;
        print = Hash64.Bits(print ^ ((ulong)command.Attachment << 32 | (uint)command.Op)) + (ulong)entry.Time.Milliseconds;
        var answer = (uint)(entry.Answer ?? (ErrorCode)1);
        return Hash64.Bits(print ^ (ulong)entry.Zxid.Value) + ((ulong)entry.Term.Value << 32 | answer);
    }
}

/// <summary>Base class of checkers that compare client histories with the committed history.</summary>
internal abstract class CommittedHistoryChecker : HistoryChecker
{
    private protected CommittedHistoryChecker(CommittedHistory history)
    {
        CommittedHistory = history;
        history.Add(this);
    }

    private protected CommittedHistory CommittedHistory { get; }

    /// <summary>Called for each entry when the first member applies it.</summary>
    internal virtual void EntryCommitted(CommittedEntry entry) { }
}
