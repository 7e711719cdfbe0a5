using System.Net.NetworkInformation;

namespace Quorate.Hosts.Tcp;

/// <summary>Represents an address on which the server listens.</summary>
/// <param name="Host">
/// A local IP address or host name. Use <see langword="null"/>, 0.0.0.0 or :: to listen on all IPv4 and IPv6 addresses.
/// </param>
/// <param name="Port">The port; 0 lets the system choose one.</param>
/// <param name="Key">The port's configuration key, for use in messages.</param>
public sealed record ListenAddress(string? Host, int Port, string Key)
{
    /// <summary>
    /// The <see cref="Key"/> of the peer port. It is not a real configuration key, because only a <c>server.N</c> line sets that port.
    /// </summary>
    internal const string PeerKey = "peer port";

    /// <summary>The configuration key of the host, for messages.</summary>
    internal string HostKey { get; init; } = $"{Key}Address";

    /// <summary>The <c>server.N</c> line that sets the port, for messages; null if the port is set by its own configuration key.</summary>
    internal string? Line { get; init; }

    /// <summary>Whether the port comes from the ensemble's member list and not from the configuration.</summary>
    internal bool IsListed => Configured is not null;

    /// <summary>If this address comes from the member list, the address in the configuration that it overrides; otherwise null.</summary>
    internal ListenAddress? Configured { get; init; }

    /// <summary>
    /// Whether this configured address is also in the cluster's member list. The member list takes precedence, so editing only the
    /// configuration would not change the address.
    /// </summary>
    internal bool IsAlsoListed { get; init; }

    /// <summary>
    /// If this port comes from the member list but another listener of this server already uses it, that listener's configuration key;
    /// otherwise null.
    /// </summary>
    internal string? UsedFor { get; init; }

    /// <summary>
    /// The host set by clientPortAddress; null if unset. Whatever the member list says, the port binds only to that host's addresses or to
    /// loopback.
    /// </summary>
    internal string? Restriction { get; init; }

    /// <summary>Whether a port for clients at 127.0.0.1 also listens on ::1, because localhost can mean either.</summary>
    internal bool HasBothLoopbacks { get; init; }

    /// <summary>Whether a socket is only bound, so that it refuses connections until <see cref="ReservedPort.Open"/> is called.</summary>
    internal bool IsOnlyReserved { get; init; }

    /// <summary>The cached result of <see cref="LookUp"/>; null to let <see cref="Bind(int)"/> resolve the host.</summary>
    internal IPAddress[]? Found { get; init; }

    /// <summary>
    /// Whether a failure of <see cref="Bind(int)"/> may be transient: the host is a name that does not resolve to this machine yet.
    /// </summary>
    internal bool MayResolveLater(StartRefusedException failure)
    {
        var isName = Host is not null && !IPAddress.TryParse(Host, out _);
        var error = (failure.InnerException as SocketException)?.SocketErrorCode;
        return isName && error is SocketError.AddressNotAvailable or SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData;
    }

    /// <summary>Whether a host is an unspecified address: 0.0.0.0, or :: in any of its forms.</summary>
    internal static bool IsAny(string host)
    {
        if (!IPAddress.TryParse(host, out var address))
            return false;
        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        return plain.Equals(IPAddress.Any) || plain.Equals(IPAddress.IPv6Any);
    }

