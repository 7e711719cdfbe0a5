using System.Net.Sockets;

namespace Quorate;

/// <summary>
/// A ZooKeeper connection string: <c>host[:port],host[:port],…[/chroot]</c>. The default port is 2181. An IPv6 address followed by a port
/// must be enclosed in brackets. All client paths are relative to the chroot.
/// </summary>
/// <param name="Servers">The servers. <see cref="Parse"/> returns at least one.</param>
/// <param name="Chroot">A path without a trailing slash, or an empty string.</param>
internal sealed record ConnectionString(IReadOnlyList<ServerAddress> Servers, string Chroot)
{
    private const int DefaultPort = 2181;
    private const string Form = "host:port,host:port/chroot";

    /// <summary>Parses a connection string.</summary>
    /// <exception cref="ArgumentException">
    /// The string is malformed. The message identifies the invalid part and the expected format.
    /// </exception>
    public static ConnectionString Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        text = text.TrimEnd('\r', '\n');   // A file ends its last line, and no znode name can contain these.
        var slash = text.IndexOf('/', StringComparison.Ordinal);
        var list = slash < 0 ? text : text[..slash];
        var chroot = slash < 0 ? "" : text[slash..].TrimEnd('/');
        RejectOptions(text, list, chroot);
        if (list.EndsWith(':') && chroot.StartsWith("//", StringComparison.Ordinal))
            throw Wrong(text, "it is a URL", $"{Form}, without a scheme");
        var parts = list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var servers = parts.Select(part => ParseServer(part, text)).ToList();
        if (servers.Count == 0)
            throw Wrong(text, "it lists no servers", Form);
        if (chroot.AsSpan().IndexOfAny(',', ';', '?') is >= 0 and var separator)
            throw Wrong(text, $"its chroot '{chroot}' contains '{chroot[separator]}'", $"{Form}, with one chroot after the last server");
        if (chroot.Length > 0 && (ZnodePath.Fault(chroot) ?? TypedValues.RootFault(chroot)) is { } fault)
            throw Wrong(text, $"its chroot '{chroot}' {fault}", "a path such as /production");
        return new(servers, chroot);
    }

    /// <inheritdoc/>
    public override string ToString() => string.Join(',', Servers) + Chroot;

    /// <summary>
    /// Rejects options that other products accept in connection strings, such as <c>ssl=true</c> or <c>user:password@</c>. If parsed as a
    /// host or a chroot, they would leave the connection unprotected. The message does not quote the string, which may contain a password.
    /// </summary>
    private static void RejectOptions(string text, string list, string chroot)
    {
        var isUrl = text.Contains("://", StringComparison.Ordinal);
        var hasUser = (isUrl ? text : list).Contains('@', StringComparison.Ordinal);
        var afterChroot = chroot.AsSpan().IndexOfAny(",;?& ");
        var hasOptionAfterChroot = afterChroot >= 0 && chroot.AsSpan(afterChroot).Contains('=');
        if (hasUser || list.Contains('=', StringComparison.Ordinal) || hasOptionAfterChroot)
            throw new ArgumentException(
                $"The connection string is invalid: it contains options or a password, so it is not shown. Expected: {Form}. "
                + "Set TLS and the credential separately (UseTls, Credential).", nameof(text));
    }

    private static ServerAddress ParseServer(string part, string text)
    {
        var host = part;
        var port = "";
        var bracket = part.LastIndexOf(']');
        var colon = part.LastIndexOf(':');
        if (part.Any(static letter => letter == ';' || char.IsWhiteSpace(letter)))
            throw Wrong(text, $"'{part}' is not one server", $"{Form}, with commas between the servers");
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
        if (!IsHost(host))
            throw Wrong(text, $"'{host}' is not a host name or an IP address", Form);
        var number = DefaultPort;
        var hasPort = port.Length > 0 || part.EndsWith(':');
        if (hasPort
            && (!int.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out number) || number is < 1 or > ushort.MaxValue))
            throw Wrong(text, $"the port of '{part}' is not a number from 1 to 65535", "host:2181");
        return new(host, number);
    }

    private static bool IsHost(string host)
    {
        if (host.Contains(':', StringComparison.Ordinal))
            return IPAddress.TryParse(host, out var address) && address.AddressFamily == AddressFamily.InterNetworkV6;
        var labels = (host.EndsWith('.') ? host[..^1] : host).Split('.');

        // The resolver would take a number, such as the port in "host,2181", for an IPv4 address.
        if (labels.All(static label => label.All(char.IsAsciiDigit)))
            return labels.Length == 4 && IPAddress.TryParse(host, out _);
        return labels.All(IsLabel);
    }

    /// <summary>DNS allows no underscore in a host name, but Docker does.</summary>
    private static bool IsLabel(string label) =>
        label.Length > 0 && label.All(static letter => char.IsLetterOrDigit(letter) || letter is '-' or '_');

    private static ArgumentException Wrong(string text, string fault, string expected) =>
        new($"The connection string '{text}' is invalid: {fault}. Expected: {expected}.", nameof(text));
}
