namespace Quorate.Hosts.Embedded;

/// <summary>Why a server cannot be reached at an address. It has a remedy if a server has answered there.</summary>
internal sealed record ProbeFailure(string Why, string? Remedy = null, PeerFault Fault = default)
{
    /// <summary>Whether the probing server is standalone, and so has no peer port.</summary>
    public bool RunsAlone { get; init; }
}
