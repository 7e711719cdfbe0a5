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

    /// <summary>The number of receives in a round of the poller, as long as each fills its buffer.</summary>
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

    /// <summary>Completes the pending receive. If there is none, reading is paused, so the socket is removed from the poller.</summary>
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
            _buffer = default;   // no budget counts it any more
        }
        if (wasReceiving)
        {
            Socket.Close(timeout: 0);   // a reset, as .NET sends if it has a pending receive
            _receive.RunContinuationsAsynchronously = true;   // the caller may be in a batch
            _receive.SetResult(0);
        }
        base.Dispose();
    }

    int IValueTaskSource<int>.GetResult(short token) => ResultOf(_receive.GetResult(token));

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _receive.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> next, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _receive.OnCompleted(next, state, token, flags);

    /// <summary>Receives without waiting. An empty buffer only waits for bytes, so call this when the socket is readable.</summary>
    /// <returns>The number of bytes, or the negated error of the system; null if nothing has arrived.</returns>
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

    /// <summary>Turns an outcome of <see cref="TryReceive"/> into the result of a receive.</summary>
    protected int ResultOf(int outcome) => outcome >= 0 ? outcome : ResultOfFailure(-outcome);

    /// <summary>
    /// Reports a failure as a normal close. Thousands of clients can fail simultaneously, and exceptions would stall the poller.
    /// </summary>
    protected virtual int ResultOfFailure(int error) => 0;

    /// <summary>Completes the pending receive if it can. Returns whether its buffer is full, so that more bytes may wait.</summary>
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
