using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Quorate.Hosts;

/// <summary>
/// Wraps Linux's epoll calls. Each descriptor is registered with an integer token, which identifies it in the events that <c>Wait</c>
/// returns.
/// </summary>
/// <remarks>A negative result is a failure. Every call except <c>Wait</c> saves errno as the last P/Invoke error.</remarks>
internal static partial class Epoll
{
    public const int CloseOnExec = 0x80000;

    private const int AddOperation = 1, DeleteOperation = 2, Readable = 1, Writable = 4, OneShot = 1 << 30, EdgeTriggered = 1 << 31;

    /// <summary>The length of an epoll_event in words of 32 bits. Only x86 has no padding between its flags and its data.</summary>
    public static readonly int EventLength = RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 3 : 4;

    /// <summary>Creates an epoll instance, and returns its file descriptor.</summary>
    public static int Create() => EpollCreate(CloseOnExec);

    /// <summary>Begins to watch whether a descriptor is readable.</summary>
    public static int Add(SafeFileHandle epoll, int descriptor, int token, bool isEdgeTriggered = false)
    {
        var flags = isEdgeTriggered ? Readable | EdgeTriggered : Readable;
        // The data field begins in the second word on x86, and in the third word elsewhere. Repeating the token fits both layouts.
        return EpollControl(epoll, AddOperation, descriptor, [flags, token, token, token]);
    }

    /// <summary>
    /// Registers the given socket for a single notification (EPOLLONESHOT) that it is readable or writable, as <paramref name="mode"/>
    /// selects.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The socket is closed.</exception>
    public static int AddOnce(SafeFileHandle epoll, SafeSocketHandle socket, int token, SelectMode mode)
    {
        var flags = mode == SelectMode.SelectWrite ? Writable : Readable;
        return EpollControl(epoll, AddOperation, socket, [flags | OneShot, token, token, token]);
    }

    /// <summary>Stops watching a socket.</summary>
    /// <exception cref="ObjectDisposedException">The socket is closed.</exception>
    public static int Delete(SafeFileHandle epoll, SafeSocketHandle socket) => EpollControl(epoll, DeleteOperation, socket, [0, 0, 0, 0]);

    /// <summary>Stops watching a descriptor, which must still be open.</summary>
    public static int Delete(SafeFileHandle epoll, int descriptor) => EpollControl(epoll, DeleteOperation, descriptor, [0, 0, 0, 0]);

    /// <summary>
    /// Waits for events, and returns how many were written to <paramref name="events"/>. Returns -1 if a signal interrupts the wait.
    /// </summary>
    public static int Wait(SafeFileHandle epoll, Span<int> events, int milliseconds) =>
        EpollWait(epoll, events, events.Length / EventLength, milliseconds);

    /// <summary>Returns the token of an event that <see cref="Wait"/> has written. It is the last word of the event.</summary>
    public static int TokenOf(ReadOnlySpan<int> events, int index) => events[(index + 1) * EventLength - 1];

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int EpollCreate(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int EpollControl(SafeFileHandle epoll, int operation, int descriptor, ReadOnlySpan<int> epollEvent);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int EpollControl(SafeFileHandle epoll, int operation, SafeSocketHandle socket, ReadOnlySpan<int> epollEvent);

    [LibraryImport("libc", EntryPoint = "epoll_wait")]
    private static partial int EpollWait(SafeFileHandle epoll, Span<int> events, int count, int milliseconds);
}
