namespace Quorate.Hosts.Tcp;

/// <summary>A connection with another member on Linux. After its handshake, the kernel thread receives from it.</summary>
/// <remarks>
/// Handshake receives and blocked sends wait in the <see cref="SocketWaiter"/>. So unauthenticated callers and probes cost the kernel
/// thread no time, and a blocked send can resume during a batch. Close the socket only by disposing this transport, which cancels the
/// waits.
/// </remarks>
internal sealed class PeerTransport(Socket socket, SocketPoller poller) : PolledTransport(socket, poller)
{
    [SuppressMessage("Usage", "CA2213", Justification = "The source has no timer, and other threads may use it after the end.")]
    private readonly CancellationTokenSource _disposed = new();

    private volatile bool _isPolled;

    /// <summary>
    /// Allows many receives per poller round, enough to drain at least a megabyte even with TLS. A round can be long, so a heartbeat queued
    /// behind log entries or a snapshot must not take many rounds to be read.
    /// </summary>
    protected override int ReceivesPerRound => 64;

    /// <summary>Leaves all further receives to the poller. Call it after the handshake, while no receive is pending.</summary>
    public void MoveToPoller() => _isPolled = true;

    public override ValueTask<int> Receive(Memory<byte> buffer) => _isPolled ? base.Receive(buffer) : ReceiveInHandshake(buffer);

    public override async ValueTask<int> Send(ReadOnlyMemory<byte> bytes)
    {
        while (true)
        {
            var sent = TrySend(bytes.Span);
            if (sent > 0)
                return sent;
            await Wait(SelectMode.SelectWrite);
        }
    }

    public override void Dispose()
    {
        // Cancel asynchronously: the caller may be running a kernel batch, so the cancelled waits must resume on another thread.
        _ = _disposed.CancelAsync();
        base.Dispose();
    }

    /// <summary>Throws the socket error instead of reporting end of stream, so that the log shows why the link ended.</summary>
    protected override int ResultOfFailure(int error)
    {
        Marshal.SetLastPInvokeError(error);
        throw new SocketException();
    }

    private async ValueTask<int> ReceiveInHandshake(Memory<byte> buffer)
    {
        while (true)
        {
            await Wait(SelectMode.SelectRead);
            if (TryReceive(buffer.Span) is { } outcome)
                return ResultOf(outcome);
        }
    }

    private async Task Wait(SelectMode mode)
    {
        try
        {
            await SocketWaiter.Wait(Socket, mode, _disposed.Token);
        }
        catch (OperationCanceledException)
        {
            throw new ObjectDisposedException(nameof(PeerTransport));
        }
    }
}
