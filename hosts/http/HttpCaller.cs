using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>
/// Decides what an HTTP caller may see. Callers are unauthenticated and do not use TLS. Apart from health checks and metrics, they may
/// therefore see only what they could also read anonymously through the plaintext client port (SECURITY.md#entry-points).
/// </summary>
/// <param name="options">The options of the server.</param>
/// <param name="clients">The listen address of the plaintext client port, or null if that port is not open.</param>
/// <param name="local">The address of this machine to which the caller has connected.</param>
internal sealed class HttpCaller(ServerOptions options, IPAddress? clients, IPAddress local)
{
    /// <summary>The server's queries, which tell whether the cluster is closed; null before startup.</summary>
    public KernelQueries? Queries { get; init; }

    private bool RequiresAuthentication =>
        options.Settings is { RequiredSchemes.Count: > 0 } or { RequiresVerifiedIdentity: true } || Queries is { IsClusterClosed: true };

    /// <summary>Returns an error message if the caller may not see the requested data, or null if access is allowed.</summary>
    /// <param name="word">
    /// The four-letter word that exposes the same data and must therefore be whitelisted, or null if any client can read the data.
    /// </param>
    public string? Refusal(string? word = null) =>
        RequiresAuthentication ? "This server requires authentication, which this port does not support. Use the quorate command."
        : options.Clients is null ? "This server requires TLS, which this port does not support. Use the quorate command."
        : !ReachesClientPort ? $"This server does not accept plaintext clients on {local}. Use the quorate command."
        : word is not null && !new FourLetterWords(options.Settings, options.Limits).IsAllowed(word)
            ? $"This shows the same data as the four-letter word {word}. To allow both, add {word} to 4lw.commands.whitelist."
        : null;

    /// <summary>
    /// Returns an error message if the caller may not see the member list, or null if access is allowed. Must be called on the kernel
    /// thread.
    /// </summary>
    public string? RefusalOfMembers(Server server)
    {
        if (Refusal() is { } refusal)
            return refusal;
        if (server.HasReleasedState)
            return "The server is loading a snapshot and cannot check who may read the member list. Use the quorate command.";
        if (server.State is ServerState.Recovering)
            return null;
        var list = server.Machine.Tree.Find("/zookeeper/config"u8);
        if (list == Tree.None || new CallerAccess(server.Machine.Tree, [], options.Settings.SkipAcl).MayRead(list))
            return null;
        return "Only authenticated clients may read the member list (/zookeeper/config). Use the quorate command.";
    }

    private bool ReachesClientPort =>
        IPAddress.IsLoopback(local) || local.Equals(clients) || IPAddress.IPv6Any.Equals(clients)
        || (IPAddress.Any.Equals(clients) && local.AddressFamily == clients.AddressFamily);
}
