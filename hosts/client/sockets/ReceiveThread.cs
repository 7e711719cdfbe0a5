using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Quorate;

/// <summary>The thread that receives for all clients of a process on Linux. It waits in an epoll instance, and never ends.</summary>
/// <remarks>Sockets are level-triggered, and each gets one receive in a round. So no receive is in vain, and all take turns.</remarks>
internal static partial class ReceiveThread
{
    private const int CloseOnExec = 0x80000, Add = 1, Readable = 1, EventsMax = 256;

    /// <summary>The length of an epoll_event in words of 32 bits. Its last two words are our data. Only x86 has no padding.</summary>
    private static readonly int EventLength = RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 3 : 4;

    private static readonly Lock Gate = new();

    // By number, not by descriptor: an event may still be on its way when another socket has got the descriptor.
    private static readonly ConcurrentDictionary<int, PolledStream> Streams = new();
    private static int _epoll = -1;

    /// <summary>Begins to receive for a stream. Returns false if the system has no room for that.</summary>
    public static bool TryWatch(PolledStream stream, Socket socket)
    {
        if (!TryStart())
            return false;
        Streams[stream.Number] = stream;
        // The data begin in the second word on x86, and in the third word elsewhere. Repeating them fits both layouts.
        var descriptor = (int)socket.SafeHandle.DangerousGetHandle();
        return EpollControl(_epoll, Add, descriptor, [Readable, stream.Number, stream.Number, stream.Number]) == 0;
    }

    /// <summary>Forgets a stream whose socket is closed. The system has removed that from the epoll instance.</summary>
    public static void Forget(PolledStream stream) => Streams.TryRemove(stream.Number, out _);

    private static bool TryStart()
    {
        lock (Gate)
        {
            if (_epoll >= 0)
                return true;
            _epoll = EpollCreate(CloseOnExec);
            if (_epoll < 0)
                return false;
            OwnThreads.Start("Quorate receive", Run);
            return true;
        }
    }

    private static void Run()
    {
        var events = new int[EventsMax * EventLength];
        while (true)
        {
            var ready = EpollWait(_epoll, events, EventsMax, Timeout.Infinite);   // negative after a signal
            for (var i = 1; i <= ready; i++)
                Receive(events[i * EventLength - 1]);
        }
    }

    // Not inlined, so that the waiting thread keeps no closed client alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Receive(int number)
    {
        if (Streams.TryGetValue(number, out var stream))
            stream.CompleteRead();
    }

    [LibraryImport("libc", EntryPoint = "epoll_create1")]
    private static partial int EpollCreate(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl")]
    private static partial int EpollControl(int epoll, int operation, int descriptor, ReadOnlySpan<int> epollEvent);

    [LibraryImport("libc", EntryPoint = "epoll_wait")]
    private static partial int EpollWait(int epoll, Span<int> events, int count, int milliseconds);
}
