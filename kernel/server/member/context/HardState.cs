using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>What a write of the superblock makes durable.</summary>
internal enum HardStateChange : byte
{
    /// <summary>The disk id and the number of this start.</summary>
    Start,
    /// <summary>The term and the vote.</summary>
    Term,
    /// <summary>The ensemble that this member belongs to.</summary>
    Ensemble,
    /// <summary>The id that replaces the provisional one after a takeover.</summary>
    FinalId,
    /// <summary>The promise to wait for the initial state that another member holds.</summary>
    AwaitedState,
    /// <summary>The newest snapshot of this member.</summary>
    Snapshot,
    /// <summary>A snapshot received from another member.</summary>
    ReceivedSnapshot,
    /// <summary>A newer format version.</summary>
    Format,
    /// <summary>Nothing new. The write shows that the disk works.</summary>
    Probe,
    /// <summary>The flag that marks the disk as rolled back to an older copy.</summary>
    Outdated,
}

/// <summary>
/// The durable state of the member outside the log. It records which write of the superblock holds which change, so that a change counts
/// only when it is durable (docs/design.md#durable-before-it-counts).
/// </summary>
internal sealed class HardState
{
    private readonly ulong[] _written = new ulong[(int)HardStateChange.Outdated + 1];   // generations of the superblock; 0 for none
    private Superblock _superblock = null!;   // set when recovery has ended
    private SuperblockState? _unwritten;
    private uint _formerFormat;

    /// <summary>The newest state, durable or not.</summary>
    public SuperblockState State => _superblock.State;

    /// <summary>The durable format version, ignoring an upgrade that is still being written.</summary>
    public uint DurableFormat => IsDurable(HardStateChange.Format) ? State.Format : _formerFormat;

    /// <summary>Whether everything written is durable.</summary>
    public bool IsIdle => _superblock.Idle;

    /// <summary>Why the disk has failed; otherwise null.</summary>
    public string? Failure => _superblock.Failure;

    /// <summary>Opens the superblock that recovery has found; null for an empty disk.</summary>
    public void Open(DiskTickets tickets, SuperblockImage? found) => _superblock = new(tickets, found);

    /// <summary>Defers writing a state until the next term write. A sole voter starts a term immediately, so this saves a write.</summary>
    public void DeferUntilTerm(SuperblockState state) => _unwritten = state;

    /// <summary>Writes a state that holds a change.</summary>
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

    /// <summary>Writes the id that replaces the provisional one.</summary>
    public void WriteFinalId(ulong ensemble, Effects effects)
    {
        if (_unwritten is not null)
            _unwritten = _unwritten with { Ensemble = ensemble };
        Write(HardStateChange.FinalId, State with { Ensemble = ensemble }, effects);
    }

    /// <summary>Records that the durable state already holds a change.</summary>
    public void RecordDurable(HardStateChange change) => _written[(int)change] = _superblock.DurableGeneration;

    /// <summary>Returns whether a change was written and is not finished.</summary>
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

    /// <summary>Returns the state machine's membership for the given superblock's cluster, or else the superblock's membership.</summary>
    public static byte[] MembershipOf(Machine machine, SuperblockState state) =>
        machine.MembershipIn(state.Ensemble) is { IsEmpty: false } membership ? membership.ToArray() : state.Membership;
}
