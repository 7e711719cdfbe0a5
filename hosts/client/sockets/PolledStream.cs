using System.Net.Sockets;
using System.Threading.Tasks.Sources;

namespace Quorate;

/// <summary>A socket stream that does not depend on the thread pool, even when wrapped in an SslStream.</summary>
/// <remarks>
/// A write never waits: bytes that do not fit in the socket buffer are queued for a background thread. The client limits that queue by
/// limiting its requests. An asynchronous read always waits for <see cref="CompleteRead"/>, and the reader continues inside that call. So
/// the reader has begun its next read, or disposed the stream, when the call returns.
/// </remarks>
internal sealed class PolledStream : Stream, IValueTaskSource<int>
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The timeout of each poll. On some platforms, a poll does not return when another thread shuts the socket down.</summary>
    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(250);

    private static int _lastNumber;

    private readonly Lock _gate = new();
    private readonly Socket _socket;
    private readonly ByteQueue _unsent = new();
    private long _unsentFrom;
    private long? _closingSince;
    private ManualResetValueTaskSourceCore<int> _read;
    private Memory<byte> _readBuffer;   // empty unless a read waits
    private volatile bool _isShutDown;

    /// <summary>Creates a stream that owns a connected socket.</summary>
    public PolledStream(Socket socket)
    {
        _socket = socket;
        socket.Blocking = false;
    }

    /// <summary>A number that no other open stream has.</summary>
    public int Number { get; } = Interlocked.Increment(ref _lastNumber);

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Blocks until bytes are available. Used by the TLS handshake.</summary>
    public override int Read(Span<byte> buffer)
    {
        if (buffer.IsEmpty)
            return 0;
        int count;
        while (!TryReceive(buffer, out count))
            WaitFor(SelectMode.SelectRead);
        return count;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (buffer.IsEmpty)
            return new(0);
        _read.Reset();
        _readBuffer = buffer;
        return new(this, _read.Version);
    }

    /// <summary>
    /// Drives all asynchronous reads; call it after the first has started. Hands them to the shared <see cref="ReceiveThread"/> if that is
    /// requested and available. Otherwise polls on the calling thread until the reader stops.
    /// </summary>
    public void ServeReads(bool sharesThread)
    {
        if (_readBuffer.IsEmpty || (sharesThread && ReceiveThread.TryWatch(this, _socket)))
            return;
        while (!_readBuffer.IsEmpty)
        {
            WaitFor(SelectMode.SelectRead);
            CompleteRead();
        }
    }

    /// <summary>Completes the waiting read if the socket has bytes or has ended. Always call it from the same thread.</summary>
    public void CompleteRead()
    {
        int count;
        try
        {
            if (!TryReceive(_readBuffer.Span, out count))
                return;
        }
        catch (Exception problem) when (problem is SocketException or ObjectDisposedException)
        {
            _readBuffer = default;
            _read.SetException(problem);
            return;
        }
        _readBuffer = default;
        _read.SetResult(count);
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        lock (_gate)
        {
            if (_unsent.Length > 0)
            {
                _unsent.Append(buffer);
                return;
            }
            var rest = buffer[Send(buffer)..];
            if (rest.IsEmpty)
                return;
            _unsentFrom = _unsent.Append(rest);
        }
        OwnThreads.Start("Quorate send", SendQueued);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return default;
    }

    /// <summary>Ends the connection when all bytes are sent. The reader then sees the end of the stream.</summary>
    public void CloseAfterSending()
    {
        lock (_gate)
        {
            _closingSince ??= Stopwatch.GetTimestamp();
            if (_unsent.Length == 0)
                ShutDown();
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush() { }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    int IValueTaskSource<int>.GetResult(short token) => _read.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _read.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
        => _read.OnCompleted(continuation, state, token, flags);

    protected override void Dispose(bool disposing)
    {
        lock (_gate)
        {
            ShutDown();
            _socket.Dispose();
        }
        ReceiveThread.Forget(this);
        base.Dispose(disposing);
    }

    /// <summary>Returns false if there are no bytes yet. A count of 0 is the end of the stream.</summary>
    private bool TryReceive(Span<byte> buffer, out int count)
    {
        count = _socket.Receive(buffer, SocketFlags.None, out var error);
        return error switch
        {
            SocketError.Success => true,
            SocketError.WouldBlock => _isShutDown,
            _ => throw new SocketException((int)error),
        };
    }

    /// <summary>
    /// Returns the number of bytes consumed. After an error, discards all bytes and shuts down, so that the reader reports the disconnect.
    /// </summary>
    private int Send(ReadOnlySpan<byte> bytes)
    {
        if (!_isShutDown)
            try
            {
                var count = _socket.Send(bytes, SocketFlags.None, out var error);
                if (error is SocketError.Success or SocketError.WouldBlock)
                    return count;
            }
            catch (ObjectDisposedException)
            {
                // The application has closed a socket that it opened.
            }
        ShutDown();
        return bytes.Length;
    }

    private void SendQueued()
    {
        do
            WaitFor(SelectMode.SelectWrite);
        while (!TryFinishSending());
    }

    private bool TryFinishSending()
    {
        lock (_gate)
        {
            // A server that no longer reads, or is unreachable, would keep the socket and its unsent bytes for minutes.
            if (_closingSince is { } since && Stopwatch.GetElapsedTime(since) >= CloseTimeout)
                ShutDown(resets: true);
            _unsentFrom += Send(_unsent.Read(_unsentFrom, _unsent.Length));
            _unsent.DropTo(_unsentFrom);
            if (_unsent.Length > 0)
                return false;
            if (_closingSince is not null)
                ShutDown();
            return true;
        }
    }

    private void WaitFor(SelectMode mode)
    {
        try
        {
            _socket.Poll(PollTimeout, mode);
        }
        catch (Exception problem) when (problem is SocketException or ObjectDisposedException)
        {
            // The next send or receive fails in the same way.
        }
    }

    /// <summary>Shuts down both directions. This wakes the reader, which disposes the stream.</summary>
    private void ShutDown(bool resets = false)
    {
        if (_isShutDown)
            return;
        _isShutDown = true;
        try
        {
            if (resets)
                _socket.LingerState = new(enable: true, seconds: 0);
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (SocketException)
        {
            // The connection has ended already.
        }
        catch (ObjectDisposedException)
        {
            ReceiveThread.Forget(this);   // a closed socket has no more events
        }
    }
}
