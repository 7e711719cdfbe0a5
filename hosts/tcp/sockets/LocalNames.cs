namespace Quorate.Hosts.Tcp;

/// <summary>Resolves and validates the host names and addresses that the server listens on.</summary>
/// <remarks>
/// On Linux the machine's own host name is resolved with getaddrinfo directly. For that name, .NET also returns the address of every
/// interface, which other machines would not get from DNS.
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
        // Extract each IP address from its sockaddr_in (family 2, AF_INET), or with its scope id from its sockaddr_in6.
        for (var it = first; it is not null; it = it->Next)
            named.Add(it->Family == 2 ? new(new ReadOnlySpan<byte>(it->Address + 4, 4))
                : new(new ReadOnlySpan<byte>(it->Address + 8, 16), *(uint*)(it->Address + 24)));
        FreeAddressInfo(first);
        return [.. named.Distinct()];
    }

    /// <summary>Returns whether the given address is known not to belong to this machine. Sends no packets, and does not block.</summary>
    /// <remarks>
    /// A successful bind proves nothing: Linux also binds broadcast and multicast addresses and, with ip_nonlocal_bind, other machines'
    /// addresses. So this asks for a route from the address to itself. Listing the interfaces would need netlink, which the systemd unit
    /// forbids.
    /// </remarks>
    public static bool IsForeign(IPAddress address) =>
        !IPAddress.IsLoopback(address) && !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any)
        && (address.IsIPv6Multicast || address.GetAddressBytes() is [>= 224 and < 240, _, _, _] || RouteToSelf(address) switch
        {
            SocketError.AddressNotAvailable or SocketError.NetworkUnreachable or SocketError.HostUnreachable => true,
            // AccessDenied means either a broadcast address or a policy that blocks UDP. Retry with broadcast enabled to tell them apart.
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
