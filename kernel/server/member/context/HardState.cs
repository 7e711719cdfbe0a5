using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>The reasons for writing the superblock. Durability is tracked separately for each.</summary>
internal enum HardStateChange : byte
{
    /// <summary>The disk id and the start count, which together identify this incarnation of the member.</summary>
    Start,
    /// <summary>The term and the vote.</summary>
    Term,
    /// <summary>The ensemble that this member belongs to.</summary>
    Ensemble,
    /// <summary>The permanent cluster id, which replaces the provisional one after a takeover from ZooKeeper.</summary>
    FinalId,
    /// <summary>A promise made during bootstrap to wait for another member's restored or imported data instead of starting empty.</summary>
    AwaitedState,
    /// <summary>The newest snapshot of this member.</summary>
    Snapshot,
    /// <summary>A snapshot received from another member.</summary>
    ReceivedSnapshot,
    /// <summary>A newer format version.</summary>
    Format,
    /// <summary>A change of the <see cref="DiskMarks"/>.</summary>
    Marks,
    /// <summary>No change. The superblock is rewritten only to test that the disk works.</summary>
    Probe,
    /// <summary>The flag that marks the disk as rolled back to an older copy.</summary>
    Outdated,
}

/// <summary>
/// The member's persistent state outside the log, such as its term and vote. It tracks which superblock write contains each change, so that
/// callers act on a change only once it is durable (docs/design.md#durable-before-it-counts).
/// </summary>
internal sealed class HardState
{
    // For each kind of change, the superblock generation that contains it; 0 if there is none.
    private readonly ulong[] _written = new ulong[(int)HardStateChange.Outdated + 1];
    private Superblock _superblock = null!;   // set when recovery has ended
    private SuperblockState? _unwritten;
    private uint _formerFormat;

    /// <summary>The most recently written superblock content, which may not be durable yet.</summary>
    public SuperblockState State => _superblock.State;

    /// <summary>The durable format version, ignoring an upgrade that is still being written.</summary>
    public uint DurableFormat => IsDurable(HardStateChange.Format) ? State.Format : _formerFormat;

    /// <summary>Whether everything written is durable.</summary>
    public bool IsIdle => _superblock.Idle;

    /// <summary>Why the disk has failed; otherwise null.</summary>
    public string? Failure => _superblock.Failure;

    /// <summary>Initializes the superblock from the image that recovery read. <paramref name="found"/> is null on an empty disk.</summary>
    public void Open(DiskTickets tickets, SuperblockImage? found) => _superblock = new(tickets, found);

    /// <summary>
    /// Holds back the given superblock state until the term is next written. A sole voter starts a new term immediately, so combining the
    /// two saves a disk write.
    /// </summary>
    public void DeferUntilTerm(SuperblockState state) => _unwritten = state;

    /// <summary>Writes the given state to the superblock, and tracks the write's durability under <paramref name="change"/>.</summary>
    public void Write(HardStateChange change, SuperblockState state, Effects effects) =>
        _written[(int)change] = _superblock.Write(state, effects);

    /// <summary>Writes a newer format version.</summary>
    public void WriteFormat(uint format, Effects effects)
    {
        _formerFormat = DurableFormat;
        if (_unwritten is not null)
            _unwritten = _unwritten with { Format = format };
        Write(HardStateChange.Format, State with { Format = format }, effects);
    }

    /// <summary>Writes the permanent cluster id, which replaces the provisional one at the end of a takeover from ZooKeeper.</summary>
    public void WriteFinalId(ulong ensemble, Effects effects)
    {
        if (_unwritten is not null)
            _unwritten = _unwritten with { Ensemble = ensemble };
        Write(HardStateChange.FinalId, State with { Ensemble = ensemble }, effects);
    }

    /// <summary>Returns whether the given mark is set. It may not be durable yet.</summary>
    public bool Has(DiskMarks mark) => (State.Marks & mark) != 0;

    /// <summary>Sets or clears a mark. Writes nothing if that changes nothing.</summary>
    public void SetMark(DiskMarks mark, bool isSet, Effects effects)
    {
        var marks = isSet ? State.Marks | mark : State.Marks & ~mark;
        if (marks == State.Marks)
            return;
        if (_unwritten is not null)
            _unwritten = _unwritten with { Marks = marks };
        Write(HardStateChange.Marks, State with { Marks = marks }, effects);
    }

    /// <summary>
    /// Marks the given change as written and durable without a new write, because the superblock on disk already contains it.
    /// </summary>
    public void RecordDurable(HardStateChange change) => _written[(int)change] = _superblock.DurableGeneration;

    /// <summary>Returns whether a write was issued for the given change, and <c>Finish</c> has not been called for it since.</summary>
    public bool IsWritten(HardStateChange change) => _written[(int)change] != 0;

    /// <summary>Returns whether the last write for a change is durable. A change that was never written counts as durable.</summary>
    public bool IsDurable(HardStateChange change) => _superblock.DurableGeneration >= _written[(int)change];

    /// <summary>Marks a durable change as handled, so that <see cref="IsWritten"/> returns false.</summary>
    public void Finish(HardStateChange change) => _written[(int)change] = 0;

    /// <summary>Processes a disk completion.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects) => _superblock.Completed(ticket, outcome, effects);

    /// <summary>Writes the term and vote, along with any state deferred by <see cref="DeferUntilTerm"/>.</summary>
    /// <param name="term">The term.</param>
    /// <param name="votedFor">The vote in that term.</param>
    /// <param name="endsRepair">Whether the write also removes the repair target.</param>
    /// <param name="effects">Receives the effects.</param>
    public void WriteTerm(Term term, ServerId votedFor, bool endsRepair, Effects effects)
    {
        Invariant.Holds(term >= State.Term);
        var state = _unwritten ?? State;
        if (endsRepair)
            state = state with { RepairTarget = RepairTarget.None };
        _unwritten = null;
        Write(HardStateChange.Term, state with { Term = term, VotedFor = votedFor }, effects);
    }

    /// <summary>Marks the disk as rolled back to an older copy, unless it is already marked.</summary>
    public void MarkOutdated(Effects effects)
    {
        if (!State.IsOutdated)
            Write(HardStateChange.Outdated, State with { IsOutdated = true }, effects);
    }

    /// <summary>
    /// Returns the state machine's membership for this cluster. If it has none, as after a restore or import, returns the superblock's.
    /// </summary>
    public byte[] MembershipOf(Machine machine) => MembershipOf(machine, State);

    /// <summary>
    /// Returns the membership that the state machine holds for the cluster named in <paramref name="state"/>. If it holds none, returns the
    /// membership stored in <paramref name="state"/>.
    /// </summary>
    public static byte[] MembershipOf(Machine machine, SuperblockState state) =>
        machine.MembershipIn(state.Ensemble) is { IsEmpty: false } membership ? membership.ToArray() : state.Membership;
}
