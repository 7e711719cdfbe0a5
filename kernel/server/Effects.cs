namespace Quorate.Kernel;

/// <summary>Specifies the kind of effect that a server requests from its host.</summary>
public enum EffectKind : byte
{
    /// <summary>Send a frame to another member. The frame may be lost.</summary>
    Send,
    /// <summary>Append bytes to the output of a client connection. They begin and end at frame boundaries.</summary>
    Reply,
    /// <summary>Close a client connection after its output has been written.</summary>
    Close,
    /// <summary>Stop reading from a client connection.</summary>
    Throttle,
    /// <summary>Resume reading from a throttled connection.</summary>
    Unthrottle,
    /// <summary>Write bytes at an offset in a file. If the file does not exist, create it and fsync its directory.</summary>
    DiskWrite,
    /// <summary>Read bytes at an offset in a file.</summary>
    DiskRead,
    /// <summary>Make all earlier writes to a file durable.</summary>
    DiskFlush,
    /// <summary>Delete a file.</summary>
    DiskDrop,
    /// <summary>List the files, giving each file's kind (1 byte), number and length (8 bytes each, little-endian).</summary>
    DiskList,
    /// <summary>
    /// Preserve a copy of a file before a repair: copy it to <see cref="DiskFile.ToSetAside"/> durably and atomically. For journal segments
    /// and snapshots a hard link is sufficient, because they are not modified afterwards.
    /// </summary>
    DiskSetAside,
}

/// <summary>
/// Represents an action that the host must perform. The host never has to wait for one effect's result before starting the next, because
/// the server emits a dependent effect only after it has received that result.
/// </summary>
public readonly record struct Effect(EffectKind Kind, ulong Subject, Slice Bytes, DiskPlace Place, DiskTicket Ticket)
{
    /// <summary>
    /// The 1-based index of this reply's <see cref="CachedBody"/> in the batch, or 0 if the whole reply is in <see cref="Bytes"/>.
    /// </summary>
    internal int Body { get; init; }
}

/// <summary>A cached reply body, with space reserved before it for the header and after it for a Stat.</summary>
internal readonly record struct CachedBody(Arena Cache, Slice Place)
{
    public const int HeadBytes = sizeof(int) + ReplyHeader.Length, TailBytes = 68;

    public int Length => Place.Length;

    public bool IsEmpty => Length == 0;

    /// <summary>
    /// Assembles a reply frame without copying the cached body, by writing the header and any trailing Stat from <paramref name="rest"/>
    /// into the space reserved around it. The returned frame is valid until the next call.
    /// </summary>
    public ReadOnlySpan<byte> Within(ReadOnlySpan<byte> rest)
    {
        var frame = Cache[new(Place.Offset - HeadBytes, Length + rest.Length)];
        rest[..HeadBytes].CopyTo(frame);
        rest[HeadBytes..].CopyTo(frame[(HeadBytes + Length)..]);
        return frame;
    }
}

/// <summary>
/// Holds the ordered effects from a batch of steps, and the arena that stores their bytes. Effects with the same <c>Subject</c>, such as
/// one connection or one peer, must be performed in order; other effects may be reordered.
/// </summary>
public sealed class Effects
{
    private const int RetainedMax = 1 << 16;   // Clear shrinks the effects array back to this length if it has grown larger

    private readonly List<CachedBody> _bodies = [];
    private Effect[] _effects = new Effect[64];

    /// <summary>Gets the number of effects.</summary>
    public int Count { get; private set; }

    /// <summary>Gets the effect at the specified index.</summary>
    public ref readonly Effect this[int position] => ref _effects[position];

    /// <summary>The arena that holds the bytes of the effects.</summary>
    internal Arena Arena { get; } = new(initial: 4096, kept: 8 << 20);

    /// <summary>A writer at the end of the arena; <see cref="Reply(ConnectionId, int)"/> turns the written bytes into an effect.</summary>
    internal JuteWriter Writer => new(Arena);

    /// <summary>
    /// Returns an effect's bytes. They are valid only until the next call, because replies with the same cached body are assembled in the
    /// same buffer.
    /// </summary>
    public ReadOnlySpan<byte> Bytes(in Effect effect) =>
        effect.Body == 0 ? Arena[effect.Bytes] : _bodies[effect.Body - 1].Within(Arena[effect.Bytes]);

