namespace Quorate.Hosts.Embedded;

/// <summary>
/// Detects that the configured server id does not match this machine, which the server lines assign to a different member. A server that
/// listens on all addresses gets no bind error to reveal this mistake.
/// </summary>
/// <remarks>
/// If such a server ran on a copy of a member's data directory, it would take that member's place in the cluster, and the real member's
/// disk would become outdated.
/// </remarks>
/// <param name="Text">What is wrong, and what to do.</param>
/// <param name="MayBeTransient">
/// Whether the error may be transient, because the server's own line has a DNS name that may soon resolve to this machine.
/// </param>
internal sealed record WrongId(string Text, bool MayBeTransient)
{
    /// <summary>
    /// Resolves the hosts in the server lines, and returns an error if this machine matches another member's line but not its own;
    /// otherwise null. This method may block on DNS.
    /// </summary>
    public static WrongId? Find(ServerOptions options)
    {
        if (options.Peers?.Listen is not { Host: null } listen)
            return null;

        // Resolve in parallel: if the DNS server is down, each lookup takes seconds.
        List<(ServerId Id, string Host, Task<bool> IsHere)> lines = [];
        foreach (var line in options.Settings.Ensemble)
            if (PeerAddress.TryParse(line.PeerAddress, out var address) && address.Port == listen.Port)
                lines.Add((line.Id, address.Host, HostConnector.OnOwnThread(() => ListenAddress.IsLocal(address.Host))));

        var id = options.Settings.Id;
        if (lines.Count <= 1 || lines.Find(line => line.Id == id) is not { Host: { } own, IsHere.Result: false })
            return null;
        if (lines.Find(static line => line.IsHere.Result) is not { Host: not null } other)
            return null;

        var isName = !IPAddress.IsValid(own);
        var wait = isName ? "If DNS is out of date, wait or correct it: the server keeps retrying. " : "";
        return new(
            $"This server has id {id}, but this machine is {other.Host} (server.{other.Id}), not {own} (server.{id}). "
            + $"{wait}{PeerFaults.SwappedIds} If it should be member {other.Id}, "
            + $"write {other.Id} to the myid file in {options.DataDir} and restart it. Otherwise correct those lines.",
            MayBeTransient: isName);
    }
}
