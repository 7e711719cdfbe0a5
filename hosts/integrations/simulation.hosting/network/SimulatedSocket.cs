using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Quorate.Simulation.Applications;

/// <summary>One end of a TCP connection between two applications.</summary>
/// <remarks>
/// Bytes are delivered through the process's work queue, so a paused process does not respond. A machine that loses power sends no reset
/// until more bytes arrive after its restart. The buffers are unbounded.
/// </remarks>
internal sealed class SimulatedSocket : Stream
{
    private static readonly PipeOptions Unlimited = new(pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly Pipe _received = new(Unlimited);
    private readonly CancellationTokenSource _ended = new();
    private readonly ApplicationProcess _process;
    private readonly TcpDirection _outgoing;
    private SimulatedSocket _peer = null!;
    private bool _isDisposed, _isReset;

    private SimulatedSocket(ApplicationProcess process, TcpDirection outgoing)
    {
        _process = process;
        _outgoing = outgoing;
        process.Sockets.Open.Add(this);
    }

    public PipeReader Input => _received.Reader;

    /// <summary>The token that is cancelled when no more bytes will arrive.</summary>
    public CancellationToken Ended => _ended.Token;

    public override bool CanRead => !_isDisposed;

    public override bool CanWrite => !_isDisposed;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    private bool IsClosed => _isDisposed || _isReset || _process.IsOver;

    /// <summary>Creates the two ends of a connection.</summary>
    public static (SimulatedSocket Client, SimulatedSocket Server) Pair(
        ApplicationProcess client, TcpDirection toServer, ApplicationProcess server, TcpDirection toClient)
    {
        var near = new SimulatedSocket(client, toServer);
        near._peer = new(server, toClient) { _peer = near };
        return (near, near._peer);
    }

    /// <summary>Resets the connection: immediately at this end, and at the peer when the reset arrives.</summary>
    public void Reset()
    {
        ReceiveReset();
        _outgoing.Send(_peer.ReceiveReset);
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Input.AsStream().ReadAsync(buffer, cancellationToken);

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        Input.AsStream().ReadAsync(buffer, offset, count, cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => Input.AsStream().Read(buffer, offset, count);

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (IsClosed || buffer.IsEmpty)
            return;   // Drop the data without throwing. If the connection is broken, the next read reports it.
        var bytes = buffer.ToArray();
        _outgoing.Send(() => _peer.Receive(bytes));
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Flush() { }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        if (_isDisposed || _process.IsOver)
            return;
        _isDisposed = true;
        _process.Sockets.Open.Remove(this);
        _outgoing.Send(() => _peer.EndInput(null));
        EndInput(new IOException("The connection was closed.", new SocketException((int)SocketError.OperationAborted)));
    }

    private void Receive(byte[] bytes)
    {
        if (IsClosed)
            _outgoing.Send(_peer.ReceiveReset);
        else
            _process.Queue(() => _ = _received.Writer.WriteAsync(bytes).AsTask());
    }

    private void ReceiveReset()
    {
        _isReset = true;
        EndInput(new ConnectionResetException("The connection was reset.", new SocketException((int)SocketError.ConnectionReset)));
    }

    private void EndInput(Exception? error) => _process.Queue(() =>
    {
        if (_ended.IsCancellationRequested)
            return;
        _received.Writer.Complete(error);
        _ended.Cancel();
    });
}
