using System.Buffers.Binary;
using System.Collections.Concurrent;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Wraps a transport to record the operation of each request, except handshakes and pings.</summary>
internal sealed class RequestLog(ClientTransport inner) : ClientTransport
{
    public ConcurrentQueue<OpCode> Sent { get; } = [];

    internal override TimeProvider Time => inner.Time;

    internal override IClientLink Connect(ServerAddress server, ILinkOwner owner) => new Link(inner.Connect(server, owner), Sent);

    private sealed class Link(IClientLink inner, ConcurrentQueue<OpCode> sent) : IClientLink
    {
        public void Send(ReadOnlySpan<byte> bytes)
        {
            for (var rest = bytes; !rest.IsEmpty; rest = rest[(sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(rest))..])
            {
                var xid = BinaryPrimitives.ReadInt32BigEndian(rest[4..]);
                if (xid > 0)
                    sent.Enqueue((OpCode)BinaryPrimitives.ReadInt32BigEndian(rest[8..]));
            }
            inner.Send(bytes);
        }

        public void Close() => inner.Close();
    }
}
