using Quorate.Kernel.Wire;

namespace Quorate.Hosts.Tcp;

/// <summary>Reasons for which reading from a connection is paused.</summary>
[Flags]
internal enum PauseReasons : byte
{
    None = 0,
    /// <summary>The kernel's scheduler has paused the connection to apply backpressure.</summary>
    Kernel = 1,
    /// <summary>Too many bytes of the connection's requests are waiting to be processed.</summary>
    QueuedRequests = 2,
    /// <summary>
    /// The client has started sending a large frame, and the kernel has not yet confirmed whether its earlier frames authenticated it.
    /// </summary>
    Login = 4,
    /// <summary>All reasons.</summary>
    All = Kernel | QueuedRequests | Login,
}

/// <summary>
/// A client connection. Its receive loop hands each buffer of complete frames to the kernel thread as a single input, so those frames are
/// not copied, and a burst of requests takes one mailbox entry. Only a trailing partial frame is copied to the next buffer.
/// </summary>
/// <remarks>
/// The loop may run on the thread that polls the sockets, so it never blocks. The connection is released when both the loop and the output
/// (<see cref="SocketOutput"/>) have ended.
/// </remarks>
internal sealed class ClientSocket : ScheduledConnection
{
    private const int ReceiveBytesMin = ReceiveBuffers.SmallBytes;
    private const int ReceiveBytesMax = RequestBudget.ReadAheadBytes;

    /// <summary>Stop reading at this many unprocessed bytes; resume at half.</summary>
    private const int QueuedBytesMax = 64 << 10;

    /// <summary>
    /// The largest frame that a client may send before it has completed required authentication: a SASL packet with a maximum-size token.
    /// </summary>
    private const int LoginFrameBytesMax = RequestHeader.Length + sizeof(int) + SaslExchanges.TokenBytesMax;

    private static readonly byte[] TlsHandshake = [0x16, 0x03];

    private readonly object _gate = new();
    private readonly Transport _transport;
    private readonly SocketInputs _inputs;
    private readonly ClientServices _services;
    private FrameSplitter _splitter;
    private int _receiveBytes = ReceiveBytesMin;
    // The budget charged for large partial requests: Logins until the client has completed required authentication, and otherwise Requests.
    private RequestBudget _budget;
    private RequestBudget.Share? _largeRequest;
    private volatile bool _hasLoggedIn;
    private LargeReceiveBuffers.Claim? _largeReceiveBuffer;
    private Instant _reportsProgressAt = Instant.Origin;   // used only by the sending thread
    private bool _hasAskedWord;
    private PauseReasons _pauseReasons;
    private int _queuedBytes;
    private TaskCompletionSource? _resumed;
    private bool _hasReceivedFrame;
    private volatile bool _isClosing;
    private volatile bool _serverStops;
    private int _directions = 2;

    public ClientSocket(Transport transport, IPEndPoint remote, ReadOnlyMemory<byte> verifiedIdentities, ClientServices services)
        : base(ConnectionId.None)
    {
        _transport = transport;
        _inputs = new(transport, services.Mailbox);
        _services = services;
        _budget = services.Logins ?? services.Requests;
        _splitter = new(services.FrameBytesMax);
        Remote = remote;
        TlsIdentities = verifiedIdentities;
        Output = new(transport, services.Budget)
        {
            Drained = OnDrained,
            Progressed = OnProgressed,
            Ended = EndDirection,
            Evicted = OnRepliesEvicted,
        };
    }

    /// <summary>The client's endpoint. IPv4 addresses mapped to IPv6 are converted back.</summary>
    public IPEndPoint Remote { get; }

    /// <summary>The identities from the TLS certificate, encoded with <see cref="ClientOrigin.WriteIdentity"/>.</summary>
    public ReadOnlyMemory<byte> TlsIdentities { get; }

    /// <summary>The unsent replies.</summary>
    public SocketOutput Output { get; }

    /// <summary>The socket's OS buffers; null where they cannot be measured.</summary>
    public SystemBuffers? SystemBuffers { get; init; }

