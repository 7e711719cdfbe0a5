namespace Quorate.Hosts.Tcp;

/// <summary>
/// A Linux epoll instance, in which the kernel thread waits for data from clients and peers, and for wake-ups from other threads.
/// </summary>
/// <remarks>
/// This lets a single thread receive a request, run its batch and send the reply. Sockets are level-triggered, and each client gets one
/// receive per round. So no system call is wasted on an empty socket, and no client can monopolize the thread.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "A thread may wake the poller after its end: a finalizer frees the eventfd.")]
internal sealed partial class SocketPoller
{
    private const int NoSocket = -1;
    private const int FinishingMilliseconds = 100;

    private readonly object _gate = new();
    private readonly SafeFileHandle _epoll = new(Checked(Epoll.Create()), ownsHandle: true);
    private readonly SafeFileHandle _wakeUp = new(Checked(EventFd(0, Epoll.CloseOnExec)), ownsHandle: true);
    private PolledTransport?[] _byDescriptor = [];
    private int[] _events = [];
    private int _watched, _ready;

    /// <summary>
    /// Registers the wake-up eventfd as edge-triggered. Every write to it then ends a wait, so it never has to be read and reset.
    /// </summary>
    public SocketPoller() => Checked(Epoll.Add(_epoll, (int)_wakeUp.DangerousGetHandle(), token: NoSocket, isEdgeTriggered: true));

    /// <summary>
    /// Waits until a socket is readable, <see cref="Wake"/> is called, or the timeout elapses. May return early. Kernel thread only.
    /// </summary>
    public void Wait(int milliseconds)
    {
        // Make the array large enough for an event from every socket. Otherwise a client's ping could be left unread in its socket, and its
        // session might expire.
        if (_events.Length <= _watched * Epoll.EventLength)
            _events = new int[2 * (_watched + 1) * Epoll.EventLength];
        _ready = Epoll.Wait(_epoll, _events, milliseconds);
    }

    /// <summary>Completes the pending receives of the sockets that the last wait reported as readable. Kernel thread only.</summary>
    public void Receive()
    {
        for (var i = 0; i < _ready; i++)
        {
            var descriptor = Epoll.TokenOf(_events, i);
            if (descriptor != NoSocket)
                Volatile.Read(ref _byDescriptor)[descriptor]?.OnReadable();
        }
    }

    /// <summary>Wakes the polling thread. If it is not waiting, its next wait returns immediately.</summary>
    public void Wake() => _ = EventFdWrite(_wakeUp, 1);

    /// <summary>Begins to watch a socket. Returns false after <see cref="Finish"/>.</summary>
    public bool TryWatch(int descriptor, PolledTransport transport)
    {
        lock (_gate)
        {
            if (_epoll.IsClosed)
                return false;
            if (descriptor >= _byDescriptor.Length)
                Array.Resize(ref _byDescriptor, 2 * descriptor + 1);
            Checked(Epoll.Add(_epoll, descriptor, token: descriptor));
            // The socket is level-triggered, so an event that comes before this assignment is reported again.
            _byDescriptor[descriptor] = transport;
            _watched++;
            return true;
        }
    }

    /// <summary>Stops watching a socket, which must still be open.</summary>
    public void Unwatch(int descriptor)
    {
        lock (_gate)
        {
            Checked(Epoll.Delete(_epoll, descriptor));
            _byDescriptor[descriptor] = null;
            _watched--;
        }
    }

    /// <summary>
    /// Shuts the poller down. It first keeps polling until no socket is registered, so that every receive loop sees its connection close.
    /// </summary>
    public void Finish()
    {
        while (!CloseIfUnused())
        {
            Wait(FinishingMilliseconds);
            Receive();
        }
    }

    private bool CloseIfUnused()
    {
        lock (_gate)
        {
            if (_watched != 0)
                return false;
            _epoll.Dispose();
            return true;
        }
    }

    private static int Checked(int result) => result >= 0 ? result : throw new SocketException();

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int EventFd(uint count, int flags);

    [LibraryImport("libc", EntryPoint = "eventfd_write")]
    private static partial int EventFdWrite(SafeFileHandle eventFd, ulong count);
}
