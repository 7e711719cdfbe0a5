namespace Quorate.Hosts.Tcp;

/// <summary>
/// The address at which a member accepts peer connections. The kernel stores it as host:peerPort:electionPort, with brackets around an IPv6
/// host.
/// </summary>
/// <remarks>The election port is kept for ZooKeeper's tools. Quorate holds elections over the single link between two members.</remarks>
internal sealed record PeerAddress(string Host, int Port)
{
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{(Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]" : Host)}:{Port}");

    /// <summary>Returns the address normalized for comparison: the host is lowercased, and has no trailing dot.</summary>
    public PeerAddress Canonical() => this with { Host = Host.TrimEnd('.').ToLowerInvariant() };

    /// <summary>Parses host:peerPort or host:peerPort:electionPort. The election port is ignored.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out PeerAddress? address)
    {
        address = null;
        var end = text.StartsWith('[') ? text.IndexOf(']', StringComparison.Ordinal) + 1 : text.IndexOf(':', StringComparison.Ordinal);
        if (end <= 0 || end >= text.Length || text[end] != ':')
            return false;
        var port = text.AsSpan(end + 1);
        var nextColon = port.IndexOf(':');
        if (nextColon >= 0)
            port = port[..nextColon];
        if (!ushort.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number == 0)
            return false;
        address = new(text[..end].Trim('[', ']'), number);
        return true;
    }
}
