namespace Quorate.Hosts.Tcp;

/// <summary>The buffers that Linux keeps for a TCP socket. They lie outside of the process, but count for its container.</summary>
/// <remarks>Errors are ignored: the socket may be closed already, and a sandbox may not know an option.</remarks>
internal sealed partial class SystemBuffers(Socket socket)
{
    /// <summary>
    /// The limit on unsent bytes in the socket (TCP_NOTSENT_LOWAT). Bytes in flight do not count, so distant clients keep their throughput.
    /// </summary>
    private const int UnsentBytesMax = 32 << 10;

    /// <summary>The memory of a receive buffer at first. It holds the largest TLS record.</summary>
    public const int SmallReceiveBytes = 16 << 10;

    /// <summary>The memory of a receive buffer that has grown.</summary>
    public const int LargeReceiveBytes = 256 << 10;

    /// <summary>The maximum size of a receive buffer that has shrunk again. It is enough for jumbo frames.</summary>
    private const int ShrunkReceiveBytesMax = 64 << 10;

    /// <summary>The segments that a shrunk buffer holds. The system offers only a part of a buffer as the window.</summary>
    private const int ShrunkSegments = 4;

    private const int SocketLevel = 1, ReceiveBuffer = 8, Linger = 13, MemoryInfo = 55, BufferLock = 72, OnlySendBuffer = 1;
    private const int TcpLevel = 6, SegmentSize = 2, WindowClamp = 10, UserTimeout = 18, NotSentLowWater = 25;

    /// <summary>The places of SK_MEMINFO_RMEM_ALLOC and SK_MEMINFO_WMEM_QUEUED in the answer to <see cref="MemoryInfo"/>.</summary>
    private const int ReceivedAt = 0, QueuedAt = 5;

    /// <summary>The memory of the bytes that the peer has not acknowledged, as last measured.</summary>
    public int SendBytes { get; private set; }

    /// <summary>The memory of the bytes that this process has not received, as last measured.</summary>
    public int ReceiveBytes { get; private set; }

    /// <summary>When a measurement last found the send buffer empty or smaller than before.</summary>
    public Instant ProgressAt { get; private set; }

    /// <summary>The bytes that were sent or received since the last measurement.</summary>
    public long UnmeasuredBytes { get; set; }

    /// <summary>Whether the socket is among those that are measured.</summary>
    public bool IsWatched { get; set; }

    /// <summary>
    /// Keeps a slow client's replies in the process, where identical ones are shared, rather than in the OS. Accepted sockets inherit this.
    /// </summary>
    public static void LimitUnsent(Socket listener) => Set(listener, TcpLevel, NotSentLowWater, [UnsentBytesMax]);

    /// <summary>Gives the sockets of a listener a small receive buffer, since they take bytes even before they are accepted.</summary>
    public static void LimitUnread(Socket listener)
    {
        KeepReceiveBufferSmall(listener);
        Set(listener, SocketLevel, BufferLock, [OnlySendBuffer]);   // otherwise the handshake would allow no window above 64 KiB
    }

    /// <summary>Keeps the system from growing the receive buffer of a socket. Linux doubles the size that it is given.</summary>
    public static void KeepReceiveBufferSmall(Socket socket) => Set(socket, SocketLevel, ReceiveBuffer, [SmallReceiveBytes / 2]);

    /// <summary>Enlarges the receive buffer and the TCP window.</summary>
    public void GrowReceiveBuffer()
    {
        Set(socket, SocketLevel, ReceiveBuffer, [LargeReceiveBytes / 2]);
        Set(socket, TcpLevel, WindowClamp, [LargeReceiveBytes]);
    }

    /// <summary>Returns whether the segments are too large for a shrunk buffer, as over loopback.</summary>
    public bool HasLargeSegments() => ShrunkReceiveBytes() > ShrunkReceiveBytesMax;

    /// <summary>Makes the receive buffer small again. Returns false if it holds unread bytes, whose memory would stay in use.</summary>
    /// <remarks>TCP cannot take back a window. If the peer still fills the old one, the system drops packets, which are resent.</remarks>
    public bool TryShrinkReceiveBuffer()
    {
        if (ReadMemory().Received > 0)
            return false;
        Set(socket, SocketLevel, ReceiveBuffer, [Math.Min(ShrunkReceiveBytes(), ShrunkReceiveBytesMax) / 2]);
        return true;
    }

    /// <summary>Limits how long the system keeps bytes that the peer does not take. They would outlast the socket by minutes.</summary>
    public void DropUnsentAfter(TimeSpan timeout) => Set(socket, TcpLevel, UserTimeout, [(int)timeout.TotalMilliseconds]);

    /// <summary>Makes closing the socket send a reset, which frees its buffers immediately.</summary>
    public void DropUnsentAtClose() => Set(socket, SocketLevel, Linger, [1, 0]);

    /// <summary>Reads the current buffer usage from the OS. It is zero for a closed socket.</summary>
    public void Measure(Instant now)
    {
        var (queued, received) = ReadMemory();
        if (SendBytes == 0 || queued < SendBytes)
            ProgressAt = now;
        SendBytes = queued;
        ReceiveBytes = received;
        UnmeasuredBytes = 0;
    }

    /// <summary>
    /// Returns the smallest buffer that does not stall the peer. Once a peer has seen a large window, it waits for a timer before each send
    /// into a window that is smaller than a segment.
    /// </summary>
    private int ShrunkReceiveBytes()
    {
        Span<int> segmentBytes = stackalloc int[1];
        Get(TcpLevel, SegmentSize, segmentBytes);
        return Math.Max(SmallReceiveBytes, ShrunkSegments * segmentBytes[0]);
    }

    private (int Queued, int Received) ReadMemory()
    {
        Span<int> info = stackalloc int[QueuedAt + 1];
        Get(SocketLevel, MemoryInfo, info);
        return (info[QueuedAt], info[ReceivedAt]);
    }

    private void Get(int level, int name, Span<int> info)
    {
        var length = info.Length * sizeof(int);
        try
        {
            if (socket.SafeHandle.IsClosed || GetOption(socket.SafeHandle, level, name, info, ref length) != 0)
                info.Clear();
        }
        catch (ObjectDisposedException)
        {
            info.Clear();
        }
    }

    private static void Set(Socket socket, int level, int name, ReadOnlySpan<int> value)
    {
        try
        {
            if (!socket.SafeHandle.IsClosed)
                _ = SetOption(socket.SafeHandle, level, name, value, value.Length * sizeof(int));
        }
        catch (ObjectDisposedException)
        {
            // Another thread has just closed it.
        }
    }

    [LibraryImport("libc", EntryPoint = "getsockopt")]
    private static partial int GetOption(SafeSocketHandle socket, int level, int name, Span<int> value, ref int length);

    [LibraryImport("libc", EntryPoint = "setsockopt")]
    private static partial int SetOption(SafeSocketHandle socket, int level, int name, ReadOnlySpan<int> value, int length);
}
