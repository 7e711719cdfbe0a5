namespace Quorate.Hosts.Tcp;

/// <summary>The links with callers whose trusted certificate could not be compared with a host, for lack of a server line.</summary>
/// <remarks>
/// A new server whose file names no member can be reached in no other way. These links end as soon as it knows the members: a caller could
/// otherwise stay, and act as one of them.
/// </remarks>
internal sealed class UnlistedPeers
{
    private const string Reason = "this server knows the members now, and checks their hostnames";

    private readonly Lock _gate = new();
    private readonly Dictionary<ServerId, PeerSocket> _links = [];
    private volatile bool _areAccepted;

    public bool AreAccepted => _areAccepted;

    /// <summary>Begins to accept such callers, or closes their links.</summary>
    public void Accept(bool areAccepted)
    {
        if (areAccepted == _areAccepted)
            return;
        lock (_gate)
        {
            _areAccepted = areAccepted;
            foreach (var link in _links.Values)
                link.Abort(Reason);
            _links.Clear();
        }
    }

    /// <summary>Keeps a new link. Closes it if the acceptance has ended during its handshake.</summary>
    public void Add(ServerId id, PeerSocket link)
    {
        lock (_gate)
        {
            if (_areAccepted)
                _links[id] = link;
            else
                link.Abort(Reason);
        }
    }
}
