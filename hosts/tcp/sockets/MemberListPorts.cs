namespace Quorate.Hosts.Tcp;

/// <summary>The ports of a server according to the ensemble's member list, and where its configuration differs from that.</summary>
internal static class MemberListPorts
{
    /// <summary>Returns the address on which other members connect.</summary>
    public static ListenAddress Peers(ServerOptions options, MemberList? list)
    {
        var configured = options.Peers!.Listen;
        if (Own(options, list) is not { } own || !PeerAddress.TryParse(own.PeerAddress, out var address))
            return configured;
        // A server that listens on all addresses, or has its own name for the same host, keeps its host.
        var isSameHost = PeerAddress.TryParse(LineOf(options, own.Id)?.PeerAddress ?? "", out var line) && IsSame(line.Host, address.Host);
        return Listed(options, configured, configured.Host is null || isSameHost ? configured.Host : address.Host, address.Port, own);
    }

    /// <summary>Returns the address for clients without encryption; null for none.</summary>
    /// <remarks>A listed line without a host, such as ;2181, must not open a port that clientPortAddress restricts.</remarks>
    public static ListenAddress? Clients(ServerOptions options, MemberList? list) =>
        options.Clients is { } configured && Own(options, list) is { } own && PeerAddress.TryParse(own.ClientAddress, out var address)
            ? Listed(options, configured, !ServerLine.IsAny(address.Host) ? address.Host : configured.Line is null ? configured.Host
                : configured.Restriction, address.Port, own)
            : options.Clients;

    /// <summary>Returns the hosts that the configuration, the member list and the machine give a server.</summary>
    public static string[] OwnHosts(ServerOptions options, string? listed) => [.. ((string?[])[options.SecureClients?.Host, listed,
        PeerAddress.TryParse(LineOf(options, options.Settings.Id)?.PeerAddress ?? "", out var own) ? own.Host : null, Dns.GetHostName(),
        options.Clients?.Host]).OfType<string>()];

    /// <summary>Returns all addresses on which a server listens.</summary>
    public static ListenAddress[] All(ServerOptions options, MemberList? list) => [.. ((ListenAddress?[])[
        options.Peers is null ? null : Peers(options, list), Clients(options, list), options.SecureClients,
        options.Http?.Admin, options.Http?.Metrics]).OfType<ListenAddress>()];

    /// <summary>Whether <see cref="ServerListeners.BoundClients"/> is the client address of a server line.</summary>
    public static bool IsBoundAt(string bound, string listed) =>
        !PeerAddress.TryParse(listed, out var address) || IsSame(bound, address.ToString())
        || (ServerLine.IsAny(address.Host) && bound.EndsWith($":{address.Port}", StringComparison.Ordinal));

    /// <summary>Whether another member uses a port, for clients or for members.</summary>
    public static bool IsUsedByAnother(ServerOptions options, MemberList list, int port) =>
        list.Members.Any(member => member.Id != options.Settings.Id
            && ((PeerAddress.TryParse(member.PeerAddress, out var peers) && peers.Port == port)
                || (PeerAddress.TryParse(member.ClientAddress, out var clients) && clients.Port == port)));

    /// <summary>Describes how the configured server lines differ from the member list, and what to do; null if they agree.</summary>
    public static string? Disagreement(ServerOptions options, MemberList list)
    {
        if (!list.Members.Any(member => member.Id == options.Settings.Id))
            return null;   // it gets a message when it has been added
        var file = options.ConfigFile ?? "the configuration";
        var differences = new List<string>();
        foreach (var member in list.Members)
            if (LineOf(options, member.Id) is not { } line)
                differences.Add($"server.{member.Id} is missing in {file}");
            else if (member.PeerAddress.Length > 0 && FindDifference(options, line, member) is var (listed, configured))
                differences.Add($"server.{member.Id} is {listed} in the list and {configured} in {file}");
        foreach (var line in options.Settings.Ensemble)
            if (!list.Members.Any(member => member.Id == line.Id))
                differences.Add($"server.{line.Id} is in {file}, but is no member");
        if (differences.Count == 0)
            return Clients(options, list) is { Port: var port } && port != options.Clients!.Port
                ? $"The member list has the client port {port} for this server, which is used. Set clientPort={port} in {file}." : null;
        return $"The server lines differ from the ensemble's member list: {string.Join("; ", differences)}. "
            + (list.IsReconfigured
                ? "The list is used, because a reconfig has changed it. Correct the server lines. "
                    + "If they are right, change the list: quorate members add."
                : "Until a reconfig changes the list, the server lines set the addresses. Use the same server lines on all members. "
                    + "They change neither members nor roles: do that with quorate members add and quorate members remove.");
    }

    /// <summary>Returns a member's line in the list and as configured; null if they agree. What only one sets is no difference.</summary>
    private static (string Listed, string Configured)? FindDifference(ServerOptions options, EnsembleMember line, EnsembleMember member)
    {
        var isOwn = member.Id == options.Settings.Id;
        _ = PeerAddress.TryParse(member.PeerAddress, out var peers);
        _ = PeerAddress.TryParse(member.ClientAddress, out var clients);
        if (!PeerAddress.TryParse(line.PeerAddress, out var linePeers) && isOwn)
            linePeers = peers is null ? null : peers with { Port = options.Peers!.Listen.Port };
        if (!PeerAddress.TryParse(line.ClientAddress, out var lineClients) || clients is null)
            clients = lineClients = null;
        var (rest, lineRest) = (RoleAndClients(clients, member.IsObserver), RoleAndClients(lineClients, line.IsObserver));
        return peers == linePeers && rest == lineRest ? null
            : (member.PeerAddress + rest, (line.PeerAddress is "" ? $"{linePeers}" : line.PeerAddress) + lineRest);
    }

    private static string RoleAndClients(PeerAddress? clients, bool isObserver)
    {
        if (clients is not null && ServerLine.IsAny(clients.Host))
            clients = clients with { Host = "0.0.0.0" };
        return $"{(isObserver ? ":observer" : "")}{(clients is null ? "" : $";{clients}")}";
    }

    private static EnsembleMember? Own(ServerOptions options, MemberList? list) =>
        list is { IsReconfigured: true } ? list.Members.FirstOrDefault(member => member.Id == options.Settings.Id) : null;

    private static EnsembleMember? LineOf(ServerOptions options, ServerId id) =>
        options.Settings.Ensemble.FirstOrDefault(line => line.Id == id);

    private static ListenAddress Listed(ServerOptions options, ListenAddress configured, string? host, int port, EnsembleMember own)
    {
        if (host is null && configured.Host is { } any && ServerLine.IsAny(any))
            host = any;
        var other = Array.Find([options.SecureClients, options.Http?.Admin, options.Http?.Metrics], it => it?.Port == port);
        var listed = new ListenAddress(host, port, configured.Key) { Restriction = configured.Restriction, UsedFor = other?.Key };
        return listed.IsSameAs(configured) ? configured with { IsAlsoListed = true }
            : listed with { Line = $"server.{own.Id}", Configured = configured };
    }

    private static bool IsSame(string host, string other) => string.Equals(host, other, StringComparison.OrdinalIgnoreCase);
}
