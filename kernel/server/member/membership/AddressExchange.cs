using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Lets a member learn its own address from the other members when its configuration does not specify one.</summary>
/// <remarks>
/// In a container, the container's own server line often has 0.0.0.0, the address to listen on. The member list needs an address that other
/// members can use, and their configurations have it.
/// </remarks>
internal sealed class AddressExchange(Settings settings, Raft raft, LinkTable links, Lifecycle lifecycle, Contacts contacts)
{
    /// <summary>This member's own addresses as reported by each peer, indexed by peer id.</summary>
    private readonly Member?[] _reportedAddresses = new Member?[byte.MaxValue + 1];

    /// <summary>Returns the server line of a member; null if the configuration has none.</summary>
    private EnsembleMember? LineOf(ServerId id) => settings.Ensemble.Find(line => line.Id == id);

    /// <summary>The number of valid address responses received from peers.</summary>
    public int Responses { get; private set; }

    /// <summary>
    /// Asks the given peer for this member's own address, unless it is configured locally or that peer has already replied.
    /// </summary>
    public void Ask(ServerId from, Effects effects)
    {
        if (LineOf(settings.Id) is { PeerAddress.Length: 0 } && _reportedAddresses[from.Value] is null)
            links.Send(from, PeerKind.AddressQuery, [], effects);
    }

    /// <summary>Answers an address query by telling the peer which address this server has for it.</summary>
    public void Respond(ServerId to, Effects effects)
    {
        var line = LineOf(to);
        var known = line is { PeerAddress.Length: > 0 }
            ? new Member(to, line.PeerAddress, line.ClientAddress) : contacts.UsableList.Find(to);
        if (known is { PeerAddress.Length: > 0 })
            links.Send(to, PeerKind.Address, new Membership([known], []).Encode(), effects);
    }

    /// <summary>
    /// Records this member's own address as reported by a peer. Returns false if the response has no such address or comes from another
    /// cluster.
    /// </summary>
    public bool ResponseReceived(ServerId from, in PeerMessage message)
    {
        if (!Membership.TryDecode(message.Body, out var reported) || reported.Find(settings.Id) is not { PeerAddress.Length: > 0 } own)
            return false;
        if (lifecycle.IsInEnsemble && message.Sender.Ensemble != 0 && !raft.Recognizes(from, message.Sender))
            return false;
        _reportedAddresses[from.Value] = own;
        Responses++;
        return true;
    }

    /// <summary>
    /// Returns the given member with the addresses from its <c>server.N</c> line. If this server's own line has only a wildcard address,
    /// uses the address that peers reported.
    /// </summary>
    public Member Locate(Member member)
    {
        if (LineOf(member.Id) is not { } line)
            return member;
        var reported = line.PeerAddress.Length == 0 ? ReportedAddress(member.PeerAddress) : null;
        var client = line.ClientAddress.Length > 0 ? line.ClientAddress : reported?.ClientAddress ?? "";
        // If this line has no client address but another line does, keep the one in the membership: a configuration may give only the local
        // server's client address. If no line has one, the operator is hiding them from clients, so clear it.
        var keepsListedClient = client.Length == 0 && settings.Ensemble.Exists(static other => other.ClientAddress.Length > 0);
        return member with
        {
            PeerAddress = reported?.PeerAddress ?? (line.PeerAddress.Length > 0 ? line.PeerAddress : member.PeerAddress),
            ClientAddress = keepsListedClient ? member.ClientAddress : client,
        };
    }

    /// <summary>
    /// Chooses among the addresses that peers reported for this member. Keeps the current address, <paramref name="listed"/>, if any peer
    /// reported it; otherwise uses the report of the peer with the lowest id.
    /// </summary>
    private Member? ReportedAddress(string listed) =>
        Array.Find(_reportedAddresses, it => it?.PeerAddress == listed) ?? Array.Find(_reportedAddresses, static it => it is not null);
}
