using System.Net.Sockets;
using System.Threading.Tasks.Sources;

namespace Quorate;

/// <summary>The stream of a socket that needs no thread pool, also below an SslStream.</summary>
/// <remarks>
/// A write never waits: what the socket does not take is queued, and a thread sends it. The client limits that queue by limiting its
/// requests. An asynchronous read always waits for <see cref="CompleteRead"/>, and the reader continues inside that call. So it has begun
/// its next read, or disposed the stream, when the call returns.
/// </remarks>
internal sealed class PolledStream : Stream, IValueTaskSource<int>
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The longest wait for the socket. Not all systems end a wait when another thread shuts the socket down.</summary>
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

    /// <summary>Reads, and blocks the thread until there are bytes. The handshake of TLS reads in this way.</summary>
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
    /// Sees to the completion of all reads, after the first has begun. It leaves them to the <see cref="ReceiveThread"/> if it may and can.
    /// Otherwise it blocks the thread until the reader has ended.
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

    /// <summary>Returns how many bytes are dealt with. After an error all are dropped, and the reader reports the end.</summary>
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

    /// <summary>Ends both directions. That wakes the reader, who disposes the stream.</summary>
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
