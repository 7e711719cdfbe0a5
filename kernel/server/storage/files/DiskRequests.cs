namespace Quorate.Kernel.Storage;

/// <summary>Tracks the outstanding disk requests of one storage component, and remembers the first one that failed.</summary>
/// <remarks>
/// A failure is permanent. After a failed write or flush the state of the file is unknown, and a repeated flush could succeed although the
/// write was lost (docs/design/storage.md#failed-disk-requests).
/// </remarks>
internal sealed partial class DiskRequests(DiskTickets tickets, DiskFileKind owner)
{
    private (DiskTicket Ticket, EffectKind Kind, DiskPlace Place, bool HasEnded)[] _open = new (DiskTicket, EffectKind, DiskPlace, bool)[8];
    private int _first, _end;   // the range of _open in use, sorted by ticket; requests before _first have completed
    private int _count;

    /// <summary>Whether all requests have completed.</summary>
    public bool IsIdle => _count == 0;

    /// <summary>The size of the outstanding writes in bytes.</summary>
    public long BytesInFlight { get; private set; }

    /// <summary>An error message for operators that describes the first failed request; null if none has failed.</summary>
    public string? Failure { get; private set; }

    /// <summary>Writes a copy of <paramref name="bytes"/>.</summary>
    public void Write(Effects effects, DiskFile file, long offset, ReadOnlySpan<byte> bytes) =>
        effects.DiskWrite(Open(EffectKind.DiskWrite, new(file, offset, bytes.Length)), file, offset, bytes);

    /// <summary>Makes earlier writes to a file durable.</summary>
    public void Flush(Effects effects, DiskFile file) => effects.DiskFlush(Open(EffectKind.DiskFlush, new(file, 0, 0)), file);

    public void Drop(Effects effects, DiskFile file) => effects.DiskDrop(Open(EffectKind.DiskDrop, new(file, 0, 0)), file);

    public void SetAside(Effects effects, DiskFile file) => effects.DiskSetAside(Open(EffectKind.DiskSetAside, new(file, 0, 0)), file);

    /// <summary>
    /// Processes the completion of a disk request. Returns false if the ticket is not one of this object's outstanding requests.
    /// </summary>
    public bool Completed(DiskTicket ticket, DiskOutcome outcome)
    {
        var at = Find(ticket);
        if (at < 0 || _open[at].HasEnded)
            return false;
        var (_, kind, place, _) = _open[at];
        _open[at].HasEnded = true;
        while (_first < _end && _open[_first].HasEnded)
            _first++;
        _count--;
        BytesInFlight -= place.Length;
        Invariant.Holds(_count >= 0 && BytesInFlight >= 0);
        // Deleting a missing file is not an error.
        if (outcome != DiskOutcome.Done && !(kind == EffectKind.DiskDrop && outcome == DiskOutcome.Missing))
            Failure ??= Describe(kind, place, outcome);
        return true;
    }

    /// <summary>Returns the name by which error messages refer to the given file.</summary>
    public static string NameOf(DiskFile file) => file.Kind switch
    {
        DiskFileKind.Superblock => "the superblock",
        DiskFileKind.TailMark => "the tail mark",
        DiskFileKind.Journal => string.Create(CultureInfo.InvariantCulture, $"journal segment {file.Number}"),
        DiskFileKind.Snapshot => string.Create(CultureInfo.InvariantCulture, $"snapshot {file.Number}"),
        DiskFileKind.SetAsideManifest => $"the manifest in {RecoveryText.SetAsideFolder}",
        _ => $"{NameOf(file.ToOriginal())} in {RecoveryText.SetAsideFolder}",
    };

    private static string Describe(EffectKind kind, in DiskPlace place, DiskOutcome outcome)
    {
        var name = NameOf(place.File);
        var request = kind switch
        {
            EffectKind.DiskWrite => string.Create(
                CultureInfo.InvariantCulture, $"writing {place.Length} bytes to {name} at offset {place.Offset}"),
            EffectKind.DiskFlush => $"flushing {name}",
            EffectKind.DiskSetAside => $"copying {name} to {RecoveryText.SetAsideFolder}",
            _ => $"deleting {name}",
        };
        return outcome == DiskOutcome.Full
            ? $"{request} failed: no space left (disk full, or a disk quota or file size limit was reached). "
                + (place is { File.Kind: DiskFileKind.Journal, Offset: 0 } ? "If the device is small, lower preAllocSize. " : "")
                + $"Free some space{RecoveryText.ThenStart}"
            : outcome == DiskOutcome.Denied
            ? $"{request} failed: permission denied. Give the server's user access to that file and its directory{RecoveryText.ThenStart}"
            : $"{request} failed with an I/O error. If the log shows no other cause, check the device and the system log"
                + RecoveryText.ThenStart;
    }

    private DiskTicket Open(EffectKind kind, DiskPlace place)
    {
        if (_end == _open.Length)
            MakeRoom();
        var ticket = tickets.Next(owner);
        Invariant.Holds(_end == 0 || _open[_end - 1].Ticket.Value < ticket.Value);
        _open[_end++] = (ticket, kind, place, false);
        _count++;
        BytesInFlight += place.Length;
        return ticket;
    }

    /// <summary>Frees slots at the end of the array, by removing completed requests or by growing it.</summary>
    private void MakeRoom()
    {
        var open = _open;
        if (2 * _count > open.Length)
            _open = new (DiskTicket, EffectKind, DiskPlace, bool)[2 * open.Length];
        var kept = 0;
        for (var i = _first; i < _end; i++)
            if (!open[i].HasEnded)
                _open[kept++] = open[i];
        (_first, _end) = (0, kept);
    }

    private int Find(DiskTicket ticket)
    {
        var (low, high) = (_first, _end - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            if (_open[middle].Ticket == ticket)
                return middle;
            (low, high) = _open[middle].Ticket.Value < ticket.Value ? (middle + 1, high) : (low, middle - 1);
        }
        return -1;
    }
}
