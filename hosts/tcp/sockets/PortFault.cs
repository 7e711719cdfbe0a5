namespace Quorate.Hosts.Tcp;

/// <summary>Why callers do not reach an open port, or would not after a restart.</summary>
/// <param name="Kind">The reason.</param>
/// <param name="Port">The port as it was requested.</param>
/// <param name="Address">The address that the socket is bound to.</param>
internal sealed record PortFault(PortFaultKind Kind, ListenAddress? Port, IPAddress? Address);

internal enum PortFaultKind
{
    /// <summary>The machine no longer has the address.</summary>
    AddressLost,
    /// <summary>The name no longer resolves to the address, or resolves to loopback first.</summary>
    NameMoved,
    /// <summary>The name resolved to a loopback address, and the port is bound there.</summary>
    NameIsLoopback,
}