    /// <summary>Whether two addresses have the same host and port.</summary>
    internal bool IsSameAs(ListenAddress? other) =>
        other is not null && Port == other.Port && string.Equals(Host, other.Host, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Throws if two of the given addresses need the same port. Without this check, the second bind would fail with an error that wrongly
    /// blames another process.
    /// </summary>
    internal static void RefuseShared(ListenAddress[] all)
    {
        foreach (var (index, second) in all.Index())
            if (Array.Find(all[..index], second.SharesPortWith) is { } first)
                throw new StartRefusedException($"Port {second.Port} is set twice: for {first.Name} and for {second.Name}. "
                    + $"Choose another port: {second.AnotherPort()}.");
    }

    private bool SharesPortWith(ListenAddress other) =>
        Port != 0 && Port == other.Port && (IsSameAs(other) || IsOnAllAddresses || other.IsOnAllAddresses);

    internal bool IsOnAllAddresses => IsAny(Host ?? "::");

    /// <summary>Returns whether a host resolves to an address of this machine. May block on DNS.</summary>
    internal static bool IsLocal(string host)
    {
        try
        {
            new ListenAddress(host, 0, "").Bind(backlog: 1).Dispose();
            return true;
        }
        catch (Exception e) when (e is StartRefusedException or SocketException)
        {
            return false;
        }
    }

    /// <summary>Returns host:port, with * for all addresses.</summary>
    public override string ToString() => new PeerAddress(Host ?? "*", Port).ToString();

    /// <summary>Resolves the host, and returns those of its IP addresses that clientPortAddress allows. May block on DNS.</summary>
    internal IPAddress[] LookUp()
    {
        var addresses = Resolve();
        if (Restriction is null || Restriction == Host)
            return addresses;
        var allowed = (this with { Host = Restriction }).Resolve();
        var usable = Array.FindAll(addresses, address => IPAddress.IsLoopback(address) || allowed.Contains(address));
        if (usable.Length == 0)
            throw new StartRefusedException($"clientPortAddress={Restriction} does not allow {Host}. {AnotherHost()}: a line with only the "
                + "client port works with any value of that key. Alternatively, remove the key, and restart the server if it is running.");
        return usable;
    }

    /// <summary>Creates a socket that listens on this address.</summary>
    /// <exception cref="StartRefusedException">The address cannot be bound. The message says what to change.</exception>
    internal Socket Bind(int backlog)
    {
        // Bind the first address that belongs to this machine. A host name can also resolve to other machines, or to a stale address.
        var addresses = Found ?? LookUp();
        for (var i = 0; ; i++)
            try
            {
                return Bind(addresses[i], backlog);
            }
            catch (StartRefusedException e) when (i + 1 < addresses.Length && MayResolveLater(e))
            {
                // This address is not available on this machine, so try the next one.
            }
    }

    /// <summary>
    /// Creates a listening socket for every local address that the host resolves to. If the first address bound is loopback, no others are
    /// bound.
    /// </summary>
    internal Socket[] BindEach(int backlog)
    {
        List<Socket> all = [Bind(backlog)];
        try
        {
            if (all[0].LocalEndPoint is IPEndPoint { Address: var first } && !IPAddress.IsLoopback(first))
                foreach (var other in (Found ?? LookUp()).Except([first]).Where(static it => IsLocal($"{it}")))
                    all.Add(Bind(other, backlog));
            return [.. all];
        }
        catch (StartRefusedException)
        {
            all.ForEach(static socket => socket.Dispose());
            throw;
        }
    }

    /// <summary>
    /// Creates the listening sockets for a client port: one on this address and, if <see cref="HasBothLoopbacks"/> is set and the machine
    /// has IPv6 loopback, a second on ::1.
    /// </summary>
    internal Socket[] BindForClients(int backlog)
    {
        var first = Bind(backlog);
        if (!HasBothLoopbacks || !Socket.OSSupportsIPv6 || !IsLocal("::1"))
            return [first];
        try
        {
            return [first, (this with { Host = "::1" }).Bind(IPAddress.IPv6Loopback, backlog)];
        }
        catch (StartRefusedException)
        {
            // Give up 127.0.0.1 too. If another server holds ::1, clients of "localhost" would be split between the two servers.
            first.Dispose();
            throw;
        }
    }

    /// <summary>Checks that this address could be bound once this process closes its own sockets on the same port.</summary>
    internal void TryInPlaceOf(ListenAddress[] bound)
    {
        // A trial bind to the real port could conflict with our own sockets, so use port 0, which tests only the host. Use the real port if
        // we do not hold it, or if another process is listening there.
        var address = bound is [] || IsTakenByAnother(bound) ? this : this with { Port = 0 };
        address.Bind(backlog: 1).Dispose();
    }

    /// <summary>Whether a socket other than those of this process listens on this address.</summary>
    private bool IsTakenByAnother(ListenAddress[] bound)
    {
        var listeners = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();
        var listening = listeners.Where(it => it.Port == Port).Select(static it => it.Address).ToArray();
        if (listening.Length <= bound.Length)
            return false;
        var others = listening.Except(bound.SelectMany(static it => it.Resolve()));
        return others.Any(other => Array.Exists(Found ?? Resolve(), wanted => Includes(wanted, other)));

        static bool Includes(IPAddress wanted, IPAddress other) =>
            wanted.Equals(other)
            || wanted.Equals(IPAddress.IPv6Any)
            || (wanted.Equals(IPAddress.Any) && other.AddressFamily == wanted.AddressFamily);
    }

    private Socket Bind(IPAddress address, int backlog)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.Equals(IPAddress.IPv6Any))
                socket.DualMode = true;
            socket.Bind(new IPEndPoint(address, Port));
            if (LocalNames.IsForeign(address))
                throw new SocketException((int)SocketError.AddressNotAvailable);
            if (IsOnlyReserved)
                ReservedPort.Keep(socket);
            else
                socket.Listen(backlog < 0 ? int.MaxValue : Math.Max(1, backlog));
            return socket;
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw Refusal(address, e);
        }
    }

    /// <summary>Describes a failure to bind the given IP address, or to listen on it.</summary>
    internal StartRefusedException Refusal(IPAddress address, SocketException failure) =>
        failure.SocketErrorCode is SocketError.AddressAlreadyInUse
            ? PortInUse(address, failure)
            : new(DescribeBindFailure(failure), failure);

    private string DescribeBindFailure(SocketException failure) => failure.SocketErrorCode switch
    {
        SocketError.AddressNotAvailable => $"This machine does not have the address {Host}.{LateName()}{OtherId()} {AnotherHost()}.",
        SocketError.AccessDenied => $"This user is not permitted to listen on port {Port}. Choose one above 1023: {AnotherPort()}.",
        _ => $"Cannot listen on {this} ({Key}): {failure.Message}",
    };

    private StartRefusedException PortInUse(IPAddress address, SocketException cause)
    {
        var place = Host switch
        {
            null => "this machine",
            _ when IPAddress.IsValid(Host) => Host,
            _ => $"{Host} ({address})",
        };
        var user = UsedFor ?? "another process";
        var exchange = IsListed ? " If the line swaps two of this server's ports, the server itself is holding both: undo the swap." : "";
        var fact = $"Port {Port} on {place} is in use by {user}.";
        return new($"{fact}{OtherId()} Choose another port: {AnotherPort()}.{exchange}", cause) { Fact = fact };
    }

    private string DescribeLookupFailure(Exception failure)
    {
        if (failure is SocketException { SocketErrorCode: SocketError.TryAgain })
            return $"{Line ?? HostKey}: no name server responded for {Host}. Check the name servers, or add the name to /etc/hosts.";
        if (Line is not null)
            return $"{Line}: the host {Host} does not exist, or resolves to 0.0.0.0.{LateName()} {AnotherHost()}.";
        return $"{HostKey}={Host}: no such host, or it resolves to 0.0.0.0. Use a local address or hostname. "
            + "A cluster member waits for the name to resolve.";
    }

    private string Name => Line is null ? Key : $"the {Key} of {Line}";

    /// <summary>
    /// Returns advice to check myid first. With a wrong myid the server tries to bind another member's address, and editing that member's
    /// server line would be the wrong fix.
    /// </summary>
    private string OtherId()
    {
        if (Line is null || IsListed)
            return "";
        return $" {Line} may be another server's line. {PeerFaults.SwappedIds} If only this server has the wrong id, "
            + "correct myid and restart it. Otherwise:";
    }

    private string LateName()
    {
        if (Line is null || IPAddress.TryParse(Host, out _))
            return "";
        return " If the name is correct, wait until it resolves to the right machine, or correct DNS or /etc/hosts: "
            + "a running member keeps retrying.";
    }

    /// <summary>Returns the part of an error message that tells the operator where to change the port.</summary>
    private string AnotherPort()
    {
        if (IsListed)
            return $"{Name}, with quorate members add";
        if (IsAlsoListed)
            return $"{Name}, first with quorate members add on a running member, and then in the configuration";
        if (Line is null)
            return $"--{Key} PORT, or {Key}=PORT in the configuration";
        return $"{Name}, in every member's configuration";
    }

    /// <summary>Returns the part of an error message that tells the operator how to change the host.</summary>
    private string AnotherHost()
    {
        var isSetByKey = Line is null || (IsListed && Host == Restriction);
        if (isSetByKey)
        {
            var key = IsListed ? "clientPortAddress" : HostKey;
            return $"Set {key} to a local address, or to 0.0.0.0 to listen on all addresses";
        }
        if (IsListed)
            return $"Correct {Line} with quorate members add";

        const string ListenOnAll = "if only other machines use this address, set quorumListenOnAllIPs=true";
        var isForPeers = Key == PeerKey;
        if (IsAlsoListed)
        {
            var correction = $"Correct {Line} in the configuration, start the server, and pass that line to quorate members add";
            return isForPeers ? $"{correction}; {ListenOnAll} instead" : correction;
        }
        return isForPeers ? $"Correct {Line}; {ListenOnAll}" : $"Correct {Line}, or remove the host from its client address";
    }

    private IPAddress[] Resolve()
    {
        if (Host is null || IsAny(Host))
            return [Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any];
        if (IPAddress.TryParse(Host, out var literal))
            return [literal];
        try
        {
            // Ignore 0.0.0.0, which a DNS resolver returns for a blocked name: binding it would open the port on all addresses. Sort IPv4
            // first, as Java does.
            IPAddress[] all = [.. LocalNames.LookUp(Host).Where(static it => !IsAny($"{it}")).OrderBy(it => it.AddressFamily)];
            if (all.Length == 0)
                throw new SocketException((int)SocketError.NoData);
            return all;
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            throw new StartRefusedException(DescribeLookupFailure(e), e);
        }
    }
}
