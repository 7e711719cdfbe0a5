using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The replicated state machine: tree, sessions and counters as a function of the log. Every member applies the same entries in the same
/// order and reaches the same state. So applying an entry uses no clock, no setting and no randomness; all other input is in the entry
/// (docs/design.md#settings-in-the-log).
/// </summary>
/// <remarks>
/// An entry is applied only if it has the next expected sequence number. Client writes are numbered per session attachment, and a member's
/// own proposals per incarnation (docs/design.md#the-apply-rule). This check provides the session guarantees: FIFO order, at-most-once
/// execution, and rejection of writes from a session's previous connection.
/// </remarks>
internal sealed partial class Machine
{
    private ProposalSequences _members = new();
    private ReplicatedLimits _limits;
    private Digest _limitsDigest;

    public Machine(ulong hashKey)
    {
        Tree = new(hashKey);
        StoreLimits(default);
    }

    public Tree Tree { get; }

    public Sessions Sessions { get; } = new();

    /// <summary>The ACL checker used when applying entries.</summary>
    public Access Access { get; } = new();

    /// <summary>The total cost of applying entries and taking snapshots so far, measured in bytes touched.</summary>
    public long Work => Tree.Work.Bytes + Access.Work.Bytes + Sessions.Visits * WorkMeter.ItemBytes;

    /// <summary>The most recently assigned zxid. It is sent to clients in reply headers.</summary>
    public Zxid Zxid { get; private set; }

    public LogIndex AppliedIndex { get; private set; }

    public Term AppliedTerm { get; private set; }

    public WallTime AppliedTime { get; private set; }

    public ReplicatedLimits Limits => _limits;

    /// <summary>
    /// The settings of the last applied entry, with <see cref="ReplicatedSettings.Closed"/> if an entry has closed the cluster and none has
    /// opened it since. Null if they are unknown. They are not part of the digest, because the snapshots of some releases omit them.
    /// </summary>
    public ReplicatedSettings? AppliedSettings { get; private set; }

    /// <summary>Whether the cluster is closed: every member requires a verified identity, whatever its own settings are.</summary>
    public bool IsClosed => (AppliedSettings.GetValueOrDefault() & ReplicatedSettings.Closed) != 0;

    /// <summary>
    /// The limit that the last applied entry exceeded; default if none. It is only for reporting, and does not affect how later entries are
    /// applied.
    /// </summary>
    public ExceededLimit Exceeded { get; private set; }

    /// <summary>Whether an operator has permanently stopped all changes to znodes and sessions.</summary>
    public bool WritesAreStopped { get; private set; }

    /// <summary>The digest of the whole state. It is equal on all members that have applied the same entries.</summary>
    public Digest Digest
    {
        get
        {
            Span<byte> zxid = stackalloc byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(zxid, Zxid.Value);
            return ContentDigest + _members.Digest + _limitsDigest + _membershipDigest
                + Digest.Of(zxid, salt: WritesAreStopped ? 0x2820u : 0x2819u);
        }
    }

    /// <summary>
    /// The digest of only the znodes and sessions. Unlike the full digest, it is not changed by the entries that a new leader appends at
    /// the start of its term.
    /// </summary>
    public Digest ContentDigest => Tree.Digest + Sessions.Digest;

    /// <inheritdoc cref="ProposalSequences.LastStartOf"/>
    public uint LastStartOf(ServerId member, ulong diskId) => _members.LastStartOf(member, diskId);

