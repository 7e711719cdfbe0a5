namespace Quorate.Kernel.Storage;

/// <summary>Loads a snapshot that was received from another member and is already complete on disk, verifying it as it is read.</summary>
internal sealed class SnapshotLoader(SnapshotSpan snapshot, ISnapshotContent content, DiskTickets tickets)
{
    private readonly FileScan _scan = new(tickets);
    private readonly SnapshotReader _reader = new(snapshot.Number, content);

    /// <summary>Whether the whole content was delivered and verified.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>Why the snapshot cannot be loaded; null if nothing has failed.</summary>
    public string? Failure { get; private set; }

    public void Begin(Effects effects)
    {
        _scan.Open(new(DiskFileKind.Snapshot, snapshot.Number), 0, snapshot.Bytes);
        _scan.ReadMore(effects);
    }

    /// <summary>Processes the completion of a read, and requests the next one.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects effects)
    {
        if (outcome != DiskOutcome.Done)
        {
            Failure = FormattableString.Invariant($"snapshot {snapshot.Number} could not be read at offset {_scan.ReadOffset}.");
            return;
        }
        _scan.Completed(ticket, bytes);
        var result = _reader.Advance(_scan);
        if (result == SnapshotReadResult.NeedsMore)
            _scan.ReadMore(effects);
        else if (result == SnapshotReadResult.Complete)
            IsComplete = true;
        else
            Failure = _reader.Problem ?? RecoveryText.Newer("it", _reader.Version);
    }
}
