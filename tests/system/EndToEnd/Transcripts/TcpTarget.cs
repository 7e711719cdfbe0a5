using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.EndToEnd.Transcripts;

/// <summary>A transcript replay target that talks to a server on a local TCP port and uses the real clock.</summary>
internal sealed class TcpTarget(int port) : ITranscriptTarget
{
    public DateTimeOffset Clock => DateTimeOffset.UtcNow;

    public ITranscriptConnection Open() => new Connection(port);

    public void Sleep(TimeSpan time) => Thread.Sleep(time);

    private sealed class Connection : ITranscriptConnection
    {
        private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        private readonly byte[] _chunk = new byte[64 * 1024];
        private byte[] _pending = [];
        private bool _ended;

        public Connection(int port) => _socket.Connect(IPAddress.Loopback, port);

        public void Send(ReadOnlySpan<byte> bytes)
        {
            try
            {
                while (!bytes.IsEmpty)
                    bytes = bytes[_socket.Send(bytes)..];
            }
            catch (SocketException)
            {
                // Ignore the error: the server may close the connection while the client is still sending, and the replay must still read
                // the replies that were sent before that.
            }
        }

        public Arrival ReceiveFrame(TimeSpan timeout, out byte[] frame)
        {
            var deadline = DateTimeOffset.UtcNow + timeout;
            frame = [];
            while (FrameLength() is not { } length || _pending.Length < length)
                if (More(deadline) is var arrival and not Arrival.Frame)
                    return arrival;
            var whole = FrameLength()!.Value;
            (frame, _pending) = (_pending[..whole], _pending[whole..]);
            return Arrival.Frame;
        }

        public Arrival ReceiveUntilClosed(TimeSpan timeout, out byte[] bytes)
        {
            var deadline = DateTimeOffset.UtcNow + timeout;
            Arrival arrival;
            do
                arrival = More(deadline);
            while (arrival == Arrival.Frame);
            (bytes, _pending) = (_pending, []);
            return arrival;
        }

        public void Dispose() => _socket.Dispose();

        private int? FrameLength()
        {
            if (_pending.Length < 4)
                return null;
            var length = BinaryPrimitives.ReadInt32BigEndian(_pending);
            return length >= 0 ? 4 + length : throw new InvalidDataException($"the server sent a frame of length {length}");
        }

        private Arrival More(DateTimeOffset deadline)
        {
            if (_ended)
                return Arrival.Closed;
            var left = deadline - DateTimeOffset.UtcNow;
            if (left <= TimeSpan.Zero || !_socket.Poll(left, SelectMode.SelectRead))
                return Arrival.Silence;
            int count;
            try
            {
                count = _socket.Receive(_chunk);
            }
            catch (SocketException)
            {
                // Treat a connection reset like an orderly close.
                count = 0;
            }
            _ended = count == 0;
            _pending = [.. _pending, .. _chunk.AsSpan(0, count)];
            return _ended ? Arrival.Closed : Arrival.Frame;
        }
    }
}
