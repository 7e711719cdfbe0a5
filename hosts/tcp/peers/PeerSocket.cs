namespace Quorate.Hosts.Tcp;

/// <summary>
/// A link with another member after the handshake: an ordered stream of frames in each direction. When it ends, frames on their way are
/// lost; the kernel expects that.
/// </summary>
/// <remarks>
/// Received buffers go to the kernel thread without a copy, like those of clients. Sending never blocks. If the unsent bytes exceed a
/// limit, the link is closed and restored; consensus sends the missing data again.
/// </remarks>
internal sealed class PeerSocket(
    ServerId id, ulong processId, string remoteAddress, Transport transport, PlainTransport plain, PeerServices services)
{
    private const int ReceiveBytesMin = 16 << 10;
    private const int ReceiveBytesMax = 256 << 10;
    private const int Pieces = 10;

    private static readonly byte[] EmptyFrame = new byte[PeerFrames.HeadLength];

    private readonly SocketInputs _inputs = new(transport, services.Mailbox);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly LinkKeepAlive _keepAlive = new();
    private TaskCompletionSource? _answer;
    private int _questions;   // pings that are not answered yet
    private int _sends;   // Not incremented atomically: the keepalive check only looks for a change, so a lost increment is harmless.
    private volatile bool _isReceiving;
    private string? _endReason;
    private int _receiveBytes = ReceiveBytesMin;

    public ServerId Id => id;

    public ulong ProcessId => processId;

    public string RemoteAddress => remoteAddress;

    public SocketOutput Output { get; } = new(transport, new(long.MaxValue, services.UnsentBytesMax, long.MaxValue))
    {
        Drained = static () => { },
        Ended = static () => { },
    };

    /// <summary>
    /// Completes when the link has ended. By then the disconnect is queued for the kernel, so it precedes every event of the next link to
    /// the same peer.
    /// </summary>
    public Task Ended => _ended.Task;

    /// <summary>
    /// The traffic counters for the keepalive check. Receives are counted on the raw socket, because on a slow link a whole TLS record can
    /// take a long time to arrive.
    /// </summary>
    /// <remarks>
    /// This side counts as reading only if the socket has no unread bytes. A pending receive is not enough, because the kernel thread
    /// completes it and may be busy.
    /// </remarks>
    public LinkActivity Activity => new(_sends, plain.Receives, IsReading: _isReceiving && !plain.HasUnreadBytes);

    /// <summary>Receives until the link ends.</summary>
    public async Task Receive()
    {
        HostMeters.PeerLinks.Add(1);
        HostLog.PeerLinked(services.Log, Id, RemoteAddress);
        var why = "this server is shutting down";
        var isFault = false;
        using var checks = new PeriodicTimer(services.KeepAliveCheckInterval);
        _ = KeepAlive(checks);
        try
        {
            if (await services.Mailbox.Put(QueuedInput.Of(InputKind.PeerConnected, Id, this)))
                (why, isFault) = await ReceiveFrames();
        }
        catch (Exception e) when (Transport.IsEnd(e))
        {
            why = e.GetBaseException().Message.TrimEnd('.');
        }
        catch (Exception e)
        {
            HostLog.PeerBroke(services.Log, e, RemoteAddress);
        }
        finally
        {
            // Capture the reason before closing the socket. Once it is closed, the peer may reconnect, and the log would wrongly say that a
            // newer connection replaced this link.
            why = _endReason ?? why;
            transport.Dispose();
            services.Mailbox.PutUrgent(QueuedInput.Of(InputKind.PeerDisconnected, Id, this));
            HostMeters.PeerLinks.Add(-1);
            HostLog.PeerLinkEnded(services.Log, isFault ? LogLevel.Warning : LogLevel.Information, Id, RemoteAddress, why);
            _ended.SetResult();
        }
    }

    /// <summary>Appends a frame to the output. Closes the link if there are too many unsent bytes. Kernel thread only.</summary>
    public void Append(ReadOnlySpan<byte> frame)
    {
        Invariant.Holds(frame.Length > 0 && frame.Length <= services.FrameBytesMax);
        Span<byte> head = stackalloc byte[PeerFrames.HeadLength];
        BinaryPrimitives.WriteInt32LittleEndian(head, frame.Length);
        _sends++;
        // One entry can exceed the limit by itself, and the heartbeat behind it must not close the link. This member's own limits do not
        // bound its size, because it may have been proposed under a larger jute.maxbuffer.
        Output.Budget.RaiseConnectionMax(services.UnsentBytesMax + frame.Length);
        if (Output.Append(head, frame) || _endReason is not null)
            return;
        HostMeters.SlowPeers.Add(1);
        Abort($"it is not reading its input, and {Output.UnsentBytes} bytes are unsent");
    }

    /// <summary>Closes the link immediately, with a reason for the log.</summary>
    public void Abort(string why = "this server is shutting down")
    {
        _endReason ??= why;
        transport.Dispose();
    }

    /// <summary>Closes the link after all flushed frames are sent. Kernel thread only.</summary>
    public void Close()
    {
        _endReason ??= "this server is shutting down";
        Output.End();
    }

    /// <summary>Sends a ping, and returns whether the peer answers within a timeout.</summary>
    public async Task<bool> Answers(TimeSpan waitMax)
    {
        var answer = _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Ping();
        // Wait in several steps: if this process is paused, that uses up one step and not the whole timeout.
        for (var left = Pieces; left > 0; left--)
        {
            var first = await Task.WhenAny(answer.Task, Ended, Task.Delay(waitMax / Pieces));
            if (first == answer.Task)
                return true;
            if (first == Ended)
                return false;
        }
        return false;
    }

    /// <summary>
    /// Pings the peer if nothing has been sent for a while, and closes the link if nothing has been received for too long.
    /// </summary>
    public void CheckActivity()
    {
        switch (_keepAlive.Check(Activity))
        {
            case KeepAliveAction.Ping:
                Ping();
                break;
            case KeepAliveAction.Close:
                Abort($"nothing was received from it for {LinkKeepAlive.CloseAfter.TotalSeconds} s");
                break;
        }
    }

    /// <summary>
    /// Runs the periodic keepalive checks on the thread pool, so that a member whose kernel thread is busy still pings its peers.
    /// </summary>
    private async Task KeepAlive(PeriodicTimer checks)
    {
        try
        {
            while (await checks.WaitForNextTickAsync())
                CheckActivity();
        }
        catch (Exception e) when (Transport.IsEnd(e))
        {
            // The socket was closed during a check.
        }
    }

    /// <summary>Receives until the peer closes the link. Returns the reason, and whether it is a fault of the peer.</summary>
    private async ValueTask<(string Why, bool IsFault)> ReceiveFrames()
    {
        var buffer = ReceiveBuffers.Rent(_receiveBytes);
        try
        {
            var filled = 0;
            while (true)
            {
                if (filled == buffer.Length)
                    buffer = ReceiveBuffers.Double(buffer);
                _isReceiving = true;
                var received = await _inputs.Receive(buffer.AsMemory(filled));
                _isReceiving = false;
                if (received == 0)
                    return ("it closed the connection", false);
                HostMeters.BytesReceived.Add(received);
                filled += received;
                Adapt(filled, buffer.Length);

                var whole = PeerFrames.Whole(buffer.AsSpan(0, filled), services.FrameBytesMax, out var empty, out var tooLong);
                for (; empty > 0; empty--)
                    OnEmpty();
                if (whole > 0)
                {
                    var next = ReceiveBuffers.Rent(Math.Max(_receiveBytes, filled - whole));
                    buffer.AsSpan(whole, filled - whole).CopyTo(next);
                    filled -= whole;
                    var input = QueuedInput.Of(InputKind.PeerFrame, Id, this, buffer, whole);
                    buffer = next;
                    if (!await _inputs.Deliver(input))
                        return ("this server is shutting down", false);
                }
                if (tooLong > 0)
                    return ($"it sent a frame of {tooLong} bytes, but only "
                        + $"{services.FrameBytesMax} are allowed: run the same version on all members", true);
            }
        }
        finally
        {
            ReceiveBuffers.Return(buffer);
        }
    }

    /// <summary>
    /// Handles an empty frame, which is either a ping or the reply to one. It is taken as a reply if one of our pings is outstanding, so
    /// two simultaneous pings answer each other.
    /// </summary>
    private void OnEmpty()
    {
        if (Volatile.Read(ref _questions) == 0)
        {
            _sends++;
            SendEmpty();
            return;
        }
        Interlocked.Decrement(ref _questions);
        _answer?.TrySetResult();
    }

    private void Ping()
    {
        Interlocked.Increment(ref _questions);
        SendEmpty();
    }

    private void SendEmpty()
    {
        Output.Append(EmptyFrame);
        Output.Flush();
    }

    /// <summary>
    /// Doubles the receive buffer size after a full buffer, so that bulk transfers need fewer receives, and halves it after a mostly empty
    /// one.
    /// </summary>
    private void Adapt(int filled, int room)
    {
        if (filled == room)
            _receiveBytes = Math.Min(_receiveBytes * 2, ReceiveBytesMax);
        else if (filled < _receiveBytes / 4)
            _receiveBytes = Math.Max(_receiveBytes / 2, ReceiveBytesMin);
    }
}