    /// <summary>Whether reading is paused.</summary>
    public bool IsPaused => Volatile.Read(ref _resumed) is not null;

    /// <summary>
    /// The state of this client's SASL authentication; null before its first SASL packet. It needs no lock, because a client's packets are
    /// evaluated one at a time.
    /// </summary>
    public ISaslExchange? Sasl { get; set; }

    public override bool IsCongested => Output.Congested;

    public override bool IsClosing => _isClosing;

    public override bool IsOutputOver => Output.IsOver;

    /// <summary>
    /// This connection's entry in the admission gate; null after the first reply, or if the connection bypassed the gate.
    /// </summary>
    public PendingSocket? PendingConnection { get; set; }

    /// <summary>Called once, when the connection is released.</summary>
    public Action? Ended { get; set; }

    /// <summary>
    /// How long a closing connection waits for the client to read its last replies. The wait is longer after a four-letter command, because
    /// a person may be reading the output through a pager.
    /// </summary>
    private TimeSpan CloseTimeout => TimeSpan.FromSeconds(_hasAskedWord && !_serverStops ? 20 : 2);

    private bool MustLogIn => _budget == _services.Logins;

    private bool ReadsAhead => _receiveBytes > ReceiveBuffers.UsualBytes;

    /// <summary>Receives until the connection ends.</summary>
    public async Task Run()
    {
        var fault = "";
        if (await _inputs.Deliver(Opened()))
        {
            try
            {
                fault = await Receive();
            }
            catch (Exception e) when (Transport.IsEnd(e))
            {
                // The client has reset the connection. That needs no log line.
            }
            catch (Exception e)
            {
                HostLog.ConnectionBroke(_services.Log, e, Remote);
            }
        }
        if (fault.Length > 0)
            HostLog.ClientRefused(_services.Log, Remote, fault);
        PendingConnection?.Leave(byClient: !_isClosing);
        var closed = QueuedInput.Of(InputKind.ClientClosed, this);
        if (!_services.Mailbox.TryProcessInline([closed]) && !_services.Mailbox.PutUrgent(closed))
            Output.End();
        EndDirection();
    }

    /// <summary>
    /// Tells the admission gate that this connection has received its first reply, which completes its admission. Kernel thread only.
    /// </summary>
    public void EndAdmission()
    {
        PendingConnection?.RecordAnswer();
        PendingConnection = null;
    }

    /// <summary>
    /// Records whether the client has authenticated, and resumes the receive loop, which paused in <c>CheckLogin</c> to wait for that
    /// answer. Kernel thread only.
    /// </summary>
    public void LoginChecked(bool hasLoggedIn)
    {
        _hasLoggedIn = hasLoggedIn;
        SetPaused(PauseReasons.Login, false);
    }

    internal override bool IsEndOnItsWay() => PendingConnection is { } pending && SocketPeek.HasEnded(pending.Socket);

    public override void Pause(bool pause) => SetPaused(Output.IsOver ? PauseReasons.All : PauseReasons.Kernel, pause);

    public override void Release(byte[] buffer)
    {
        Processed(buffer.Length);
        ReceiveBuffers.Return(buffer, ofClient: true);
    }

    /// <summary>
    /// Sets or clears a reason to pause reading. A closing connection is never paused, because its receive loop must keep running to see
    /// the end of the stream and exit.
    /// </summary>
    public void SetPaused(PauseReasons reason, bool isPaused)
    {
        TaskCompletionSource? resumed;
        isPaused &= !Output.IsOver;
        lock (_gate)   // another thread may abort the connection
            resumed = ChangePauseReasons(reason, isPaused && !_isClosing);
        resumed?.SetResult();
    }

    /// <summary>
    /// Subtracts a processed input's <paramref name="bytes"/> from the connection's queued total, and resumes reading once that total has
    /// fallen to half its limit. Kernel thread only.
    /// </summary>
    public void Processed(int bytes)
    {
        TaskCompletionSource? resumed = null;
        lock (_gate)
        {
            _queuedBytes -= bytes;
            if (_queuedBytes <= QueuedBytesMax / 2)
                resumed = ChangePauseReasons(PauseReasons.QueuedRequests, false);
        }
        resumed?.SetResult();
    }

