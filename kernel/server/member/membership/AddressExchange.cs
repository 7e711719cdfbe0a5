using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Lets a member learn its own address from the other members when its configuration does not specify one.</summary>
/// <remarks>
/// In a container, the container's own server line often has 0.0.0.0, the address to listen on. The member list needs an address that other
/// members can use, and their configurations have it.
/// </remarks>
internal sealed class AddressExchange(Settings settings, Raft raft, LinkTable links, Lifecycle lifecycle, Contacts contacts)
{
    /// <summary>The addresses of this member that others have sent, by the id of the sender.</summary>
    private readonly Member?[] _reportedAddresses = new Member?[byte.MaxValue + 1];

    /// <summary>Returns the server line of a member; null if the configuration has none.</summary>
    private EnsembleMember? LineOf(ServerId id) => settings.Ensemble.Find(line => line.Id == id);

    /// <summary>The number of responses so far.</summary>
    public int Responses { get; private set; }

    /// <summary>Asks another member for the address of this one if the configuration does not have it.</summary>
    public void Ask(ServerId from, Effects effects)
    {
        if (LineOf(settings.Id) is { PeerAddress.Length: 0 } && _reportedAddresses[from.Value] is null)
            links.Send(from, PeerKind.AddressQuery, [], effects);
    }

    /// <summary>Sends a member the address at which this one reaches it.</summary>
    public void Respond(ServerId to, Effects effects)
    {
        var line = LineOf(to);
        var known = line is { PeerAddress.Length: > 0 }
            ? new Member(to, line.PeerAddress, line.ClientAddress) : contacts.UsableList.Find(to);
        if (known is { PeerAddress.Length: > 0 })
            links.Send(to, PeerKind.Address, new Membership([known], []).Encode(), effects);
    }

    /// <summary>Processes a response. Returns whether it has an address of this member.</summary>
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

    /// <summary>Returns a member with its configured addresses. If those of this member are missing, other members provide them.</summary>
    public Member Locate(Member member)
    {
        if (LineOf(member.Id) is not { } line)
            return member;
        var reported = line.PeerAddress.Length == 0 ? ReportedAddress(member.PeerAddress) : null;
        var client = line.ClientAddress.Length > 0 ? line.ClientAddress : reported?.ClientAddress ?? "";
        // Each member's configuration may give only its own client address, so keep the listed one. If no line has a client address, the
        // operator is hiding them from clients.
        var keepsListedClient = client.Length == 0 && settings.Ensemble.Exists(static other => other.ClientAddress.Length > 0);
        return member with
        {
            PeerAddress = reported?.PeerAddress ?? (line.PeerAddress.Length > 0 ? line.PeerAddress : member.PeerAddress),
            ClientAddress = keepsListedClient ? member.ClientAddress : client,
        };
    }

    /// <summary>
    /// Returns the address of this member received from others. If their configurations differ, the listed address is kept while any of
    /// them has it; otherwise the member with the lowest id decides.
    /// </summary>
    private Member? ReportedAddress(string listed) =>
        Array.Find(_reportedAddresses, it => it?.PeerAddress == listed) ?? Array.Find(_reportedAddresses, static it => it is not null);
}
