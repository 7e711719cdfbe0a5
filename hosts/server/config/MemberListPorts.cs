namespace Quorate.Hosts.Embedded;

/// <summary>
/// Determines a server's listen addresses from its configuration and the cluster's member list, which takes precedence after a reconfig.
/// Also describes where the two disagree.
/// </summary>
internal static class MemberListPorts
{
    /// <summary>Returns the address on which other members connect.</summary>
    public static ListenAddress Peers(ServerOptions options, MemberList? list)
    {
        var configured = options.Peers!.Listen;
        if (Own(options, list) is not { } own || !PeerAddress.TryParse(own.PeerAddress, out var address))
            return configured;
        // Keep the configured listen host if the server listens on all addresses, or if the member list still names the same host as its
        // server line. Only the port then comes from the member list.
        var keepsHost = configured.Host is null || IsSame(PeerHostOfLine(options, own.Id), address.Host);
        var host = keepsHost ? configured.Host : address.Host;
        return Listed(options, configured, host, address.Port, own);
    }

    /// <summary>Returns the listen address of the plaintext client port; null if that port is disabled.</summary>
    public static ListenAddress? Clients(ServerOptions options, MemberList? list)
    {
        if (options.Clients is not { } configured)
            return null;
        if (Own(options, list) is not { } own || !PeerAddress.TryParse(own.ClientAddress, out var address))
            return configured;
        if (!ListenAddress.IsAny(address.Host))
            return Listed(options, configured, address.Host, address.Port, own);

        // If the member list gives only a client port, as in ";2181", keep the configured clientPortAddress. Otherwise a deliberately
        // restricted port would open on all addresses.
        var host = configured.Line is null ? configured.Host : configured.Restriction;
        return Listed(options, configured, host, address.Port, own);
    }

    /// <summary>Returns this server's host names from the configuration, the member list and the OS.</summary>
    public static string[] OwnHosts(ServerOptions options, string? listed)
    {
        var ofLine = PeerHostOfLine(options, options.Settings.Id);
        string?[] hosts = [options.SecureClients?.Host, listed, ofLine, Dns.GetHostName(), options.Clients?.Host];
        return [.. hosts.OfType<string>()];
    }

    /// <summary>Returns all addresses on which a server listens.</summary>
    public static ListenAddress[] All(ServerOptions options, MemberList? list)
    {
        var peers = options.Peers is null ? null : Peers(options, list);
        ListenAddress?[] addresses = [peers, Clients(options, list), options.SecureClients, options.Http?.Admin, options.Http?.Metrics];
        return [.. addresses.OfType<ListenAddress>()];
    }

    /// <summary>
    /// Whether <paramref name="bound"/>, a value of <see cref="ServerListeners.BoundClients"/>, matches the client address
    /// <paramref name="listed"/> from a server line. Also true if the line has no client address.
    /// </summary>
    public static bool IsBoundAt(string bound, string listed)
    {
        if (!PeerAddress.TryParse(listed, out var address) || IsSame(bound, address.ToString()))
            return true;
        return ListenAddress.IsAny(address.Host) && bound.EndsWith($":{address.Port}", StringComparison.Ordinal);
    }

    /// <summary>Whether any other member uses the given port number as its client or peer port.</summary>
    public static bool IsUsedByAnother(ServerOptions options, MemberList list, int port)
    {
        var others = list.Members.Where(member => member.Id != options.Settings.Id);
        return others.Any(member => HasPort(member.PeerAddress) || HasPort(member.ClientAddress));

        bool HasPort(string text) => PeerAddress.TryParse(text, out var address) && address.Port == port;
    }

    /// <summary>Describes how the configured server lines differ from the member list, and what to do; null if they agree.</summary>
    public static string? Disagreement(ServerOptions options, MemberList list)
    {
        if (!list.Members.Any(member => member.Id == options.Settings.Id))
            return null;   // differences are reported once this server has been added
        var file = options.ConfigFile ?? "the configuration";
        // With a members file, check only the client port. The autopilot itself resolves or reports other differences from that file.
        if (options.Settings.MembersFile is not null)
            return LineOf(options, options.Settings.Id) is { ClientAddress: "" } ? DescribeOtherClientPort(options, list, file) : null;
        var differences = FindDifferences(options, list, file);
        if (differences.Count == 0)
            return DescribeOtherClientPort(options, list, file);

        var fact = $"The server lines differ from the cluster's member list: {string.Join("; ", differences)}.";
        if (list.IsForeign)
            return $"{fact} No address matches, so this server ignores the listed ones. If the cluster has moved, its leader will "
                + "replace them. Otherwise correct the server lines and restart the server.";
        if (list.IsReconfigured)
            return $"{fact} The list takes precedence, because a reconfig has changed it. Correct the server lines or, if they are right, "
                + "update the list with quorate members add.";
        return $"{fact} Until a reconfig changes the list, the server lines set the addresses. Use the same server lines on all members. "
            + "They do not change membership or roles; for that, use quorate members add and quorate members remove.";
    }

