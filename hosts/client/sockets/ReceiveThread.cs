using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;
using Quorate.Hosts;

namespace Quorate;

/// <summary>The thread that receives for all clients of a process on Linux. It waits in an epoll instance, and never ends.</summary>
/// <remarks>
/// Sockets are level-triggered, and each ready socket gets one receive call per round. This is fair, and avoids calls that would only
/// return EAGAIN.
/// </remarks>
internal static class ReceiveThread
{
    private const int EventsMax = 256;

    private static readonly Lock Gate = new();

    // Keyed by stream number, because a file descriptor can be reused while an event for the old socket is still pending.
    private static readonly ConcurrentDictionary<int, PolledStream> Streams = new();
    private static SafeFileHandle? _epoll;

    /// <summary>Starts receiving for a stream. Returns false if epoll fails, for example at a resource limit.</summary>
    public static bool TryWatch(PolledStream stream, Socket socket)
    {
        if (StartOnce() is not { } epoll)
            return false;
        Streams[stream.Number] = stream;
        return Epoll.Add(epoll, (int)socket.SafeHandle.DangerousGetHandle(), token: stream.Number) == 0;
    }

    /// <summary>Forgets a stream whose socket is closed. Linux has already removed the socket from the epoll instance.</summary>
    public static void Forget(PolledStream stream) => Streams.TryRemove(stream.Number, out _);

    /// <summary>Starts the thread if it is not running. Returns its epoll instance, or null if none can be created.</summary>
    private static SafeFileHandle? StartOnce()
    {
        lock (Gate)
        {
            if (_epoll is not null)
                return _epoll;
            var descriptor = Epoll.Create();
            if (descriptor < 0)
                return null;
            _epoll = new(descriptor, ownsHandle: false);   // the instance lasts as long as the process
            OwnThreads.Start("Quorate receive", static () => Run(_epoll));
            return _epoll;
        }
    }

    private static void Run(SafeFileHandle epoll)
    {
        var events = new int[EventsMax * Epoll.EventLength];
        while (true)
        {
            var ready = Epoll.Wait(epoll, events, Timeout.Infinite);   // negative after a signal
            for (var i = 0; i < ready; i++)
                Receive(Epoll.TokenOf(events, i));
        }
    }

    // Not inlined, so that no stack reference keeps a closed client alive while the thread waits in epoll.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Receive(int number)
    {
        if (Streams.TryGetValue(number, out var stream))
            stream.CompleteRead();
    }
}
