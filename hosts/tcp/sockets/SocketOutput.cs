namespace Quorate.Hosts.Tcp;

/// <summary>
/// The output of a connection to a client or another member. The kernel thread appends data, and flushes after each batch, which is one
/// attempt to send without blocking. A continuation sends the rest, and everything appended in the meantime.
/// </summary>
/// <remarks>
/// At any time at most one thread sends, the one that has set <see cref="_sending"/>; all others only append, under the lock. A connection
/// without unsent data holds no buffer. For large outputs, buffers stop growing at a certain size and form a queue, so that little memory
/// is unused.
/// </remarks>
internal sealed class SocketOutput(Transport transport, OutputBudget budget) : IEvictable
{
    private const int FirstBytes = 1 << 10;
    private const int FullBytes = 64 << 10;
    private const int SegmentsKept = 32;

    /// <summary>
    /// Frames of at least this size are sent directly, because an extra system call then costs less than copying them into the buffer.
    /// </summary>
    private const int DirectBytes = 32 << 10;

    /// <summary>
    /// A lower threshold for sending directly, used for a connection's first frames in a batch. Usually no more frames follow, so the flush
    /// has nothing left to send, and the direct send costs no extra system call.
    /// </summary>
    private const int FirstDirectBytes = 4 << 10;

    /// <summary>
    /// The size of a reply's length prefix and header. These bytes are never shared, because they differ even between clients that read the
    /// same znode.
    /// </summary>
    private const int HeaderBytes = 20;

    private readonly object _gate = new();
    private readonly Queue<Segment> _full = new(0);
    private byte[] _filling = [];
    private int _filled;
    private bool _sending;
    private Segment _taken = Segment.Empty;
    // The shared chunk being sent, which must not be returned to the array pool. Used only by the sending thread.
    private byte[]? _sharedInFlight;
    private LinkedListNode<SocketOutput>? _node;
    private bool _ending;
    private bool _over;
    private bool _isEvicted;
    private long _unsentBytes;

    /// <summary>Called each time the output is no longer <see cref="Congested"/>.</summary>
    public required Action Drained { get; init; }

    /// <summary>Called whenever a send that had to wait for socket buffer space makes progress.</summary>
    public Action? Progressed { get; init; }

    /// <summary>Called once, when the output has ended.</summary>
    public required Action Ended { get; init; }

    /// <summary>Called by <see cref="Evict"/> with the number of bytes that were dropped. It must reset the connection.</summary>
    public Action<long>? Evicted { get; init; }

    long IEvictable.WaitsSince { get; set; }

    public OutputBudget Budget => budget;

    /// <summary>Whether data was appended since the last flush. Kernel thread only.</summary>
    public bool Unflushed { get; set; }

    /// <summary>The number of appended bytes that the socket has not taken yet.</summary>
    public long UnsentBytes => Interlocked.Read(ref _unsentBytes);

    /// <summary>Whether there are so many unsent bytes that the server should not create further replies.</summary>
    public bool Congested => UnsentBytes > budget.Congestion;

    /// <summary>Whether the output has ended.</summary>
    public bool IsOver
    {
        get
        {
            lock (_gate)
                return _over;
        }
    }

    /// <summary>Appends complete frames. Returns false if the peer reads so slowly that the connection must be closed.</summary>
    /// <remarks>Large frames are sent immediately, and only the unsent remainder is copied.</remarks>
    public bool Append(ReadOnlySpan<byte> frames)
    {
        var isDirect = frames.Length >= (Unflushed ? DirectBytes : FirstDirectBytes);
        var sent = isDirect ? SendDirectly(frames) : 0;
        if (frames.Length - sent >= DirectBytes && budget.UnsentBytes >= budget.SharesFrom)
            return AppendShared(frames, sent);
        return sent == frames.Length || Append([], frames[sent..]);
    }

    /// <summary>
    /// Appends a header and its body atomically. Returns false if the peer reads so slowly that the connection must be closed.
    /// </summary>
    public bool Append(ReadOnlySpan<byte> head, ReadOnlySpan<byte> body)
    {
        var length = head.Length + body.Length;
        lock (_gate)
        {
            if (_over || _ending)
                return true;
            if (!budget.Take(Interlocked.Read(ref _unsentBytes), length))
                return false;
            Interlocked.Add(ref _unsentBytes, length);
            Fill(head);
            Fill(body);
            return true;
        }
    }