    /// <summary>
    /// Returns a warning if the member list publishes client addresses that the server lines deliberately omit; otherwise null.
    /// </summary>
    public static string? UnwantedClientAddresses(ServerOptions options, MemberList list)
    {
        var arePublished = list.IsReconfigured && list.Members.All(static member => member.ClientAddress is not "");
        if (!arePublished || options.Settings.Ensemble.Any(static line => line.ClientAddress is not ""))
            return null;
        return "The server lines have no client addresses, but the member list does, and Curator connects to those. "
            + "To remove them, pass the server lines to quorate members add.";
    }

    private static string? DescribeOtherClientPort(ServerOptions options, MemberList list, string file)
    {
        if (Clients(options, list) is not { } used || used.Port == options.Clients!.Port)
            return null;
        return $"This server is using client port {used.Port} from the member list. Set clientPort={used.Port} in {file}.";
    }

    private static List<string> FindDifferences(ServerOptions options, MemberList list, string file)
    {
        var differences = new List<string>();
        foreach (var member in list.Members)
            if (LineOf(options, member.Id) is not { } line)
                differences.Add($"server.{member.Id} is missing from {file}");
            else if (member.PeerAddress.Length > 0 && FindDifference(options, line, member) is { } difference)
                differences.Add($"server.{member.Id} is {difference.Listed} in the list and {difference.Configured} in {file}");
        foreach (var line in options.Settings.Ensemble)
            if (!list.Members.Any(member => member.Id == line.Id))
                differences.Add($"server.{line.Id} is in {file}, but is not a member");
        return differences;
    }

    /// <summary>
    /// Compares a member's entry in the member list with its configured server line. Returns both as text if they differ, or null if they
    /// agree. Client addresses are compared only if both are set.
    /// </summary>
    private static (string Listed, string Configured)? FindDifference(ServerOptions options, EnsembleMember line, EnsembleMember member)
    {
        var listedPeers = AddressIn(member.PeerAddress);
        var linePeers = AddressIn(line.PeerAddress);
        if (linePeers is null && listedPeers is not null && member.Id == options.Settings.Id)
            linePeers = listedPeers with { Port = options.Peers!.Listen.Port };

        var listedClients = AddressIn(member.ClientAddress);
        var lineClients = AddressIn(line.ClientAddress);
        if (listedClients is null || lineClients is null)
            listedClients = lineClients = null;

        var listedRest = RoleAndClients(listedClients, member.IsObserver);
        var lineRest = RoleAndClients(lineClients, line.IsObserver);
        if (listedPeers == linePeers && listedRest == lineRest)
            return null;
        var lineStart = line.PeerAddress is "" ? $"{linePeers}" : line.PeerAddress;
        return (member.PeerAddress + listedRest, lineStart + lineRest);
    }

    private static string RoleAndClients(PeerAddress? clients, bool isObserver)
    {
        var role = isObserver ? ":observer" : "";
        if (clients is null)
            return role;
        if (ListenAddress.IsAny(clients.Host))
            clients = clients with { Host = "0.0.0.0" };
        return $"{role};{clients}";
    }

    private static EnsembleMember? Own(ServerOptions options, MemberList? list) =>
        list is { IsReconfigured: true } ? list.Members.FirstOrDefault(member => member.Id == options.Settings.Id) : null;

    private static EnsembleMember? LineOf(ServerOptions options, ServerId id) =>
        options.Settings.Ensemble.FirstOrDefault(line => line.Id == id);

    private static string? PeerHostOfLine(ServerOptions options, ServerId id) => AddressIn(LineOf(options, id)?.PeerAddress ?? "")?.Host;

    private static PeerAddress? AddressIn(string text) => PeerAddress.TryParse(text, out var address) ? address : null;

    private static ListenAddress Listed(ServerOptions options, ListenAddress configured, string? host, int port, EnsembleMember own)
    {
        if (host is null && configured.Host is { } any && ListenAddress.IsAny(any))
            host = any;
        var other = Array.Find([options.SecureClients, options.Http?.Admin, options.Http?.Metrics], it => it?.Port == port);
        var listed = new ListenAddress(host, port, configured.Key) { Restriction = configured.Restriction, UsedFor = other?.Key };
        if (listed.IsSameAs(configured))
            return configured with { IsAlsoListed = true };
        return listed with { Line = $"server.{own.Id}", Configured = configured };
    }

    private static bool IsSame(string? host, string other) => string.Equals(host, other, StringComparison.OrdinalIgnoreCase);
}