    /// <summary>Applies the next entry.</summary>
    /// <param name="entry">The position and time of the entry.</param>
    /// <param name="command">The command of the entry.</param>
    /// <param name="changes">Receives the changes that can trigger watches; cleared first.</param>
    /// <param name="reply">Receives the reply's record, if there is one.</param>
    public Outcome Apply(in EntryStamp entry, in Command command, Changes changes, JuteWriter reply)
    {
        Invariant.Holds(entry.Index == AppliedIndex.Next);
        Invariant.Holds(entry.Term >= AppliedTerm);
        Tree.Sweep();
        changes.Clear();
        Exceeded = default;
        var replied = reply.Arena.Appended;
        var outcome = command.Kind switch
        {
            CommandKind.NoOp => BeginTerm(entry),
            CommandKind.Limits => SetLimits(command.Body),
            not CommandKind.Membership when WritesAreStopped => Skipped(ApplyStatus.Duplicate, command.Session),
            CommandKind.StopWrites => StopWrites(),
            CommandKind.Imported => Import(command.Body),
            CommandKind.CreateSession => CreateSession(command),
            CommandKind.Attach => Attach(command),
            CommandKind.CloseSession => CloseSession(command, changes),
            CommandKind.ExpireSession => ExpireSession(command.Session, changes),
            CommandKind.Write => Write(entry.Time, command, changes, reply),
            CommandKind.Silent => Silence(command),
            CommandKind.Touched => Silence(command),
            CommandKind.Postponed => Postpone(command),
            CommandKind.Membership => SetMembership(entry.Time, command, changes),
            CommandKind.DeleteUnused => DeleteUnused(entry.Time, UnusedZnode.Read(command.Body), changes),
            _ => throw new BrokenInvariantException($"entry {entry.Index} has the unknown kind {command.Kind}"),
        };
        Tree.Work.Visit(command.Identities.Length + command.Body.Length + reply.Arena.Appended - replied);
        changes.Zxid = Zxid;
        AppliedIndex = entry.Index;
        AppliedTerm = entry.Term;
        AppliedTime = entry.Time;
        var staysClosed = IsClosed && (command.ReplicatedSettings & ReplicatedSettings.Opened) == 0;
        AppliedSettings = staysClosed ? command.ReplicatedSettings | ReplicatedSettings.Closed : command.ReplicatedSettings;
        return outcome;
    }

    private Outcome BeginTerm(in EntryStamp entry)
    {
        Zxid = new(entry.Term, Zxid == Zxid.Zero ? BootstrapTerm.FirstCounter(entry.Term, entry.Time) : 0);
        return new(ApplyStatus.Applied, ErrorCode.Ok, Zxid.Zero, SessionId.None, 0, default);
    }

    private Outcome SetLimits(ReadOnlySpan<byte> body)
    {
        StoreLimits(ReplicatedLimits.Read(body));
        return new(ApplyStatus.Applied, ErrorCode.Ok, Zxid.Zero, SessionId.None, 0, default);
    }

    private Outcome StopWrites()
    {
        WritesAreStopped = true;
        return new(ApplyStatus.Applied, ErrorCode.Ok, Zxid.Zero, SessionId.None, 0, default);
    }

    private Outcome Import(ReadOnlySpan<byte> transaction)
    {
        Invariant.Holds(new ZooKeeperReplay(this) { OmitsOrphans = true }.TryApply(transaction, out _));
        Zxid = TxnHeader.Of(transaction).Zxid;
        return new(ApplyStatus.Applied, ErrorCode.Ok, Zxid.Zero, SessionId.None, 0, default);
    }

    private void StoreLimits(in ReplicatedLimits limits)
    {
        _limits = limits;
        _limitsDigest = limits.Digest;
    }

    /// <summary>Returns whether an amount exceeds a limit. If so, records the limit in <see cref="Exceeded"/>.</summary>
    private bool RecordIfExceeded(long amount, long limit, string name, ReserveAccess access = ReserveAccess.Whole)
    {
        if (amount <= StateBudget.Usable(limit, access))
            return false;
        Exceeded = new(name, limit);
        return true;
    }

    private Zxid TakeZxid()
    {
        Invariant.Holds(Zxid.Counter < uint.MaxValue);   // the leader stops proposing before the counter can wrap
        return Zxid = new(Zxid.Epoch, Zxid.Counter + 1);
    }
}

/// <summary>The position of an entry in the log, and its time.</summary>
internal readonly record struct EntryStamp(LogIndex Index, Term Term, WallTime Time);
