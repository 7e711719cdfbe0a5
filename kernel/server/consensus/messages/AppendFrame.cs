using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The fields of an append message that precede its entries.</summary>
/// <param name="Previous">The position of the entry before the first one in the frame.</param>
/// <param name="Commit">The leader's commit index.</param>
/// <param name="Round">The leader's current ReadIndex confirmation round.</param>
/// <param name="Count">The number of entries that follow.</param>
internal readonly record struct AppendHeader(LogPosition Previous, LogIndex Commit, ulong Round, int Count)
{
    public const int Bytes = 20 + 8 + 8 + 4;

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.Position(Previous);
        fields.ULong(Commit.Value);
        fields.ULong(Round);
        fields.UInt((uint)Count);
    }

    public static AppendHeader Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new(fields.Position(), new(fields.ULong()), fields.ULong(), (int)fields.UInt());
    }
}

/// <summary>
/// Writes an append frame directly into the output buffer, <c>Effects.Arena</c>: frame header, append header, entries. The frame must be
/// contiguous, so nothing else may write to that buffer until <see cref="Seal"/> is called.
/// </summary>
/// <remarks>Layout of an entry: term (4 bytes), length of the body (4), time (8), chain value (8), body.</remarks>
internal ref struct AppendWriter
{
    public const int EntryHeaderBytes = 24;

    private readonly Effects _effects;
    private readonly PeerKind _kind;
    private readonly PeerIdentity _sender;
    private readonly Term _term;
    private readonly LogPosition _previous;
    private readonly int _start, _bound;

    /// <summary>
    /// Begins a frame of at most <paramref name="bound"/> bytes. The first entry is accepted even if it exceeds this limit.
    /// </summary>
    public AppendWriter(Effects effects, PeerKind kind, PeerIdentity sender, Term term, in LogPosition previous, int bound)
    {
        (_effects, _kind, _sender, _term, _previous, _bound) = (effects, kind, sender, term, previous, bound);
        _start = effects.Arena.Length;
        Last = previous.Index;
        effects.Arena.Reserve(PeerCodec.HeaderBytes + AppendHeader.Bytes);
    }

    /// <summary>The index of the last entry in the frame.</summary>
    public LogIndex Last { get; private set; }

    /// <summary>The number of entries in the frame.</summary>
    public readonly int Count => (int)(Last.Value - _previous.Index.Value);

    /// <summary>The size of the entries in bytes.</summary>
    public int EntryBytes { get; private set; }

    /// <summary>Adds the next entry. Returns false, and adds nothing, if the frame is full.</summary>
    public bool TryAdd(in Entry entry)
    {
        Invariant.Holds(entry.Index == Last.Next);
        var length = EntryHeaderBytes + entry.Body.Length;
        if (Count > 0 && _effects.Arena.Length - _start + length > _bound)
            return false;
        Write(_effects.Arena[_effects.Arena.Reserve(length)], entry);
        Last = entry.Index;
        EntryBytes += length;
        return true;
    }

    /// <summary>Serializes the given entry in the wire format of an append frame.</summary>
    public static void Write(Span<byte> bytes, in Entry entry)
    {
        var fields = new FieldWriter(bytes);
        fields.UInt(entry.Term.Value);
        fields.UInt((uint)entry.Body.Length);
        fields.ULong((ulong)entry.Time.Milliseconds);
        fields.ULong(entry.Chain);
        fields.Bytes(entry.Body);
    }

    /// <summary>Writes the headers and returns the frame.</summary>
    public readonly Slice Seal(LogIndex commit, ulong round)
    {
        var frame = new Slice(_start, _effects.Arena.Length - _start);
        Invariant.Holds(frame.Length == PeerCodec.HeaderBytes + AppendHeader.Bytes + EntryBytes);
        var bytes = _effects.Arena[frame];
        new AppendHeader(_previous, commit, round, Count).Write(bytes[PeerCodec.HeaderBytes..]);
        PeerCodec.Seal(bytes, _kind, _sender, _term);
        return frame;
    }
}

/// <summary>Reads the entries of an append in order.</summary>
internal ref struct AppendReader
{
    private ReadOnlySpan<byte> _rest;
    private int _left;
    private LogIndex _last;

    /// <summary>Creates a reader for the body of an append frame. The body must already have been validated by <c>IsWhole</c>.</summary>
    public AppendReader(ReadOnlySpan<byte> body)
    {
        Header = AppendHeader.Read(body);
        _rest = body[AppendHeader.Bytes..];
        _left = Header.Count;
        _last = Header.Previous.Index;
    }

    public readonly AppendHeader Header { get; }

    /// <summary>Reads the next entry, if there is one.</summary>
    public bool TryNext(out Entry entry)
    {
        entry = default;
        if (_left == 0)
            return false;
        var rest = _rest;
        var fields = new FieldReader(rest);
        var (term, length) = (new Term(fields.UInt()), (int)fields.UInt());
        entry = new()
        {
            Index = _last.Next,
            Term = term,
            Time = new((long)fields.ULong()),
            Chain = fields.ULong(),
            Body = rest.Slice(AppendWriter.EntryHeaderBytes, length),
        };
        _rest = rest[(AppendWriter.EntryHeaderBytes + length)..];
        _last = entry.Index;
        _left--;
        return true;
    }

    /// <summary>
    /// Returns whether an untrusted append body is well formed: the entry lengths add up to its size, and the entry terms neither decrease
    /// nor exceed <paramref name="term"/>.
    /// </summary>
    public static bool IsWhole(ReadOnlySpan<byte> body, Term term)
    {
        if (body.Length < AppendHeader.Bytes)
            return false;
        var head = AppendHeader.Read(body);
        if (head.Count < 0 || head.Previous.Index.Value > ulong.MaxValue - uint.MaxValue)
            return false;
        var rest = body[AppendHeader.Bytes..];
        var last = head.Previous.Term;
        for (var i = 0; i < head.Count; i++)
        {
            if (rest.Length < AppendWriter.EntryHeaderBytes)
                return false;
            var fields = new FieldReader(rest);
            var (of, length) = (new Term(fields.UInt()), fields.UInt());
            if (of < last || length > rest.Length - AppendWriter.EntryHeaderBytes)
                return false;
            last = of;
            rest = rest[(AppendWriter.EntryHeaderBytes + (int)length)..];
        }
        return rest.IsEmpty && last <= term;
    }
}
