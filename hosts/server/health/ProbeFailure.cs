namespace Quorate.Hosts.Embedded;

/// <summary>Why a server cannot be reached at an address. It has a remedy if a server has answered there.</summary>
internal sealed record ProbeFailure(string Why, string? Remedy = null, PeerFault Fault = default)
{
    /// <summary>Whether the server that was to probe has no port for members.</summary>
    public bool RunsAlone { get; init; }
}
