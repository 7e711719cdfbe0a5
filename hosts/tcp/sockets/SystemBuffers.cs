namespace Quorate.Hosts.Tcp;

/// <summary>
/// Measures and limits the buffers that Linux keeps for a TCP socket. They are not process memory, but count toward the container's memory
/// limit.
/// </summary>
/// <remarks>Errors are ignored: the socket may be closed already, and a sandbox may not know an option.</remarks>
internal sealed partial class SystemBuffers(Socket socket)
{
    /// <summary>
    /// The limit on unsent bytes in the socket (TCP_NOTSENT_LOWAT). Bytes in flight do not count, so distant clients keep their throughput.
    /// </summary>
    private const int UnsentBytesMax = 32 << 10;

    /// <summary>The initial size of a socket's receive buffer, chosen to hold the largest TLS record.</summary>
    public const int SmallReceiveBytes = 16 << 10;

    /// <summary>The size of a socket's receive buffer after it has been enlarged.</summary>
    public const int LargeReceiveBytes = 256 << 10;

    /// <summary>The maximum size of a receive buffer that has shrunk again. It is enough for jumbo frames.</summary>
    private const int ShrunkReceiveBytesMax = 64 << 10;

    /// <summary>
    /// How many TCP segments a shrunk receive buffer must hold. It needs several, because Linux advertises only part of the buffer as the
    /// receive window.
    /// </summary>
    private const int ShrunkSegments = 4;

    private const int SocketLevel = 1, ReceiveBuffer = 8, Linger = 13, MemoryInfo = 55, BufferLock = 72, OnlySendBuffer = 1;
    private const int TcpLevel = 6, SegmentSize = 2, WindowClamp = 10, UserTimeout = 18, NotSentLowWater = 25;

    /// <summary>The indexes of SK_MEMINFO_RMEM_ALLOC and SK_MEMINFO_WMEM_QUEUED in the array that SO_MEMINFO returns.</summary>
    private const int ReceivedAt = 0, QueuedAt = 5;

    /// <summary>The send buffer's memory use at the last measurement: data that the peer has not acknowledged yet.</summary>
    public int SendBytes { get; private set; }

    /// <summary>The receive buffer's memory use at the last measurement: data that this process has not read yet.</summary>
    public int ReceiveBytes { get; private set; }

    /// <summary>When a measurement last found the send buffer empty or smaller than before.</summary>
    public Instant ProgressAt { get; private set; }

    /// <summary>The bytes that were sent or received since the last measurement.</summary>
    public long UnmeasuredBytes { get; set; }

    /// <summary>Whether <c>SocketMemory</c> currently includes this socket in its measurements.</summary>
    public bool IsWatched { get; set; }

    /// <summary>
    /// Limits the unsent data that the OS buffers for each socket accepted from the given listener. A slow client's replies then stay in
    /// this process, which stores identical replies only once.
    /// </summary>
    public static void LimitUnsent(Socket listener) => Set(listener, TcpLevel, NotSentLowWater, [UnsentBytesMax]);

    /// <summary>
    /// Gives the listener's connections a small receive buffer. It must be set on the listener, because a connection buffers incoming data
    /// even before it is accepted.
    /// </summary>
    public static void LimitUnread(Socket listener)
    {
        KeepReceiveBufferSmall(listener);
        // Unlock the receive buffer size again (SO_BUF_LOCK). Otherwise the TCP handshake would negotiate a window scale that allows no
        // window above 64 KiB.
        Set(listener, SocketLevel, BufferLock, [OnlySendBuffer]);
    }

    /// <summary>
    /// Fixes the given socket's receive buffer at the small size, which disables autotuning. The value is halved because Linux doubles
    /// SO_RCVBUF.
    /// </summary>
    public static void KeepReceiveBufferSmall(Socket socket) => Set(socket, SocketLevel, ReceiveBuffer, [SmallReceiveBytes / 2]);

    /// <summary>Enlarges the receive buffer and the TCP window.</summary>
    public void GrowReceiveBuffer()
    {
        Set(socket, SocketLevel, ReceiveBuffer, [LargeReceiveBytes / 2]);
        Set(socket, TcpLevel, WindowClamp, [LargeReceiveBytes]);
    }

    /// <summary>Returns whether the connection's TCP segments are too large for a shrunk receive buffer, as they are on loopback.</summary>
    public bool HasLargeSegments() => ShrunkReceiveBytes() > ShrunkReceiveBytesMax;

    /// <summary>Makes the receive buffer small again. Returns false if it holds unread bytes, whose memory would stay in use.</summary>
    /// <remarks>
    /// TCP cannot retract a window that it has advertised. If the peer fills the old, larger window, the OS drops the excess packets, and
    /// the peer retransmits them.
    /// </remarks>
    public bool TryShrinkReceiveBuffer()
    {
        if (ReadMemory().Received > 0)
            return false;
        Set(socket, SocketLevel, ReceiveBuffer, [Math.Min(ShrunkReceiveBytes(), ShrunkReceiveBytesMax) / 2]);
        return true;
    }

    /// <summary>
    /// Limits how long the OS keeps outgoing data that the peer does not accept (TCP_USER_TIMEOUT). By default, that data stays in memory
    /// for minutes after the socket is closed.
    /// </summary>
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
    /// Returns the smallest receive buffer size that does not stall the sender. The window must fit a whole TCP segment: a sender that has
    /// once seen a large window waits for a timer before each send into a window smaller than a segment.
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
            // Another thread has just closed the socket.
        }
    }

    [LibraryImport("libc", EntryPoint = "getsockopt")]
    private static partial int GetOption(SafeSocketHandle socket, int level, int name, Span<int> value, ref int length);

    [LibraryImport("libc", EntryPoint = "setsockopt")]
    private static partial int SetOption(SafeSocketHandle socket, int level, int name, ReadOnlySpan<int> value, int length);
}
