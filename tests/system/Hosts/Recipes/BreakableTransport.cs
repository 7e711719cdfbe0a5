using System.Buffers.Binary;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Wraps a transport, so that a test can break all its connections and later allow new ones.</summary>
internal sealed class BreakableTransport(ClientTransport inner) : ClientTransport
{
    private readonly Lock _gate = new();
    private readonly List<Link> _links = [];
    private bool _isCut, _losesNextReply;
    private long _bytesReceived;

    internal override TimeProvider Time => inner.Time;

    internal override void Run(IThreadPoolWorkItem work) => inner.Run(work);

    /// <summary>The bytes that the servers have sent since the last <see cref="Cut"/>.</summary>
    public long BytesReceived => Interlocked.Read(ref _bytesReceived);

    /// <summary>Receives the type of each request, and an action that sends it. Runs inside the client's lock.</summary>
    public Action<OpCode, Action>? Intercept { get; set; }

    /// <summary>Breaks the connection on which bytes arrive next, instead of delivering them.</summary>
    public void LoseNextReply() => Volatile.Write(ref _losesNextReply, true);

    internal override IClientLink Connect(ServerAddress server, ILinkOwner owner)
    {
        lock (_gate)
        {
            if (_isCut)
            {
                _ = Task.Run(() => owner.Closed("cut"));
                return new NoLink();
            }
            var link = new Link(this, owner);
            _links.Add(link);
            link.Inner = inner.Connect(server, link);
            return link;
        }
    }

    /// <summary>Breaks all connections and prevents new ones.</summary>
    public void Cut()
    {
        List<Link> links;
        lock (_gate)
        {
            _isCut = true;
            links = [.. _links];
            _links.Clear();
        }
        foreach (var link in links)
            link.Break();
        Interlocked.Exchange(ref _bytesReceived, 0);
    }

    public void Heal()
    {
        lock (_gate)
            _isCut = false;
    }

    /// <summary>
    /// Drops the reference to a closed link. Keeping it would keep the link's whole session reachable, which <see cref="RetentionTests"/>
    /// would report as a leak in the client.
    /// </summary>
    private void Forget(Link link)
    {
        lock (_gate)
            _links.Remove(link);
    }

    private sealed class NoLink : IClientLink
    {
        public void Send(ReadOnlySpan<byte> bytes) { }

        public void Close() { }
    }

    private sealed class Link(BreakableTransport transport, ILinkOwner owner) : IClientLink, ILinkOwner
    {
        private volatile bool _isBroken;

        public IClientLink? Inner { get; set; }

        public void Break()
        {
            _isBroken = true;
            Inner!.Close();
            owner.Closed("cut");
        }

        public void Send(ReadOnlySpan<byte> bytes)
        {
            if (_isBroken)
                return;
            if (transport.Intercept is not { } intercept)
            {
                Inner!.Send(bytes);
                return;
            }
            while (!bytes.IsEmpty)
            {
                var frame = bytes[..(4 + BinaryPrimitives.ReadInt32BigEndian(bytes))].ToArray();
                bytes = bytes[frame.Length..];
                intercept((OpCode)BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(8)), () => Inner!.Send(frame));
            }
        }

        public void Close()
        {
            transport.Forget(this);
            Inner!.Close();
        }

        public void Opened()
        {
            if (!_isBroken)
                owner.Opened();
        }

        public void Received(ReadOnlySpan<byte> bytes)
        {
            if (_isBroken)
                return;
            if (Interlocked.Exchange(ref transport._losesNextReply, false))
            {
                transport.Forget(this);
                Break();
                return;
            }
            Interlocked.Add(ref transport._bytesReceived, bytes.Length);
            owner.Received(bytes);
        }

        public void Closed(string reason)
        {
            transport.Forget(this);
            if (!_isBroken)
                owner.Closed(reason);
        }
    }
}
