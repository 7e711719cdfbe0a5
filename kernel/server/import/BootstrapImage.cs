using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Importing;

/// <summary>
/// Writes a state machine's contents into a new data directory: first a snapshot and, once that is durable, the superblock.
/// </summary>
/// <remarks>
/// The order matters because servers reject a directory without a superblock. So a power failure leaves either the complete state or a
/// directory that no server will use. The snapshot's chain value, which stands in for the earlier log, is derived from the digest, so
/// directories with different contents never appear to share a history.
/// </remarks>
internal sealed class BootstrapImage
{
    private readonly SuperblockState _state;
    private readonly OfflineSnapshot _snapshot;
    private readonly Superblock _superblock;
    private readonly ulong _chain;
    private bool _hasBegunSuperblock;

    /// <summary>Prepares to write the data directory. Nothing is written before <see cref="Begin"/>.</summary>
    /// <param name="machine">The state machine to write; it is not modified.</param>
    /// <param name="state">The content of the superblock, without the snapshot.</param>
    /// <param name="chain">The chain value at the snapshot's position; null to derive it from the digest.</param>
    public BootstrapImage(Machine machine, SuperblockState state, ulong? chain = null)
    {
        var tickets = new DiskTickets();
        _state = state;
        _chain = chain ?? (ulong)machine.Digest.Value;
        _snapshot = new(machine, tickets);
        _superblock = new(tickets, found: null);
    }

    public bool IsDurable => _hasBegunSuperblock && _superblock.Idle && Failure is null;

    /// <summary>The error that prevents writing, or null.</summary>
    public string? Failure => _snapshot.Failure ?? _superblock.Failure;

    public void Begin(Effects effects) => _snapshot.Begin(number: 1, _chain, effects);

    /// <summary>Handles a completed disk request, and starts writing the superblock once the snapshot is durable.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects)
    {
        if (DiskTickets.OwnerOf(ticket) == DiskFileKind.Superblock)
            _superblock.Completed(ticket, outcome, effects);
        else
            _snapshot.Completed(ticket, outcome, effects);
        if (!_snapshot.IsFinished || _hasBegunSuperblock)
            return;
        _hasBegunSuperblock = true;
        Invariant.Holds(_snapshot.Failure is null);
        _superblock.Write(_state.WithSnapshot(_snapshot.Pointer, kept: 1), effects);
    }
}
