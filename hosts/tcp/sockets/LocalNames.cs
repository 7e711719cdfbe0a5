namespace Quorate.Hosts.Tcp;

/// <summary>Looks up names on which the server is to listen.</summary>
/// <remarks>.NET adds the addresses of all interfaces to those of the machine's own name, and others would not reach those.</remarks>
internal static unsafe partial class LocalNames
{
    /// <summary>Returns the addresses that the resolver has for a name. It can wait for a name server.</summary>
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
