namespace Quorate.Hosts.Tcp;

/// <summary>Why a listening port is unreachable for clients or peers, or would be after a restart.</summary>
/// <param name="Kind">The reason.</param>
/// <param name="Port">The port as it was requested.</param>
/// <param name="Address">The address that the socket is bound to.</param>
internal sealed record PortFault(PortFaultKind Kind, ListenAddress? Port, IPAddress? Address);

internal enum PortFaultKind
{
    /// <summary>The machine no longer has the IP address that the port is bound to.</summary>
    AddressLost,
    /// <summary>The host name no longer resolves to the bound IP address, or now resolves to loopback first.</summary>
    NameMoved,
    /// <summary>The host name resolved to a loopback address, so the port is bound where other machines cannot reach it.</summary>
    NameIsLoopback,
}
