namespace Quorate.Kernel.Members;

/// <summary>
/// An empty server's search for an existing cluster. It is over when every configured peer has answered or is absent. Until then the server
/// cannot tell a first start from a replacement.
/// </summary>
internal sealed class ClusterSearch(Settings settings, InputClock clock)
{
    /// <summary>How long a remote peer must be absent. A new machine's network and DNS may start after its services.</summary>
    private static readonly TimeSpan RemoteAbsenceMin = TimeSpan.FromSeconds(3);

    private readonly List<EnsembleMember> _awaited = [];
    private Instant _begunAt;

    public bool IsUnderWay => _awaited.Count > 0;

    /// <summary>The configured peers that have neither answered nor been found absent.</summary>
    public IReadOnlyList<EnsembleMember> Awaited => _awaited;

    public void Begin()
    {
        _begunAt = clock.Now.Instant;
        _awaited.AddRange(settings.Ensemble.FindAll(line => line.Id != settings.Id && line.PeerAddress.Length > 0));
    }

    public void End() => _awaited.Clear();

    public void Answered(ServerId peer) => _awaited.RemoveAll(line => line.Id == peer);

    /// <summary>Records that the host has just failed to find a server at the given peer's address.</summary>
    public void FoundAbsent(ServerId peer)
    {
        var hasWaited = clock.Now.Instant - _begunAt >= RemoteAbsenceMin;
        _awaited.RemoveAll(line => line.Id == peer && (hasWaited || HostName.IsLoopback(HostName.Of(line.PeerAddress))));
    }
}
