using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Holds the newest log entries in memory, in two bounded ring buffers: one for bodies and one for headers. The oldest entries may be
/// evicted once they are applied. While the log is full of unapplied entries, proposals wait (docs/design/proposals.md#room-in-the-log).
/// </summary>
/// <remarks>
/// A body is always contiguous: if it does not fit before the end of the ring, it is placed at the start. An empty log also restarts at
/// offset 0, so a server that keeps up uses only the first part of the ring. The arrays start small and grow on demand; capacity depends on
/// the limits, not on their current size. A leader with larger limits may send an entry larger than the whole ring, which is accepted when
/// the log is empty.
/// <para>
/// A standalone server evicts entries as soon as they are applied. In a cluster, entries stay until their space is needed, since a follower
/// may still need them: see <see cref="TryMakeRoom"/>.
/// </para>
/// </remarks>
/// <param name="limits">The sizes of the rings.</param>
/// <param name="extraSmallEntries">The number of small entries that fit beyond these sizes.</param>
internal sealed partial class EntryLog(Limits limits, int extraSmallEntries = 0)
{
    /// <summary>The bytes reserved for each small entry, that is, each no-op or housekeeping entry.</summary>
    public const int SmallBytes = 256;

    /// <summary>
    /// How many entries the log reserves space for: leaders' no-op entries, and housekeeping entries such as session expiries.
    /// </summary>
    public const int NoOpEntries = 256, HousekeepingEntries = 256;

    private const int InitialHeaders = 64, InitialBytes = 8 << 10;

    /// <summary>Above this size, the byte ring grows directly to its full capacity instead of doubling, to limit copying.</summary>
    private const int DoublingBytesMax = 1 << 20;

    private readonly int _entriesMax = limits.LogRingEntries + extraSmallEntries;
    private int _bytesMax = limits.LogRingBytes + extraSmallEntries * SmallBytes;
    private EntryHeader[] _headers = new EntryHeader[InitialHeaders];   // the length is a power of two
    private byte[] _bytes = new byte[InitialBytes];
    private EntryHeader _base;         // header of the entry at Base
    private int _begin, _end;   // used bytes: from _begin to _end, wrapping around if _end <= _begin and there are entries

    private struct EntryHeader
    {
        public Term Term;
        public WallTime Time;
        public ulong Chain;
        public int Offset, Length;
        public long CumulativeBytes;   // total size of all bodies up to and including this one
    }

    /// <summary>The index before the oldest entry in memory.</summary>
    public LogIndex Base { get; private set; }

    /// <summary>The index of the newest entry; <see cref="Base"/> if there is none.</summary>
    public LogIndex Last { get; private set; }

    public Term LastTerm { get; private set; }

    /// <summary>The chained checksum of the log up to and including the newest entry.</summary>
    public ulong LastChain { get; private set; }

    public WallTime LastTime { get; private set; }

    public LogPosition LastPosition => new(Last, LastTerm, LastChain);

    public int Count => (int)(Last.Value - Base.Value);

    /// <summary>
    /// The number of entry headers accessed so far. It contributes to <see cref="Server.Work"/>, a clock-free measure of processing time.
    /// </summary>
    public long Visits { get; private set; }

    public Entry this[LogIndex index]
    {
        get
        {
            Invariant.Holds(index > Base && index <= Last);
            ref var head = ref HeaderInRing(index);
            return new()
            {
                Index = index,
                Term = head.Term,
                Time = head.Time,
                Chain = head.Chain,
                Body = _bytes.AsSpan(head.Offset, head.Length),
            };
        }
    }

    /// <summary>Returns the total body size of all entries that follow the given index. The index may be <see cref="Base"/>.</summary>
    public long BytesAfter(LogIndex index) => BytesThrough(Last) - BytesThrough(index);

    /// <summary>
    /// Returns whether the term and checksum of the entry at the given index are available: the entry is in memory or at
    /// <see cref="Base"/>.
    /// </summary>
    public bool Knows(LogIndex index) => index >= Base && index <= Last;

    /// <summary>
    /// Returns the chained checksum of the log up to the given index, which must be in memory or equal to <see cref="Base"/>.
    /// </summary>
    public ulong ChainAt(LogIndex index) => HeaderOrBase(index).Chain;

    /// <summary>Returns the term of an entry that is in memory or at <see cref="Base"/>.</summary>
    public Term TermAt(LogIndex index) => HeaderOrBase(index).Term;

    /// <summary>Returns the position of an entry that is in memory or at <see cref="Base"/>.</summary>
    public LogPosition PositionAt(LogIndex index)
    {
        ref var head = ref HeaderOrBase(index);
        return new(index, head.Term, head.Chain);
    }

    /// <summary>Removes all entries, and restarts the log after the given entry, typically the last one that a snapshot covers.</summary>
    public void Reset(LogIndex index, Term term, ulong chain, WallTime time)
    {
        (Base, Last, LastTerm, LastChain, LastTime) = (index, index, term, chain, time);
        _base = new() { Term = term, Chain = chain, Time = time };
        _begin = _end = 0;
    }

    /// <summary>Returns whether an entry of <paramref name="length"/> bytes fits now.</summary>
    public bool Fits(int length) => HasRoom(length, droppable: Base);

    /// <summary>Returns whether <see cref="TryMakeRoom"/> would succeed with the same arguments.</summary>
    public bool HasRoom(int length, LogIndex droppable, int headersToKeepFree = 0)
    {
        var firstKept = droppable > Base ? droppable.Next : Base.Next;
        var kept = (int)(Last.Next.Value - firstKept.Value);
        if (_entriesMax - kept <= headersToKeepFree)
            return false;
        return kept == 0 || FindOffsetFor(length, begin: _headers[SlotOf(firstKept)].Offset) >= 0;
    }

