using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Loads a snapshot into a new state machine, separate from the live one.</summary>
internal sealed class LoadingMachine(ulong hashKey) : ISnapshotContent
{
    private Machine? _machine = new(hashKey);

    /// <summary>The loaded state. It is valid only after the trailer has been checked.</summary>
    public Machine Machine => _machine ?? throw new BrokenInvariantException("a discarded state is used");

    public bool IsDiscarded => _machine is null;

    /// <summary>
    /// Frees the partly loaded state machine. The remaining snapshot records are then ignored, and the digest is not checked.
    /// </summary>
    public void Discard() => _machine = null;

    /// <summary>
    /// Finalizes a state machine after all snapshot records are loaded. Returns whether its digest matches the one in the snapshot's
    /// trailer.
    /// </summary>
    /// <exception cref="InvalidContentException">The records do not form a valid state.</exception>
    public static bool TryFinish(Machine machine, in LogPosition position, ReadOnlySpan<byte> trailer)
    {
        machine.FinishLoad();
        var isAtPosition = machine.AppliedIndex == position.Index && machine.AppliedTerm == position.Term;
        InvalidContentException.ThrowUnless(isAtPosition, "the state belongs to a different entry");
        InvalidContentException.ThrowUnless(position.Index.Value <= long.MaxValue, "the index leaves no room for further entries");
        var membership = machine.MembershipIn(machine.Ensemble);
        InvalidContentException.ThrowUnless(membership.IsEmpty || Membership.TryDecode(membership, out _), "the membership is malformed");
        return machine.Digest == SnapshotFraming.ReadTrailer(trailer);
    }

    void ISnapshotContent.SnapshotHeader(ReadOnlySpan<byte> header) { }

    void ISnapshotContent.SnapshotRecord(ReadOnlySpan<byte> record) => _machine?.Load(record);

    bool ISnapshotContent.SnapshotTrailer(in LogPosition position, ReadOnlySpan<byte> trailer) =>
        _machine is null || TryFinish(_machine, position, trailer);
}
