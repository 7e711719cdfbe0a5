using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>The differences between the current membership and the desired one. Disk ids are not compared.</summary>
internal sealed class MembershipDifference(Membership current, Membership wanted)
{
    /// <summary>The desired servers that are not members yet.</summary>
    public List<Member> Joining => wanted.Members.FindAll(line => current.Find(line.Id) is null);

    /// <summary>The current members that the desired membership omits.</summary>
    public List<Member> Leaving => current.Members.FindAll(member => wanted.Find(member.Id) is null);

    /// <summary>The observers that are to be voters.</summary>
    public List<Member> Promoted => current.Observers.FindAll(member => wanted.IsVoter(member.Id));

    /// <summary>The voters that are to be observers.</summary>
    public List<Member> Demoted => current.Voters.FindAll(member => wanted.IsObserver(member.Id));

    /// <summary>The members whose desired addresses differ. An address that is missing on either side is ignored.</summary>
    public List<Member> Moved => current.Members.FindAll(member => wanted.Find(member.Id) is { } line
        && (Differ(member.PeerAddress, line.PeerAddress) || Differ(member.ClientAddress, line.ClientAddress)));

    /// <summary>The number of differences.</summary>
    public int Count => Joining.Count + Leaving.Count + Promoted.Count + Demoted.Count + Moved.Count;

    private static bool Differ(string one, string other) =>
        one.Length > 0 && other.Length > 0 && !Canonical(one).Equals(Canonical(other), StringComparison.OrdinalIgnoreCase);

    /// <summary>Removes a wildcard host from an address, so that spellings such as 0.0.0.0 and [::] compare equal.</summary>
    private static string Canonical(string address)
    {
        var host = HostName.Of(address);
        return HostName.IsUnspecified(host) ? address[host.Length..] : address;
    }
}
