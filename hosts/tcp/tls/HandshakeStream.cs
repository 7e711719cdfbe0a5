namespace Quorate.Hosts.Tcp;

/// <summary>
/// The network stream under an <c>SslStream</c>. During the handshake, each read and write waits for a turn on a worker thread of the
/// admission gate, so that the TLS computation that follows runs there.
/// </summary>
/// <remarks>
/// An attacker can make a handshake expensive, so it must not run on a thread that serves sockets, nor fill the thread pool.
/// </remarks>
/// <param name="pending">The connection.</param>
/// <param name="transport">The transport of the socket, which this stream then owns; null to use the socket itself.</param>
internal sealed class HandshakeStream(PendingSocket pending, Transport? transport = null) : NetworkStream(pending.Socket, ownsSocket: true)
{
    /// <summary>The first byte of a TLS handshake.</summary>
    public const byte HandshakeRecord = 22;

    // The limit on bytes received during a handshake. It leaves room for the 32 KiB Certificate message that Java allows.
    private const int BytesMax = 40 << 10;

    private PendingSocket? _pending = pending;
    private int _received;

    /// <summary>Lets all further operations bypass the admission gate and the size limit.</summary>
    public void EndHandshake() => _pending = null;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _pending is null ? Receive(buffer, cancellationToken) : ReadInTurn(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _pending is null ? Send(buffer, cancellationToken) : WriteInTurn(buffer, cancellationToken);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            transport?.Dispose();   // before the socket, whose descriptor the transport may still use
        base.Dispose(disposing);
    }

    private ValueTask<int> Receive(Memory<byte> buffer, CancellationToken cancel) =>
        transport is null ? base.ReadAsync(buffer, cancel) : transport.Receive(buffer);

    private ValueTask Send(ReadOnlyMemory<byte> buffer, CancellationToken cancel) =>
        transport is null ? base.WriteAsync(buffer, cancel) : transport.SendAll(buffer);

    private async ValueTask<int> ReadInTurn(Memory<byte> buffer, CancellationToken cancel)
    {
        if (_received >= BytesMax)
            throw new AuthenticationException($"it exceeds {BytesMax >> 10} KiB");
        var count = await Receive(buffer[..Math.Min(buffer.Length, BytesMax - _received)], cancel);
        _received += count;
        ThrowIfEnded(hasTurn: await _pending!.TakeTurn());
        return count;
    }

    private async ValueTask WriteInTurn(ReadOnlyMemory<byte> buffer, CancellationToken cancel)
    {
        await Send(buffer, cancel);
        ThrowIfEnded(hasTurn: await _pending!.TakeTurn());
    }

    /// <summary>
    /// Throws if the connection was dropped by the admission gate or closed while waiting for its turn, so that no more CPU time is spent
    /// on its handshake.
    /// </summary>
    private void ThrowIfEnded(bool hasTurn)
    {
        if (!hasTurn || Socket.SafeHandle.IsClosed)
            throw new OperationCanceledException("it timed out");
    }
}