    /// <summary>Begins to send the appended data. Does not block.</summary>
    public void Flush()
    {
        if (UnsentBytes == 0)
            return;
        byte[] buffer;
        int length;
        lock (_gate)
        {
            if (_sending || !HasMore)
                return;
            (buffer, length) = Take();
            _sending = true;
        }
        try
        {
            do
            {
                var sent = transport.TrySend(buffer.AsSpan(0, length));
                if (sent < length)
                {
                    _ = SendRest(buffer, sent, length);
                    return;
                }
            }
            while (Next(ref buffer, ref length));
        }
        catch (Exception e) when (Transport.IsEnd(e))
        {
            Break(buffer);
        }
    }

    /// <summary>Ends the output after all flushed data is sent. Nothing can be appended any more.</summary>
    /// <returns>Whether the output has ended already.</returns>
    public bool End()
    {
        bool isLast;
        lock (_gate)
        {
            _ending = true;
            isLast = !_sending && !_over;
            _over |= isLast;
            if (!isLast)
                return _over;
            Forget();
        }
        _ = CloseTransport();
        return true;
    }

    /// <summary>Drops all unsent data, because the peer is not reading it. Later appends are ignored.</summary>
    /// <remarks>
    /// The bytes are returned to the budget immediately, not when the pending send fails. Otherwise the budget would still look exhausted,
    /// and would evict more connections than necessary.
    /// </remarks>
    public void Evict()
    {
        long dropped;
        lock (_gate)
        {
            if (_over || _isEvicted)
                return;
            dropped = UnsentBytes;
            _ending = _isEvicted = true;
            Forget();
        }
        Evicted?.Invoke(dropped);
    }

    /// <summary>
    /// Queues the unsent part of a large reply as chunks that are shared with other clients. The chunks end at fixed offsets in the reply,
    /// however much was already sent, so that identical replies produce identical chunks.
    /// </summary>
    /// <remarks>The remainder of a partly sent chunk is shared too, since most stalled sockets stop at the same offset.</remarks>
    private bool AppendShared(ReadOnlySpan<byte> frames, int sent)
    {
        var sharedFrom = Math.Max(sent, HeaderBytes);
        lock (_gate)
        {
            if (_over || _ending)
                return true;
            if (!budget.Take(UnsentBytes, frames.Length - sent))
                return false;
            Interlocked.Add(ref _unsentBytes, frames.Length - sent);
            Fill(frames[sent..sharedFrom]);
            if (_filled > 0)
                _full.Enqueue(CutFilling());
            for (var start = sharedFrom; start < frames.Length;)
            {
                var end = Math.Min(frames.Length, start + FullBytes - (start - HeaderBytes) % FullBytes);
                var chunk = budget.Shared.Acquire(frames[start..end]);
                _full.Enqueue(new(chunk.Bytes, chunk.Bytes.Length, chunk));
                start = end;
            }
            return true;
        }
    }

    /// <summary>
    /// Sends the given bytes without copying them, provided that all previously queued data can be sent first. Returns the number of bytes
    /// that the socket accepted.
    /// </summary>
    private int SendDirectly(ReadOnlySpan<byte> bytes)
    {
        Flush();
        lock (_gate)
            try
            {
                var sent = _sending || _over || _ending ? 0 : transport.TrySend(bytes);
                HostMeters.BytesSent.Add(sent);
                return sent;
            }
            catch (Exception e) when (Transport.IsEnd(e))
            {
                return 0;   // the next flush fails as well, and ends the output
            }
    }

    private async Task SendRest(byte[] buffer, int sent, int length)
    {
        try
        {
            do
            {
                budget.Waiting.Add(_node ??= new(this));
                while (sent < length)
                {
                    sent += await transport.Send(buffer.AsMemory(sent, length - sent));
                    Progressed?.Invoke();
                }
                sent = 0;
            }
            while (Next(ref buffer, ref length));
        }
        catch (Exception)
        {
            Break(buffer);   // Catch every exception, because the TLS library throws its own exception types after a corrupt record.
        }
    }

    /// <summary>Continues after a buffer was sent. Returns the next buffer, or false if nothing is left to send.</summary>
    private bool Next(ref byte[] buffer, ref int length)
    {
        Recycle(buffer);
        HostMeters.BytesSent.Add(length);
        int sent;
        bool more, isLast;
        lock (_gate)
        {
            sent = ReleaseTaken();
            more = _sending = HasMore;
            isLast = !more && _ending && !_over;
            _over |= isLast;
            if (more)
                (buffer, length) = Take();
            else
                budget.Waiting.Remove(_node);
            if (!more && _full.Capacity > SegmentsKept)
                _full.TrimExcess();
        }
        Settle(sent);
        if (isLast)
            _ = CloseTransport();
        return more;
    }

