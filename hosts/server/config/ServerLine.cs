namespace Quorate.Hosts.Embedded;

/// <summary>A server.N line of a configuration, which describes one member.</summary>
/// <param name="Id">The id N.</param>
/// <param name="Host">An IP address or a name; IPv6 without brackets.</param>
/// <param name="PeerPort">The port for other members.</param>
/// <param name="ElectionPort">ZooKeeper's election port; stored, but not used.</param>
/// <param name="IsObserver">Whether the member has no vote.</param>
/// <param name="ClientHost">The address for clients; null for all addresses of the member, or if the line has none.</param>
/// <param name="ClientPort">The port for clients; null if the line has none.</param>
/// <param name="Source">The line.</param>
internal sealed record ServerLine(
    ServerId Id, string Host, int PeerPort, int ElectionPort, bool IsObserver, string? ClientHost, int? ClientPort, ConfigValue Source)
{
    public const string Prefix = "server.";

    private const string Form = "host:peerPort:electionPort[:participant or :observer][;[address:]clientPort], as in host1:2888:3888";

    /// <summary>The address for members in the kernel's format, host:peerPort:electionPort.</summary>
    public string PeerAddress => string.Create(CultureInfo.InvariantCulture, $"{new PeerAddress(Host, PeerPort)}:{ElectionPort}");

    /// <summary>The address for clients in the kernel's format, address:clientPort; empty if the line has none.</summary>
    public string ClientAddress => ClientPort is { } port ? new PeerAddress(ClientHost ?? "0.0.0.0", port).ToString() : "";

    /// <summary>Whether the host is an unspecified address such as 0.0.0.0, which is valid for listening but not for connecting.</summary>
    public bool IsUnspecified => ListenAddress.IsAny(Host);

    /// <summary>
    /// Whether <paramref name="host"/> is equivalent to this line's client host: both are wildcards, or they have the same name, or they
    /// resolve to a common IP address.
    /// </summary>
    public bool ServesClientsAt(string host) => ClientHost is null ? ListenAddress.IsAny(host)
        : host == ClientHost || AddressesOf(host).Intersect(AddressesOf(ClientHost)).Any();

    /// <summary>Whether the host is a loopback address, so that the member is on this machine.</summary>
    public bool IsLoopback => Host == "localhost" || (IPAddress.TryParse(Host, out var address) && IPAddress.IsLoopback(address));

    /// <summary>Parses a line.</summary>
    /// <exception cref="StartRefusedException">The line is malformed. The message shows the expected form.</exception>
    public static ServerLine Parse(ConfigValue line)
    {
        if (!byte.TryParse(line.Key.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var id) || id == 0)
            throw line.Refused("N in server.N must be a number from 1 to 255, the myid of that member. To migrate a ZooKeeper cluster with "
                + "an id outside that range, renumber that member in all server lines and in its myid: "
                + "see hosts/docs/operating/migration.md");
        if (line.Value.Contains('|', StringComparison.Ordinal))
            throw line.Refused("use one address per member; multiple addresses separated by | are not supported");
        var parts = line.Value.Split(';', StringSplitOptions.TrimEntries);
        var fields = Fields(parts[0]);
        if (parts.Length > 2 || fields.Count is < 3 or > 4 || fields[0].Length == 0)
            throw line.Refused($"expected {Form}");
        var isObserver = fields.Count == 4 && (fields[3].ToUpperInvariant() switch
        {
            "OBSERVER" => true,
            "PARTICIPANT" => false,
            _ => throw line.Refused("expected participant or observer as the role in " + Form),
        });
        var (clientHost, clientPort) = parts.Length == 2 ? Client(line, parts[1]) : (null, null);
        return new(new(id), fields[0], Port(line, fields[1]), Port(line, fields[2]), isObserver, clientHost, clientPort, line);
    }

    /// <summary>
    /// Builds a line for a member that is missing from the configuration; <paramref name="origin"/> says where it was found.
    /// </summary>
    public static ServerLine Of(EnsembleMember member, string origin)
    {
        var role = member.IsObserver ? ":observer" : "";
        var clients = member.ClientAddress is "" ? "" : $";{member.ClientAddress}";
        return Parse(new($"{Prefix}{member.Id}", member.PeerAddress + role + clients, origin));
    }

    private static IPAddress[] AddressesOf(string host)
    {
        try
        {
            return LocalNames.LookUp(host);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return [];
        }
    }

    private static (string? Host, int? Port) Client(ConfigValue line, string text) => Fields(text) switch
    {
        [var port] => (null, Port(line, port)),
        [var host, var port] when ListenAddress.IsAny(host) => (null, Port(line, port)),
        [{ Length: > 0 } host, var port] => (host, Port(line, port)),
        _ => throw line.Refused($"expected {Form}"),
    };

    private static int Port(ConfigValue line, string text) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
            ? port
            : throw line.Refused($"\"{text}\" is not a port from 1 to 65535 in {Form}");

    /// <summary>Splits an address at its colons, keeping a bracketed IPv6 host in one piece.</summary>
    private static List<string> Fields(string text) => text.Split(']', 2) switch
    {
        [['[', .. var host], [':', .. var rest]] => [host, .. rest.Split(':', StringSplitOptions.TrimEntries)],
        [['[', ..], _] => [],
        _ => [.. text.Split(':', StringSplitOptions.TrimEntries)],
    };
}