    /// <summary>
    /// Evicts the oldest entries, at most up to <paramref name="droppable"/>, until an entry of <paramref name="length"/> bytes fits with
    /// <paramref name="headersToKeepFree"/> header slots to spare. No body bytes are reserved for those slots. Returns false if the entry
    /// still does not fit.
    /// </summary>
    public bool TryMakeRoom(int length, LogIndex droppable, int headersToKeepFree = 0)
    {
        while (!HasRoom(length, droppable: Base, headersToKeepFree))
        {
            if (Base >= droppable)
                return false;
            DropThrough(Base.Next);
        }
        return true;
    }

    /// <summary>Appends an entry. The caller writes its body into the returned span and then calls <see cref="Seal"/>.</summary>
    public Span<byte> Append(Term term, WallTime time, int length)
    {
        Invariant.Holds(term >= LastTerm);
        var offset = Count == 0 ? 0 : FindOffsetFor(length, _begin);
        Invariant.Holds(offset >= 0 && Count < _entriesMax);
        if (Count == _headers.Length)
            GrowHeaders();
        if (offset + length > _bytes.Length)
            GrowBytes(offset + length);
        Last = Last.Next;
        HeaderInRing(Last) = new()
        {
            Term = term,
            Time = time,
            Offset = offset,
            Length = length,
            CumulativeBytes = BytesThrough(Last.Previous) + length,
        };
        _end = offset + length;
        return _bytes.AsSpan(offset, length);
    }

    /// <summary>Completes the last appended entry by computing its chained checksum. Call this after writing its body.</summary>
    public void Seal()
    {
        Invariant.Holds(Count > 0);
        ref var head = ref HeaderInRing(Last);
        head.Chain = Chain.Next(LastChain, Last, head.Term, head.Time, _bytes.AsSpan(head.Offset, head.Length));
        (LastTerm, LastTime, LastChain) = (head.Term, head.Time, head.Chain);
    }

    /// <summary>Drops the entries up to and including <paramref name="index"/>.</summary>
    public void DropThrough(LogIndex index)
    {
        Invariant.Holds(index <= Last);
        if (index <= Base)
            return;
        _base = HeaderInRing(index);
        Base = index;
        if (Base == Last)
            _begin = _end = 0;
        else
            _begin = HeaderInRing(Base.Next).Offset;
    }

    /// <summary>Removes all entries after <paramref name="index"/>, for example because they conflict with a new leader's log.</summary>
    public void TruncateAfter(LogIndex index)
    {
        Invariant.Holds(Knows(index));
        ref var head = ref HeaderOrBase(index);
        (Last, LastTerm, LastChain, LastTime) = (index, head.Term, head.Chain, head.Time);
        if (Base == Last)
            _begin = _end = 0;
        else
            _end = head.Offset + head.Length;
    }

    /// <summary>Moves the bodies to the start of the ring without gaps, so that all free space follows them.</summary>
    /// <remarks>
    /// Wraparound can split the free space and reduce capacity. Recovery repacks so that everything that fit in the ring before the restart
    /// fits again.
    /// </remarks>
    /// <param name="oversizedBytes">
    /// The length of an entry that exceeds this member's limits. The ring grows to hold it too. 0 if there is none.
    /// </param>
    public void Repack(int oversizedBytes = 0)
    {
        if (oversizedBytes > 0)
            _bytesMax = Math.Max(_bytesMax, checked((int)BytesAfter(Base) + oversizedBytes));
        var bodies = new byte[BytesAfter(Base)];
        var at = 0;
        for (var index = Base.Next; index <= Last; index = index.Next)
        {
            ref var head = ref HeaderInRing(index);
            _bytes.AsSpan(head.Offset, head.Length).CopyTo(bodies.AsSpan(at));
            head.Offset = at;
            at += head.Length;
        }
        bodies.CopyTo(_bytes, 0);
        (_begin, _end) = (0, at);
    }

    private void GrowHeaders()
    {
        Invariant.Holds(int.IsPow2(_headers.Length));
        var larger = new EntryHeader[_headers.Length * 2];
        for (var index = Base.Next; index <= Last; index = index.Next)
            larger[(int)(index.Value & (ulong)(larger.Length - 1))] = HeaderInRing(index);
        _headers = larger;
    }

    private void GrowBytes(int needed)
    {
        var wanted = Math.Max((long)needed, 2L * _bytes.Length);
        var most = Math.Max(_bytesMax, needed);
        Array.Resize(ref _bytes, wanted > DoublingBytesMax ? most : (int)Math.Min(wanted, most));
    }

    private long BytesThrough(LogIndex index) => index == Base ? _base.CumulativeBytes : HeaderInRing(index).CumulativeBytes;

    private ref EntryHeader HeaderOrBase(LogIndex index)
    {
        Invariant.Holds(Knows(index));
        if (index == Base)
            return ref _base;
        return ref HeaderInRing(index);
    }

    /// <summary>Returns the header of an in-memory entry, and counts the access in <c>Visits</c>.</summary>
    private ref EntryHeader HeaderInRing(LogIndex index)
    {
        Visits++;
        return ref _headers[SlotOf(index)];
    }

    private int SlotOf(LogIndex index) => (int)(index.Value & (ulong)(_headers.Length - 1));

    /// <summary>
    /// Returns the ring offset at which a new body of the given length fits, or −1 if there is no space. <paramref name="begin"/> is the
    /// offset of the oldest body to keep. One byte always stays free, so that a full ring can be told from an empty one.
    /// </summary>
    private int FindOffsetFor(int length, int begin)
    {
        if (_end > begin)
        {
            if (_bytesMax - _end >= length)
                return _end;
            return begin > length ? 0 : -1;
        }
        return begin - _end > length ? _end : -1;
    }
}
