using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Importing;

/// <summary>A state written as the first files of a new data folder: a snapshot, and when that is durable, its superblock.</summary>
/// <remarks>
/// The order matters because servers refuse a folder without a superblock. After a power failure there is either the whole state, or a
/// folder that no server uses. The chain value of the position, which stands for the earlier log, follows from the digest. So folders with
/// different contents never seem to have the same history.
/// </remarks>
internal sealed class BootstrapImage
{
    private readonly SuperblockState _state;
    private readonly OfflineSnapshot _snapshot;
    private readonly Superblock _superblock;
    private readonly ulong _chain;
    private bool _hasBegunSuperblock;

    /// <summary>Prepares to write a state. Nothing is written before <see cref="Begin"/>.</summary>
    /// <param name="machine">The state; it is not changed.</param>
    /// <param name="state">The content of the superblock, without the snapshot.</param>
    /// <param name="chain">The chain value of its position; null for the one that follows from the digest.</param>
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

    /// <summary>Handles a completed disk request, and continues.</summary>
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
