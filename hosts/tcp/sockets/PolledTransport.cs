using System.Threading.Tasks.Sources;

namespace Quorate.Hosts.Tcp;

/// <summary>A plain connection whose receives complete on the thread of a <see cref="SocketPoller"/>.</summary>
/// <remarks>The descriptor is used only under the lock, so that it cannot be closed and given to another connection meanwhile.</remarks>
internal partial class PolledTransport(Socket socket, SocketPoller poller) : PlainTransport(socket), IValueTaskSource<int>
{
    private const int Closed = -1, DontWait = 0x40, NoSignal = 0x4000, WouldBlock = 11;

    private readonly object _gate = new();
    private int _descriptor = (int)socket.Handle;
    private ManualResetValueTaskSourceCore<int> _receive;
    private Memory<byte> _buffer;
    private bool _isReceiving, _isWatched;

    /// <summary>
    /// The maximum number of receives per poller round. The socket's turn ends earlier if a receive does not fill its buffer.
    /// </summary>
    protected virtual int ReceivesPerRound => 1;

    public override ValueTask<int> Receive(Memory<byte> buffer)
    {
        lock (_gate)
        {
            _isWatched = _isWatched || (_descriptor != Closed && poller.TryWatch(_descriptor, this));
            if (!_isWatched)
                return base.Receive(buffer);
            Receives++;
            _buffer = buffer;
            _isReceiving = true;
            _receive.Reset();
            return new(this, _receive.Version);
        }
    }

    /// <summary>
    /// Called by the poller when the socket is readable, to complete the pending receive. If no receive is pending, the reader has paused,
    /// so the socket is removed from the poller.
    /// </summary>
    public void OnReadable()
    {
        for (var i = 0; i < ReceivesPerRound; i++)
            if (!CompleteReceive())
                return;
    }

    public override int TrySend(ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            var sent = (int)Send(_descriptor, bytes, bytes.Length, DontWait | NoSignal);
            return sent >= 0 ? sent : Marshal.GetLastPInvokeError() == WouldBlock ? 0 : throw new SocketException();
        }
    }

    public override void Dispose()
    {
        bool wasReceiving;
        lock (_gate)
        {
            Unwatch();
            wasReceiving = _isReceiving;
            _isReceiving = false;
            _descriptor = Closed;
            _buffer = default;   // let the GC free the buffer, which no memory budget accounts for any more
        }
        if (wasReceiving)
        {
            Socket.Close(timeout: 0);   // send a TCP reset, as .NET does when a socket is closed during a receive
            // The caller may be running a kernel batch, so the reader must resume on another thread.
            _receive.RunContinuationsAsynchronously = true;
            _receive.SetResult(0);
        }
        base.Dispose();
    }

    int IValueTaskSource<int>.GetResult(short token) => ResultOf(_receive.GetResult(token));

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _receive.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> next, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _receive.OnCompleted(next, state, token, flags);

    /// <summary>
    /// Receives without blocking. Call it only when the socket is readable: with an empty buffer, which readers use to wait for data, it
    /// returns 0 without checking the socket.
    /// </summary>
    /// <returns>The number of bytes received, or the negated errno; null if no data is available.</returns>
    protected int? TryReceive(Span<byte> buffer)
    {
        if (buffer.IsEmpty)
            return 0;
        lock (_gate)
        {
            var received = (int)Receive(_descriptor, buffer, buffer.Length, DontWait);
            if (received >= 0)
                return received;
            var error = Marshal.GetLastPInvokeError();
            return error == WouldBlock ? null : -error;
        }
    }

    /// <summary>Returns the byte count from a <see cref="TryReceive"/> result, or passes its errno to <c>ResultOfFailure</c>.</summary>
    protected int ResultOf(int outcome) => outcome >= 0 ? outcome : ResultOfFailure(-outcome);

    /// <summary>
    /// Reports a failure as a normal close. Thousands of clients can fail simultaneously, and exceptions would stall the poller.
    /// </summary>
    protected virtual int ResultOfFailure(int error) => 0;

    /// <summary>
    /// Completes the pending receive if data has arrived. Returns whether the buffer was filled, in which case the socket may have more
    /// data.
    /// </summary>
    private bool CompleteReceive()
    {
        int outcome;
        bool isFull;
        lock (_gate)
        {
            if (!_isReceiving)
            {
                Unwatch();
                return false;
            }
            if (TryReceive(_buffer.Span) is not { } found)
                return false;
            outcome = found;
            isFull = outcome == _buffer.Length;
            _isReceiving = false;
        }
        _receive.SetResult(outcome);
        return isFull;
    }

    private void Unwatch()
    {
        if (_isWatched)
            poller.Unwatch(_descriptor);
        _isWatched = false;
    }

    [LibraryImport("libc", EntryPoint = "recv", SetLastError = true)]
    private static partial nint Receive(int descriptor, Span<byte> buffer, nint length, int flags);

    [LibraryImport("libc", EntryPoint = "send", SetLastError = true)]
    private static partial nint Send(int descriptor, ReadOnlySpan<byte> bytes, nint length, int flags);
}
