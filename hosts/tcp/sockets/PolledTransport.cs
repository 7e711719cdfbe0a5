using System.Threading.Tasks.Sources;

namespace Quorate.Hosts.Tcp;

/// <summary>A plain connection whose receives complete on the thread of a <see cref="SocketPoller"/>.</summary>
/// <remarks>The descriptor is used only under the lock, so that it cannot be closed and given to another connection meanwhile.</remarks>
internal sealed partial class PolledTransport(Socket socket, SocketPoller poller) : PlainTransport(socket), IValueTaskSource<int>
{
    private const int Closed = -1, DontWait = 0x40, NoSignal = 0x4000, WouldBlock = 11;

    private readonly object _gate = new();
    private int _descriptor = (int)socket.Handle;
    private ManualResetValueTaskSourceCore<int> _receive;
    private Memory<byte> _buffer;
    private bool _isReceiving, _isWatched;

    public override ValueTask<int> Receive(Memory<byte> buffer)
    {
        lock (_gate)
        {
            _isWatched = _isWatched || (_descriptor != Closed && poller.TryWatch(_descriptor, this));
            if (!_isWatched)
                return base.Receive(buffer);
            _buffer = buffer;
            _isReceiving = true;
            _receive.Reset();
            return new(this, _receive.Version);
        }
    }

    /// <summary>Completes the pending receive; after a failure with 0. Without one, reading is paused, and so is watching.</summary>
    public void OnReadable()
    {
        int received;
        lock (_gate)
        {
            if (!_isReceiving)
            {
                Unwatch();
                return;
            }
            received = (int)Receive(_descriptor, _buffer.Span, _buffer.Length, DontWait);
            if (received < 0 && Marshal.GetLastPInvokeError() == WouldBlock)
                return;
            _isReceiving = false;
        }
        _receive.SetResult(Math.Max(received, 0));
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

    int IValueTaskSource<int>.GetResult(short token) => _receive.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _receive.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> next, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _receive.OnCompleted(next, state, token, flags);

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
