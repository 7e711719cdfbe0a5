using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Detects that the addresses in a stored membership must not be used, because the cluster has moved or is a clone whose original may still
/// be running there (docs/design/membership.md#moves-and-clones).
/// </summary>
internal static class ForeignListRule
{
    /// <summary>
    /// Returns whether a member list has addresses, but none matches the corresponding server line. Always false if the configuration has
    /// no line for this server.
    /// </summary>
    public static bool IsForeign(Settings settings, IReadOnlyList<Member> members)
    {
        var hasOwnLine = settings.Ensemble.Count > 0 && !settings.IsOwnLineStored;
        var hasAddresses = members.Exists(static member => member.PeerAddress.Length > 0);
        return hasOwnLine && hasAddresses && !members.Exists(HasAddressOfLine);

        bool HasAddressOfLine(Member member) =>
            settings.Ensemble.Exists(line => line.Id == member.Id && IsSame(line.PeerAddress, member.PeerAddress));
    }

    /// <summary>Compares hosts and peer ports. An empty address, which stands for a wildcard address, matches nothing.</summary>
    private static bool IsSame(string one, string other) =>
        one.Length > 0 && EndpointOf(one).Equals(EndpointOf(other), StringComparison.OrdinalIgnoreCase);

    private static string EndpointOf(string address)
    {
        var host = HostName.Of(address);
        return address[host.Length..].Split(':') is [_, var peerPort, ..] ? $"{host.TrimEnd('.')}:{peerPort}" : address;
    }
}