    /// <summary>Closes the connection when all replies are sent, or after a timeout if they are not read. Kernel thread only.</summary>
    /// <param name="stops">Whether the server is stopping. Then a client that does not read is not logged.</param>
    public void Close(bool stops = false)
    {
        _serverStops |= stops;
        _isClosing = true;
        SetPaused(PauseReasons.All, false);
        Output.Flush();
        if (!Output.End())
            _ = EvictLater();
    }

    /// <summary>Resets the connection.</summary>
    public void Abort()
    {
        _isClosing = true;
        SetPaused(PauseReasons.All, false);
        SystemBuffers?.DropUnsentAtClose();
        _transport.Dispose();
    }

    /// <summary>Resets the connection to free its OS socket buffers. Kernel thread only.</summary>
    public void EvictFromSystem()
    {
        HostLog.ClientRefused(_services.Log, Remote, "client sockets are using too much memory in total (quorate.maxClientBytes)");
        Abort();
    }

    /// <summary>
    /// Runs the receive loop until the connection ends. Returns a description of the protocol error that ended it, or an empty string if
    /// there was none.
    /// </summary>
    private async ValueTask<string> Receive()
    {
        var buffer = ReceiveBuffers.Rent(_receiveBytes);
        try
        {
            var filled = 0;
            var received = 0;
            var isLoginChecked = false;   // Whether CheckLogin has already run for the frame that is being received.
            while (true)
            {
                if (Volatile.Read(ref _resumed) is { } resumed)
                    await resumed.Task;
                var needsLargeBuffer = filled == buffer.Length && filled >= ReceiveBuffers.UsualBytes;
                var sendsMuch = needsLargeBuffer || ReadsAhead;
                if (sendsMuch && MustLogIn && !isLoginChecked)
                {
                    if (!await CheckLogin())
                        return "";
                    isLoginChecked = true;
                }
                var exceedsLogin = needsLargeBuffer && BinaryPrimitives.ReadInt32BigEndian(buffer) > LoginFrameBytesMax;
                if (exceedsLogin && MustLogIn && !_isClosing)
                    _ = DiscardAndClose("it sent an oversized request before authenticating");
                if ((sendsMuch || _largeRequest is not null) && !MustLogIn)
                    RequestLargeReceiveBuffer(received);
                if (filled == buffer.Length)
                    buffer = ReceiveBuffers.Double(buffer, ofClient: true);
                // Eviction has already released this connection's share of the budget, so do not charge a closing connection again.
                if (!_isClosing)
                    ChargeBuffer(buffer.Length);
                received = await _inputs.Receive(buffer.AsMemory(filled));
                if (received == 0)
                    return "";
                HostMeters.BytesReceived.Add(received);
                if (_isClosing)
                    continue;
                // Protect the partial request from eviction while the server processes these bytes. A client that is not reading its
                // replies gets no protection, because it causes the delay itself.
                if (_largeRequest is not null && !Output.Congested)
                    _budget.Protect(_largeRequest);
                filled += received;
                AdaptReceiveBytes(filled, buffer.Length);

                var kind = Split(buffer.AsSpan(0, filled), out var whole);
                if (whole > 0)
                {
                    var next = ReceiveBuffers.Rent(Math.Max(_receiveBytes, filled - whole), ofClient: true);
                    buffer.AsSpan(whole, filled - whole).CopyTo(next);
                    filled -= whole;
                    isLoginChecked = false;
                    var isWord = kind == FrameKind.FourLetterWord;
                    _hasAskedWord |= isWord;
                    if (!isWord)
                        PendingConnection?.RecordRequest();
                    var length = whole;
                    if (isWord && buffer.AsSpan(0, whole).SequenceEqual("mntr"u8))
                    {
                        var lines = await Task.Run(static () => MntrLines.Text);
                        length += Encoding.ASCII.GetBytes(lines, buffer.AsSpan(whole));
                    }
                    var input = QueuedInput.Of(isWord ? InputKind.ClientFourLetterWord : InputKind.ClientFrame, this, buffer, length);
                    AddQueuedBytes(input.MemorySize);
                    buffer = next;
                    if (!await _inputs.Deliver(input))
                        return "";
                }
                _hasReceivedFrame |= whole > 0;
                if (kind == FrameKind.Bad)
                    return DescribeFault(buffer.AsSpan(0, sizeof(int)));
            }
        }
        finally
        {
            ReceiveBuffers.Return(buffer, ofClient: true);
            ChargeBuffer(0);
            SetReceiveBytes(ReceiveBytesMin);
        }
    }

