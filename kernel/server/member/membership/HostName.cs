namespace Quorate.Kernel.Members;

/// <summary>Classifies the host part of an address as wildcard or loopback, without resolving names.</summary>
internal static class HostName
{
    private static readonly IpAddress UnspecifiedIPv4 = new(0xFFFF_0000_0000);

    /// <summary>Returns the host of host:port or host:peerPort:electionPort. An IPv6 address is in brackets.</summary>
    public static string Of(string address)
    {
        var end = address.IndexOf(address.StartsWith('[') ? ']' : ':', StringComparison.Ordinal);
        if (end < 0)
            return address;
        return address[end] == ']' ? address[..(end + 1)] : address[..end];
    }

    /// <summary>Returns whether a host is an unspecified address, such as 0.0.0.0. Other servers cannot connect to it.</summary>
    public static bool IsUnspecified(string host) =>
        TryParse(host, out var address) ? address.Bits == 0 || address == UnspecifiedIPv4
            : host.Length > 0 && host.AsSpan().Trim("0.").IsEmpty;   // 0 and 0.0 are short for 0.0.0.0

    /// <summary>Returns whether only members on the same machine can connect to a host.</summary>
    public static bool IsLoopback(string host) =>
        TryParse(host, out var address)
            ? address.Bits == 1 || (address.IsIPv4 && (byte)(address.Bits >> 24) == 127)
            : host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    private static bool TryParse(string host, out IpAddress address)
    {
        var literal = host.StartsWith('[') ? host.Trim('[', ']') : host;
        var zone = literal.IndexOf('%', StringComparison.Ordinal);
        return IpAddress.TryParse(Encoding.UTF8.GetBytes(zone < 0 ? literal : literal[..zone]), out address);
    }
}
