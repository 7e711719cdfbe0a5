using System.Threading.Channels;

namespace Quorate.Hosts.Memory;

/// <summary>A client's connection to an in-memory server. It transfers frames without a socket.</summary>
internal sealed class MemoryConnection(MemoryMember member, ConnectionId id)
{
    private readonly Channel<byte[]> _output = Channel.CreateUnbounded<byte[]>();
    private int _delivered;

    internal ConnectionId Id => id;

    /// <summary>How many buffers were delivered to the client, counting the close as one.</summary>
    internal int Delivered => Volatile.Read(ref _delivered);

    /// <summary>Whether the server or <see cref="Close"/> has closed the connection. Data received before can still be read.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>
    /// Sends part of the client's byte stream of length-prefixed frames. As on a socket, the bytes need not end at a frame boundary.
    /// </summary>
    public void Send(ReadOnlySpan<byte> bytes) => member.Receive(this, bytes.ToArray());

    /// <summary>Takes the next bytes from the server, one or more complete frames, if there are any.</summary>
    public bool TryReceive(out byte[] frames)
    {
        var found = _output.Reader.TryRead(out var bytes);
        frames = bytes ?? [];
        return found;
    }

    /// <summary>Waits for the next bytes from the server. Returns an empty array when the server has closed the connection.</summary>
    public async ValueTask<byte[]> ReceiveAsync(CancellationToken cancellation = default) =>
        await _output.Reader.WaitToReadAsync(cancellation).ConfigureAwait(false) && _output.Reader.TryRead(out var bytes) ? bytes : [];

    /// <summary>Closes the connection. The session lives on until its timeout.</summary>
    public void Close() => member.Close(this);

    internal void Deliver(ReadOnlySpan<byte> frames)
    {
        if (IsClosed)
            return;
        Interlocked.Increment(ref _delivered);
        _output.Writer.TryWrite(frames.ToArray());
    }

    internal void MarkClosed()
    {
        IsClosed = true;
        Interlocked.Increment(ref _delivered);
        _output.Writer.TryComplete();
    }
}