    /// <summary>Ends the output after a failed send. The connection's receive loop notices the failure on its own.</summary>
    private void Break(byte[] buffer)
    {
        Recycle(buffer);
        budget.Waiting.Remove(_node);
        lock (_gate)
        {
            _over = true;
            _sending = false;
            Forget();
        }
        _ = CloseTransport();
    }

    private async Task CloseTransport()
    {
        await transport.Shutdown();
        Ended();
    }

    /// <summary>Releases the budget held by the segment being sent, and returns its length. A repeated call releases nothing.</summary>
    private int ReleaseTaken()
    {
        var bytes = _taken.Length;
        budget.CountOverhead(-transport.MemoryToSend(bytes));
        Release(_taken);
        _taken = Segment.Empty;
        return bytes;
    }

    private void Settle(int bytes)
    {
        var left = Interlocked.Add(ref _unsentBytes, -bytes);
        // Detect the end of congestion from the result of the atomic subtraction. A separate read could race with an append and miss the
        // transition, so Drained would not be called and the client would wait forever.
        if (left <= budget.Congestion && left + bytes > budget.Congestion)
            Drained();
    }

    private bool HasMore => _full.Count > 0 || _filled > 0;

    private (byte[] Buffer, int Length) Take()
    {
        _taken = _full.TryDequeue(out var full) ? full : CutFilling();
        _sharedInFlight = _taken.Shared?.Bytes;
        budget.CountOverhead(transport.MemoryToSend(_taken.Length));
        return (_taken.Buffer, _taken.Length);
    }

    private Segment CutFilling()
    {
        var segment = new Segment(_filling, _filled);
        _filling = [];
        _filled = 0;
        return segment;
    }

    /// <summary>Gives the memory of a segment back to the budget.</summary>
    private void Release(in Segment segment)
    {
        budget.Give(segment.Length);
        budget.CountOverhead(-segment.UnusedBytes);
        if (segment.Shared is { } shared)
            budget.Shared.Release(shared);
    }

    /// <summary>Returns the given buffer to the array pool after its send, unless it is a shared chunk.</summary>
    private void Recycle(byte[] buffer)
    {
        if (buffer != _sharedInFlight)
            ArrayPool<byte>.Shared.Return(buffer);
        _sharedInFlight = null;
    }

    private void Forget()
    {
        Settle(ReleaseTaken());
        if (_filled > 0)
            _full.Enqueue(CutFilling());
        while (_full.TryDequeue(out var segment))
        {
            if (segment.Shared is null)
                ArrayPool<byte>.Shared.Return(segment.Buffer);
            Release(segment);
            Settle(segment.Length);
        }
    }

    private void Fill(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_filled == FullBytes)
                _full.Enqueue(CutFilling());
            var unusedBefore = new Segment(_filling, _filled).UnusedBytes;
            var part = Math.Min(bytes.Length, FullBytes - _filled);
            if (_filling.Length - _filled < part)
                Grow(part);
            bytes[..part].CopyTo(_filling.AsSpan(_filled));
            _filled += part;
            budget.CountOverhead(new Segment(_filling, _filled).UnusedBytes - unusedBefore);
            bytes = bytes[part..];
        }
    }

    private void Grow(int bytes)
    {
        var larger = ArrayPool<byte>.Shared.Rent(Math.Min(FullBytes, Math.Max(Math.Max(FirstBytes, _filled + bytes), _filling.Length * 2)));
        _filling.AsSpan(0, _filled).CopyTo(larger);
        if (_filling.Length > 0)
            ArrayPool<byte>.Shared.Return(_filling);
        _filling = larger;
    }

    /// <summary>A piece of queued output: either the filled part of a pooled buffer, or a chunk shared with other clients.</summary>
    private readonly record struct Segment(byte[] Buffer, int Length, SharedChunks.Chunk? Shared = null)
    {
        public static readonly Segment Empty = new([], 0);

        /// <summary>
        /// The unused buffer space to charge to the output budget. It is zero for the smallest buffer, which the fixed per-connection
        /// memory cost already covers.
        /// </summary>
        public int UnusedBytes => Buffer.Length > FirstBytes ? Buffer.Length - Length : 0;
    }
}
