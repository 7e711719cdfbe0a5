namespace Quorate.Kernel.Storage;

/// <summary>The contents of the tail mark file, which records how far the log has been flushed and which segment is the newest.</summary>
/// <param name="Sequence">
/// A counter that increases with each write, to identify the newer of the two slots. 0 if there is no tail mark.
/// </param>
/// <param name="Position">The last flushed position.</param>
/// <param name="Segment">The newest segment that may have records. Its header had been flushed.</param>
internal readonly record struct TailMarkState(ulong Sequence, LogPosition Position, ulong Segment)
{
    private const ulong Magic = 0x4C49_4154_524F_5551;   // "QUORTAIL"
    private const int PayloadBytes = 36;

    /// <summary>The size of a slot in bytes. Each has its own sector.</summary>
    public const int SlotBytes = 512;

    /// <summary>
    /// The distance between the two slots in bytes. It puts them in different disk pages, so that one bad page cannot destroy both.
    /// </summary>
    public const int SlotDistance = 4096;

    public const int FileBytes = SlotDistance + SlotBytes;

    /// <summary>
    /// The initial tail mark of a new data directory. Its sequence is 2 because <see cref="Advance"/> writes it once to each slot.
    /// </summary>
    public static TailMarkState First => new(Sequence: 2, LogPosition.Start, Segment: 0);

    /// <summary>The file offset of the slot for this tail mark. Successive marks alternate between the two slots.</summary>
    public long Offset => (long)(Sequence & 1) * SlotDistance;

    public void Write(Span<byte> slot)
    {
        var fields = new FieldWriter(SealedBlock.Payload(slot));
        fields.ULong(Sequence);
        fields.Position(Position);
        fields.ULong(Segment);
        SealedBlock.Seal(slot, Magic, fields.Length);
    }

    /// <summary>
    /// Writes, flushes and returns the next tail mark. The very first mark is written to both slots, so that it survives a bad sector.
    /// </summary>
    public TailMarkState Advance(in LogPosition position, ulong segment, DiskRequests disk, Effects effects)
    {
        var next = new TailMarkState(Sequence + 1, position, segment);
        next.WriteSlot(disk, effects);
        return Sequence == 0 ? next.Advance(position, segment, disk, effects) : next;
    }

    public static BlockCondition Read(ReadOnlySpan<byte> slot, out TailMarkState state)
    {
        state = default;
        var condition = SealedBlock.Read(slot, Magic, out var payload, PayloadBytes);
        if (condition != BlockCondition.Valid)
            return condition;
        var fields = new FieldReader(payload);
        state = new(fields.ULong(), fields.Position(), fields.ULong());
        return BlockCondition.Valid;
    }

    /// <summary>Returns a slot's bytes, or fewer if the file is too short.</summary>
    public static ReadOnlySpan<byte> Slot(ReadOnlySpan<byte> file, int slot) => SealedBlock.At(file, slot * SlotDistance, SlotBytes);

    private void WriteSlot(DiskRequests disk, Effects effects)
    {
        Span<byte> slot = stackalloc byte[SlotBytes];
        Write(slot);
        disk.Write(effects, TailMark.File, Offset, slot);
        disk.Flush(effects, TailMark.File);
    }
}

/// <summary>
/// Writes the tail mark, a small file that records two facts that the journal segments cannot prove by themselves: which segment is the
/// newest, and that its last batch was flushed.
/// </summary>
/// <remarks>
/// Recovery may drop a torn tail, but must never silently drop a flushed entry. Under load, later flush marks prove that earlier batches
/// were flushed. Nothing follows the last batch before an idle period, so without this file:
/// 1. Entry 10 is flushed and acknowledged, and the journal goes idle.
/// 2. Hours later, its sector goes bad and the member restarts.
/// 3. No mark covers entry 10, so recovery drops it as a torn write. The member may now vote for a candidate that lacks it.
/// A mark is therefore written when the journal goes idle (docs/design.md#torn-tail-or-corruption). It must cover only completed flushes,
/// or an ordinary torn write would look like corruption. That leaves one exception: if the member crashes before the mark is flushed,
/// corruption in its last batch still looks like a torn write (docs/design/storage.md#fault-model).
/// <para>
/// Losing the newest segment file would also leave a shorter log that looks intact, so a mark names each segment before it gets a record.
/// Recovery writes the first mark before the superblock counts a start, so it detects the loss of this file too
/// (docs/design/storage.md#lost-targets). Marks alternate between two slots, so a torn mark leaves the previous one intact.
/// Guarded by ExhaustiveRecoveryTests, and the planted bugs LastFlushedEntryCutAsTorn and RecordsBeforeSegmentNamed.
/// </para>
/// </remarks>
internal sealed class TailMark(DiskTickets tickets, TailMarkState durable)
{
    public static readonly DiskFile File = new(DiskFileKind.TailMark, 0);

    private readonly DiskRequests _disk = new(tickets, DiskFileKind.TailMark);
    private TailMarkState _newest = durable;

    /// <summary>The newest tail mark that has been flushed to disk.</summary>
    public TailMarkState Durable { get; private set; } = durable;

    /// <summary>Whether a tail mark is currently being written or flushed.</summary>
    public bool IsBusy => !_disk.IsIdle;

    /// <summary>An error message for operators that describes the first failed disk request; null if none has failed.</summary>
    public string? Failure => _disk.Failure;

    /// <summary>Writes and flushes a new tail mark. The previous write must have completed.</summary>
    public void Write(in LogPosition position, ulong segment, Effects effects)
    {
        Invariant.Holds(!IsBusy);
        _newest = _newest.Advance(position, segment, _disk, effects);
    }

    /// <summary>Processes the completion of a disk request. Returns false if the ticket belongs to another component.</summary>
    public bool Completed(DiskTicket ticket, DiskOutcome outcome)
    {
        if (!_disk.Completed(ticket, outcome))
            return false;
        if (_disk.IsIdle && _disk.Failure is null)
            Durable = _newest;
        return true;
    }
}
