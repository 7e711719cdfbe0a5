namespace Quorate.Hosts.Tcp;

/// <summary>An epoll instance of Linux, in which the kernel thread waits for the sockets of clients and for other threads.</summary>
/// <remarks>
/// One thread then receives a request, runs its batch and sends the reply. Sockets are level-triggered, and each gets one receive in a
/// round. So no receive is in vain, and no client can keep the thread.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "A thread may wake the poller after its end: a finalizer frees the eventfd.")]
internal sealed partial class SocketPoller
{
    private const int CloseOnExec = 0x80000, Add = 1, Delete = 2, Readable = 1, EdgeTriggered = 1 << 31, NoSocket = -1;
    private const int FinishingMilliseconds = 100;

    /// <summary>The length of the data at the end of an epoll_event, in words of 32 bits.</summary>
    private const int DataLength = 2;

    /// <summary>The length of an epoll_event in words of 32 bits. Its last two words are our data. Only x86 has no padding.</summary>
    private static readonly int EventLength = RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 3 : 4;

    private readonly object _gate = new();
    private readonly SafeFileHandle _epoll = new(Checked(EpollCreate(CloseOnExec)), ownsHandle: true);
    private readonly SafeFileHandle _wakeUp = new(Checked(EventFd(0, CloseOnExec)), ownsHandle: true);
    private PolledTransport?[] _byDescriptor = [];
    private int[] _events = [];
    private int _watched, _ready;

    /// <summary>Creates the instance. Each write to an edge-triggered eventfd ends a wait, so the poller never reads it.</summary>
    public SocketPoller() => Control(Add, (int)_wakeUp.DangerousGetHandle(), Readable | EdgeTriggered, NoSocket);

    /// <summary>Waits for bytes or for <see cref="Wake"/>. May end early. Kernel thread only.</summary>
    public void Wait(int milliseconds)
    {
        // Room for all sockets: a ping that stayed in its socket would be missing in the backlog, and its session might expire.
        if (_events.Length <= _watched * EventLength)
            _events = new int[2 * (_watched + 1) * EventLength];
        _ready = EpollWait(_epoll, _events, _events.Length / EventLength, milliseconds);
    }

    /// <summary>Completes the receives of the sockets that the last wait has found. Kernel thread only.</summary>
    public void Receive()
    {
        for (var i = 0; i < _ready; i++)
        {
            var endOfEvent = (i + 1) * EventLength;
            var descriptor = _events[endOfEvent - DataLength];
            if (descriptor != NoSocket)
                Volatile.Read(ref _byDescriptor)[descriptor]?.OnReadable();
        }
    }

    /// <summary>Ends the current wait, or else the next one.</summary>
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
            Control(Add, descriptor, Readable, descriptor);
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
            Control(Delete, descriptor, 0, 0);
            _byDescriptor[descriptor] = null;
            _watched--;
        }
    }

    /// <summary>Serves the remaining sockets until they end, since a receive loop must see the end of its connection.</summary>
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

    private void Control(int operation, int descriptor, int events, int data)
    {
        // The data begin in the second word on x86, and in the third word elsewhere. Repeating them fits both layouts.
        Checked(EpollControl(_epoll, operation, descriptor, [events, data, data, data]));
    }

    private static int Checked(int result) => result >= 0 ? result : throw new SocketException();

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int EpollCreate(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int EpollControl(SafeFileHandle epoll, int operation, int descriptor, ReadOnlySpan<int> epollEvent);

    [LibraryImport("libc", EntryPoint = "epoll_wait")]
    private static partial int EpollWait(SafeFileHandle epoll, Span<int> events, int count, int milliseconds);

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int EventFd(uint count, int flags);

    [LibraryImport("libc", EntryPoint = "eventfd_write")]
    private static partial int EventFdWrite(SafeFileHandle eventFd, ulong count);
}
