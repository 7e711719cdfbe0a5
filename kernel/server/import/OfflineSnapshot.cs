using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Importing;

/// <summary>Writes a snapshot of an idle state machine. It is used by offline tools rather than by a running server.</summary>
/// <remarks>Nothing is written before <see cref="Begin"/>.</remarks>
/// <param name="machine">The state machine; it must not change while the snapshot is written.</param>
/// <param name="tickets">The source of tickets for disk requests.</param>
internal sealed class OfflineSnapshot(Machine machine, DiskTickets tickets)
{
    private const int BytesInFlight = 4 << 20;
    private const int VisitsPerStep = 16 * 1024;

    private readonly SnapshotWriter _writer = new(BytesInFlight, tickets);

    public Digest Digest { get; } = machine.Digest;

    /// <summary>The snapshot's file number and log position. Valid after <see cref="Begin"/>.</summary>
    public SnapshotPointer Pointer => _writer.Pointer;

    /// <summary>The size of the file in bytes, when finished.</summary>
    public long Bytes => _writer.Bytes;

    /// <summary>Whether the snapshot is complete and durable.</summary>
    public bool IsFinished => _writer.Progress == SnapshotProgress.Finished;

    /// <summary>The error that prevents writing, or null.</summary>
    public string? Failure => _writer.Failure;

    /// <summary>Starts writing the snapshot.</summary>
    /// <param name="number">The snapshot's number.</param>
    /// <param name="chain">The log's cumulative checksum (chain value) at the last applied entry.</param>
    /// <param name="effects">Receives the disk requests.</param>
    public void Begin(ulong number, ulong chain, Effects effects)
    {
        Span<byte> header = stackalloc byte[SnapshotFraming.HeaderLength];
        SnapshotFraming.WriteHeader(header, chain);
        _writer.Begin(new(number, new(machine.AppliedIndex, machine.AppliedTerm, chain)), header);
        machine.BeginSnapshot(_writer);
        Continue(effects);
    }

    /// <summary>Handles a completed disk request, and writes the next part of the snapshot.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects)
    {
        Invariant.Holds(_writer.Completed(ticket, outcome, effects));
        if (Failure is null)
            Continue(effects);
    }

    private void Continue(Effects effects)
    {
        if (machine.Tree.IsInSnapshot && machine.Tree.Advance(VisitsPerStep))
        {
            Span<byte> trailer = stackalloc byte[SnapshotFraming.TrailerLength];
            SnapshotFraming.WriteTrailer(trailer, Digest);
            _writer.End(trailer);
        }
        _writer.Submit(effects);
    }
}
