namespace Quorate.Hosts.Tcp;

/// <summary>Checks the names and addresses on which the server is to listen.</summary>
/// <remarks>
/// For the machine's own name, .NET also returns every interface's address, but other machines would not connect to those.
/// </remarks>
internal static unsafe partial class LocalNames
{
    /// <summary>Returns the addresses that the resolver has for a name. May block on DNS.</summary>
    /// <exception cref="SocketException">The lookup has failed.</exception>
    public static IPAddress[] LookUp(string name)
    {
        const int NoName = -2, NoData = -5;
        if (!OperatingSystem.IsLinux() || !name.Equals(Dns.GetHostName(), StringComparison.OrdinalIgnoreCase))
            return Dns.GetHostAddresses(name);
        if (GetAddressInfo(name, service: 0, hints: 0, out var first) is not 0 and var error)
            throw new SocketException((int)(error is NoName or NoData ? SocketError.HostNotFound : SocketError.TryAgain));
        List<IPAddress> named = [];
        for (var it = first; it is not null; it = it->Next)   // the address in a sockaddr_in, or with its scope in a sockaddr_in6
            named.Add(it->Family == 2 ? new(new ReadOnlySpan<byte>(it->Address + 4, 4))
                : new(new ReadOnlySpan<byte>(it->Address + 8, 16), *(uint*)(it->Address + 24)));
        FreeAddressInfo(first);
        return [.. named.Distinct()];
    }

    /// <summary>Returns whether an address is known not to be one of this machine. It sends nothing, and does not wait.</summary>
    /// <remarks>
    /// Linux also binds broadcast and multicast addresses, and with ip_nonlocal_bind those of other machines. So this asks for a route
    /// from the address to itself. The list of the interfaces would need netlink, which the systemd unit forbids.
    /// </remarks>
    public static bool IsForeign(IPAddress address) =>
        !IPAddress.IsLoopback(address) && !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any)
        && (address.IsIPv6Multicast || address.GetAddressBytes() is [>= 224 and < 240, _, _, _] || RouteToSelf(address) switch
        {
            SocketError.AddressNotAvailable or SocketError.NetworkUnreachable or SocketError.HostUnreachable => true,
            // A broadcast address gives this error, but so does a policy that blocks UDP.
            SocketError.AccessDenied => RouteToSelf(address, mayBroadcast: true) is not SocketError.AccessDenied,
            _ => false,
        });

    private static SocketError RouteToSelf(IPAddress address, bool mayBroadcast = false)
    {
        try
        {
            using var probe = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp) { EnableBroadcast = mayBroadcast };
            // Bind only for IPv4, since IPv6 routes from any source. An unbound IPv6 socket picks the destination as its source if that
            // address is local (RFC 6724, rule 1).
            if (address.AddressFamily is AddressFamily.InterNetwork)
                probe.Bind(new IPEndPoint(address, 0));
            probe.Connect(address, IPEndPoint.MaxPort);
            return ((IPEndPoint)probe.LocalEndPoint!).Address.GetAddressBytes().SequenceEqual(address.GetAddressBytes())
                ? SocketError.Success : SocketError.AddressNotAvailable;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
    }

    [LibraryImport("libc", EntryPoint = "getaddrinfo", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int GetAddressInfo(string name, nint service, nint hints, out AddressInfo* first);

    [LibraryImport("libc", EntryPoint = "freeaddrinfo")]
    private static partial void FreeAddressInfo(AddressInfo* first);

    [StructLayout(LayoutKind.Sequential)]
    private struct AddressInfo
    {
        public int Flags, Family, SocketType, Protocol, Length;
        public byte* Address, Name;
        public AddressInfo* Next;
    }
}
