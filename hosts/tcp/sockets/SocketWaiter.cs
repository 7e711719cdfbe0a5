namespace Quorate.Hosts.Tcp;

/// <summary>Waits on sockets without registering them with .NET's epoll. One thread serves the whole process. Linux only.</summary>
/// <remarks>
/// After a single async .NET wait on a socket, every later packet wakes .NET's polling thread, no matter who receives it. This class
/// unregisters the socket after each wait. Continuations run on its thread, and must not block.
/// </remarks>
internal static class SocketWaiter
{
    private const int EventsMax = 64;

    /// <summary>
    /// The pending waits, keyed by a unique token. The file descriptor cannot be the key, because it may have been reused for another
    /// socket by the time its event is handled.
    /// </summary>
    private static readonly ConcurrentDictionary<int, TaskCompletionSource> Waits = new();

    private static object? _starting;
    private static SafeFileHandle? _epoll;
    private static int _lastToken;

    /// <summary>Waits until a socket is readable or writable, or has failed. A socket can have one wait at a time.</summary>
    /// <param name="socket">The socket.</param>
    /// <param name="mode">Whether to wait until the socket is readable or writable.</param>
    /// <param name="cancel">Ends the wait. Closing the socket does not.</param>
    public static async Task Wait(Socket socket, SelectMode mode, CancellationToken cancel)
    {
        var epoll = LazyInitializer.EnsureInitialized(ref _epoll, ref _starting, Start);
        var token = Interlocked.Increment(ref _lastToken);
        var ready = Waits[token] = new();
        try
        {
            if (Epoll.AddOnce(epoll, socket.SafeHandle, token, mode) < 0)
                throw new SocketException();
            await ready.Task.WaitAsync(cancel);
        }
        finally
        {
            Waits.TryRemove(token, out _);
            Unwatch(epoll, socket);
        }
    }

    /// <summary>Connects the given socket like <c>Socket.ConnectAsync</c>, but without registering it with .NET's epoll.</summary>
    public static async ValueTask Connect(Socket socket, IPEndPoint endpoint, CancellationToken cancel)
    {
        var error = BeginConnect(socket, endpoint);
        if (error is SocketError.WouldBlock or SocketError.InProgress)
        {
            await Wait(socket, SelectMode.SelectWrite, cancel);
            error = (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        }
        if (error != SocketError.Success)
            throw new SocketException((int)error);
        socket.Blocking = true;   // NetworkStream requires a blocking socket
    }

    private static SocketError BeginConnect(Socket socket, IPEndPoint endpoint)
    {
        socket.Blocking = false;
        try
        {
            socket.Connect(endpoint);
            return SocketError.Success;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
    }

    private static void Unwatch(SafeFileHandle epoll, Socket socket)
    {
        try
        {
            _ = Epoll.Delete(epoll, socket.SafeHandle);
        }
        catch (ObjectDisposedException)
        {
            // Closing the socket has already removed it from the epoll set.
        }
    }

    private static SafeFileHandle Start()
    {
        var descriptor = Epoll.Create();
        if (descriptor < 0)
            throw new SocketException();
        var epoll = new SafeFileHandle(descriptor, ownsHandle: true);
        new Thread(() => Run(epoll)) { IsBackground = true, Name = "quorate waits" }.UnsafeStart();
        return epoll;
    }

    private static void Run(SafeFileHandle epoll)
    {
        var events = new int[EventsMax * Epoll.EventLength];
        while (true)
        {
            var count = Epoll.Wait(epoll, events, Timeout.Infinite);   // negative if interrupted by a signal (EINTR)
            for (var i = 0; i < count; i++)
                if (Waits.TryGetValue(Epoll.TokenOf(events, i), out var ready))
                    ready.TrySetResult();
        }
    }
}
