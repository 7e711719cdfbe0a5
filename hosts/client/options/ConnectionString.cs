namespace Quorate;

/// <summary>
/// Represents a ZooKeeper connection string: <c>host[:port],host[:port],…[/chroot]</c>. The default port is 2181. An IPv6 address followed
/// by a port must be enclosed in brackets. All client paths are relative to the chroot.
/// </summary>
/// <param name="Servers">The servers. <see cref="Parse"/> returns at least one.</param>
/// <param name="Chroot">A path without a trailing slash, or an empty string.</param>
public sealed record ConnectionString(IReadOnlyList<ServerAddress> Servers, string Chroot)
{
    private const int DefaultPort = 2181;

    /// <summary>Parses a connection string.</summary>
    /// <exception cref="ArgumentException">
    /// The string is malformed. The message identifies the invalid part and the expected format.
    /// </exception>
    public static ConnectionString Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var slash = text.IndexOf('/', StringComparison.Ordinal);
        var (list, chroot) = slash < 0 ? (text, "") : (text[..slash], text[slash..].TrimEnd('/'));
        var parts = list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var servers = parts.Select(part => ParseServer(part, text)).ToList();
        if (servers.Count == 0)
            throw Wrong(text, "it lists no servers", "host:port,host:port/chroot");
        if (chroot.Length > 0 && ZnodePath.Fault(chroot) is { } fault)
            throw Wrong(text, $"its chroot '{chroot}' {fault}", "a path such as /production");
        return new(servers, chroot);
    }

    /// <inheritdoc/>
    public override string ToString() => string.Join(',', Servers) + Chroot;

    private static ServerAddress ParseServer(string part, string text)
    {
        var host = part;
        var port = "";
        var bracket = part.LastIndexOf(']');
        var colon = part.LastIndexOf(':');
        if (bracket >= 0 || part[0] == '[')
        {
            if (part[0] != '[' || bracket < 0 || (bracket != part.Length - 1 && colon != bracket + 1))
                throw Wrong(text, $"'{part}' has a misplaced bracket", "[::1]:2181");
            host = part[1..bracket];
            port = part[(bracket + 1)..].TrimStart(':');
        }
        else if (colon >= 0 && part.IndexOf(':', StringComparison.Ordinal) == colon)
            (host, port) = (part[..colon], part[(colon + 1)..]);
        if (host.Length == 0)
            throw Wrong(text, $"'{part}' has no host", "host:port");
        var number = DefaultPort;
        var hasPort = port.Length > 0 || part.EndsWith(':');
        if (hasPort
            && (!int.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out number) || number is < 1 or > ushort.MaxValue))
            throw Wrong(text, $"the port of '{part}' is not a number from 1 to 65535", "host:2181");
        return new(host, number);
    }

    private static ArgumentException Wrong(string text, string fault, string expected) =>
        new($"The connection string '{text}' is invalid: {fault}. Expected: {expected}.", nameof(text));
}