    /// <summary>
    /// Asks the kernel whether the frames received so far have authenticated the client, and waits for the answer. If they have, switches
    /// the connection from the budget for unauthenticated clients to the normal request budget.
    /// </summary>
    /// <returns>False if the server has stopped.</returns>
    private async ValueTask<bool> CheckLogin()
    {
        SetPaused(PauseReasons.Login, true);
        if (!await _inputs.Deliver(QueuedInput.Of(HostInputKind.LoginCheck, this)))
            return false;
        if (Volatile.Read(ref _resumed) is { } resumed)
            await resumed.Task;
        if (_hasLoggedIn)
        {
            ChargeBuffer(0);
            _budget = _services.Requests;
        }
        return true;
    }

    private void RequestLargeReceiveBuffer(int receivedBytes)
    {
        if (SystemBuffers is null)
            return;
        _largeReceiveBuffer ??= new(SystemBuffers);
        _services.LargeReceiveBuffers.Request(_largeReceiveBuffer, receivedBytes, SystemClock.Instant());
    }

    /// <summary>Charges the current buffer to the budget if it has grown for a large request.</summary>
    private void ChargeBuffer(int bufferBytes)
    {
        var countedElsewhere = ReadsAhead ? ReceiveBytesMax : ReceiveBuffers.UsualBytes;
        if (bufferBytes > countedElsewhere)
            _budget.Set(_largeRequest ??= new() { Evicted = OnRequestEvicted }, bufferBytes);
        else if (_largeRequest is not null)
        {
            _budget.Set(_largeRequest, 0);
            _largeRequest = null;
        }
    }

    /// <summary>
    /// Sets <paramref name="whole"/> to the total length of the complete frames, or the four-letter command, at the start of the buffer.
    /// Returns what ended the scan: a partial frame, an invalid frame, or a four-letter command.
    /// </summary>
    private FrameKind Split(ReadOnlySpan<byte> buffered, out int whole)
    {
        whole = 0;
        while (true)
        {
            var kind = _splitter.Next(buffered[whole..], out _, out _, out var consumed);
            whole += consumed;
            if (kind != FrameKind.Frame)
                return kind;
        }
    }

    /// <summary>Describes four bytes that are not a valid frame length, for the log.</summary>
    private string DescribeFault(ReadOnlySpan<byte> bytes)
    {
        if (!_hasReceivedFrame && bytes.StartsWith(TlsHandshake))
            return "it attempted TLS on a plaintext port";
        var length = BinaryPrimitives.ReadInt32BigEndian(bytes);
        var text = bytes.ContainsAnyExceptInRange((byte)' ', (byte)'~') ? "" : $", the text \"{Encoding.ASCII.GetString(bytes)}\"";
        return string.Create(CultureInfo.InvariantCulture,
            $"{_splitter.Fault} ({length} bytes{text}; jute.maxbuffer allows {_services.FrameBytesMax})");
    }

    private void AddQueuedBytes(int bytes)
    {
        lock (_gate)
        {
            _queuedBytes += bytes;
            if (_queuedBytes > QueuedBytesMax && !_isClosing)
                ChangePauseReasons(PauseReasons.QueuedRequests, true);
        }
    }

