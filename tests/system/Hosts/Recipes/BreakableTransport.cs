namespace Quorate.Tests.Hosts.Recipes;

/// <summary>The connections of another transport, which the test can interrupt and restore.</summary>
internal sealed class BreakableTransport(ClientTransport inner) : ClientTransport
{
    private readonly Lock _gate = new();
    private readonly List<Link> _links = [];
    private bool _isCut;

    internal override TimeProvider Time => inner.Time;

    /// <summary>The bytes that the servers have sent since the last <see cref="Cut"/>.</summary>
    public long BytesReceived
    {
        get
        {
            lock (_gate)
                return _links.Sum(static link => link.BytesReceived);
        }
    }

    internal override IClientLink Connect(ServerAddress server, ILinkOwner owner)
    {
        lock (_gate)
        {
            if (_isCut)
            {
                _ = Task.Run(() => owner.Closed("cut"));
                return new NoLink();
            }
            var link = new Link(owner);
            link.Inner = inner.Connect(server, link);
            _links.Add(link);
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
    }

    public void Heal()
    {
        lock (_gate)
            _isCut = false;
    }

    private sealed class NoLink : IClientLink
    {
        public void Send(ReadOnlySpan<byte> bytes) { }

        public void Close() { }
    }

    private sealed class Link(ILinkOwner owner) : IClientLink, ILinkOwner
    {
        private volatile bool _isBroken;

        public IClientLink? Inner { get; set; }

        public long BytesReceived { get; private set; }

        public void Break()
        {
            _isBroken = true;
            Inner!.Close();
            owner.Closed("cut");
        }

        public void Send(ReadOnlySpan<byte> bytes)
        {
            if (!_isBroken)
                Inner!.Send(bytes);
        }

        public void Close() => Inner!.Close();

        public void Opened()
        {
            if (!_isBroken)
                owner.Opened();
        }

        public void Received(ReadOnlySpan<byte> bytes)
        {
            BytesReceived += bytes.Length;
            if (!_isBroken)
                owner.Received(bytes);
        }

        public void Closed(string reason)
        {
            if (!_isBroken)
                owner.Closed(reason);
        }
    }
}
