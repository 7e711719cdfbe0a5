namespace Quorate.Hosts.Embedded;

/// <summary>Why a test connection to a peer address failed. Remedy is set only if some server answered at that address.</summary>
internal sealed record ProbeFailure(string Why, string? Remedy = null, PeerFault Fault = default)
{
    /// <summary>Whether the probing server is standalone, and so has no peer port.</summary>
    public bool RunsAlone { get; init; }
}