    /// <summary>
    /// Sets or clears a pause reason; the caller must hold the lock. If reading can resume, returns the task source that wakes the receive
    /// loop. The caller must complete it after releasing the lock.
    /// </summary>
    private TaskCompletionSource? ChangePauseReasons(PauseReasons reason, bool isPaused)
    {
        _pauseReasons = isPaused ? _pauseReasons | reason : _pauseReasons & ~reason;
        if (_pauseReasons != PauseReasons.None)
        {
            _resumed ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            return null;
        }
        var resumed = _resumed;
        _resumed = null;
        return resumed;
    }

    private void OnDrained() => _services.Mailbox.PutUrgent(QueuedInput.Of(HostInputKind.SocketDrained, this));

    /// <summary>Tells the kernel that a paused client is alive: its pings are not being read, but it is consuming replies.</summary>
    private void OnProgressed()
    {
        var now = SystemClock.Instant();
        if (!IsPaused || now < _reportsProgressAt)
            return;
        _reportsProgressAt = now + HostBuffers.ProgressInterval;
        _services.Mailbox.PutUrgent(QueuedInput.Of(InputKind.ClientProgressed, this));
    }

    private void OnRepliesEvicted(long unsentBytes)
    {
        if (_serverStops)
            HostLog.LeftUnread(_services.Log, Remote, unsentBytes);
        else
        {
            HostLog.SlowReader(_services.Log, Remote, unsentBytes);
            HostMeters.SlowReaders.Add(1);
        }
        Abort();
    }

    private void OnRequestEvicted()
    {
        HostLog.ClientRefused(
            _services.Log, Remote, "partially received requests are using too much memory in total (quorate.maxClientBytes)");
        Abort();
    }

    private void EndDirection()
    {
        if (Interlocked.Decrement(ref _directions) > 0)
            return;
        SystemBuffers?.DropUnsentAfter(CloseTimeout);
        _transport.Dispose();
        if (_largeReceiveBuffer is not null)
            _services.LargeReceiveBuffers.Release(_largeReceiveBuffer);
        Ended?.Invoke();
    }

    /// <summary>
    /// Rejects the client, but discards its input for a grace period before resetting the connection. An immediate reset could make the
    /// client lose replies that were already sent.
    /// </summary>
    private async Task DiscardAndClose(string fault)
    {
        _isClosing = true;
        HostLog.ClientRefused(_services.Log, Remote, fault);
        await Task.Delay(CloseTimeout);
        Abort();
    }

    private async Task EvictLater()
    {
        await Task.Delay(CloseTimeout);
        Output.Evict();
    }

    /// <summary>
    /// Adapts the size of the next receive buffer. It grows if the last buffer was filled, to reduce the number of receive calls, and
    /// shrinks if that buffer was mostly empty.
    /// </summary>
    private void AdaptReceiveBytes(int filled, int room)
    {
        if (filled == room)
            SetReceiveBytes(Math.Clamp(_receiveBytes * 2, ReceiveBuffers.UsualBytes, ReceiveBytesMax));
        else if (filled < _receiveBytes / 4)
            SetReceiveBytes(Math.Max(_receiveBytes / 2, ReceiveBytesMin));
    }

    private void SetReceiveBytes(int bytes)
    {
        var willReadAhead = bytes > ReceiveBuffers.UsualBytes;
        if (willReadAhead && !ReadsAhead && !_services.Requests.TryBeginReadAhead())
            return;
        if (ReadsAhead && !willReadAhead)
            _services.Requests.EndReadAhead();
        _receiveBytes = bytes;
    }

    private QueuedInput Opened()
    {
        var arena = new Arena(64);
        ClientOrigin.Write(arena, Encoding.UTF8.GetBytes(Remote.ToString()), Encoding.UTF8.GetBytes(Remote.Address.ToString()));
        arena.Append(TlsIdentities.Span);
        return QueuedInput.Of(InputKind.ClientOpened, this).WithCopyOf(arena.Written);
    }
}