    /// <summary>
    /// Sends a member a frame that is already in the arena. The same slice can be sent to several members without copying.
    /// </summary>
    internal void Send(ServerId to, Slice frame) => Add(EffectKind.Send, to.Value, frame);

    /// <summary>
    /// Sends a client the complete frames written to <see cref="Writer"/> from arena offset <paramref name="start"/> onward.
    /// </summary>
    internal void Reply(ConnectionId to, int start) => Reply(to, new Slice(start, Arena.Length - start));

    /// <summary>Sends a client frames that are already in the arena. The same slice can be sent to several connections.</summary>
    /// <param name="to">The connection.</param>
    /// <param name="bytes">Whole frames.</param>
    /// <param name="previous">
    /// The index of the last reply effect for this connection, or −1. If the new bytes directly follow that effect's bytes, it is extended
    /// instead of adding an effect. This matters when one transaction sends thousands of events to each of many watchers.
    /// </param>
    /// <param name="body">A cached body to insert after the header, if the bytes are a single frame without its body.</param>
    /// <returns>The index of the effect, to pass as <paramref name="previous"/> next time, or −1 if it cannot be extended.</returns>
    internal int Reply(ConnectionId to, Slice bytes, int previous = -1, CachedBody body = default)
    {
        if (!body.IsEmpty)
        {
            _bodies.Add(body);
            Add(EffectKind.Reply, to.Value, bytes);
            _effects[Count - 1] = _effects[Count - 1] with { Body = _bodies.Count };
            return -1;
        }
        if ((uint)previous < (uint)Count)
        {
            ref var last = ref _effects[previous];
            if (last.Kind == EffectKind.Reply && last.Subject == to.Value && last.Bytes.Offset + last.Bytes.Length == bytes.Offset)
            {
                last = last with { Bytes = new(last.Bytes.Offset, last.Bytes.Length + bytes.Length) };
                return previous;
            }
        }
        Add(EffectKind.Reply, to.Value, bytes);
        return Count - 1;
    }

    /// <summary>Closes a connection after its output has been written.</summary>
    internal void Close(ConnectionId connection) => Add(EffectKind.Close, connection.Value, default);

    /// <summary>Stops or resumes reading from a connection.</summary>
    internal void Throttle(ConnectionId connection, bool isThrottled) =>
        Add(isThrottled ? EffectKind.Throttle : EffectKind.Unthrottle, connection.Value, default);

    /// <summary>Writes a copy of <paramref name="bytes"/> at an offset of a file.</summary>
    internal void DiskWrite(DiskTicket ticket, DiskFile file, long offset, ReadOnlySpan<byte> bytes) =>
        Add(EffectKind.DiskWrite, ticket.Value, Arena.Append(bytes), new(file, offset, bytes.Length), ticket);

    /// <summary>Reads up to <paramref name="length"/> bytes of a file.</summary>
    internal void DiskRead(DiskTicket ticket, DiskFile file, long offset, int length) =>
        Add(EffectKind.DiskRead, ticket.Value, default, new(file, offset, length), ticket);

    /// <summary>Makes all earlier writes to a file durable.</summary>
    internal void DiskFlush(DiskTicket ticket, DiskFile file) => Add(EffectKind.DiskFlush, ticket.Value, default, new(file, 0, 0), ticket);

    internal void DiskDrop(DiskTicket ticket, DiskFile file) => Add(EffectKind.DiskDrop, ticket.Value, default, new(file, 0, 0), ticket);

    internal void DiskSetAside(DiskTicket ticket, DiskFile file) =>
        Add(EffectKind.DiskSetAside, ticket.Value, default, new(file, 0, 0), ticket);

    internal void DiskList(DiskTicket ticket) => Add(EffectKind.DiskList, ticket.Value, default, default, ticket);

    /// <summary>Removes all effects after they have been performed.</summary>
    public void Clear()
    {
        Count = 0;
        _bodies.Clear();
        if (_effects.Length > RetainedMax)
            _effects = new Effect[RetainedMax];
        Arena.Clear();
    }

    private void Add(EffectKind kind, ulong subject, Slice bytes, DiskPlace place = default, DiskTicket ticket = default)
    {
        if (Count == _effects.Length)
            Array.Resize(ref _effects, Count * 2);
        _effects[Count++] = new(kind, subject, bytes, place, ticket);
    }
}
