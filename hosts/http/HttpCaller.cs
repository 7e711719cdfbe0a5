using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>
/// The caller of an HTTP port. It has no identity and no TLS. Beyond health and counters, it gets only what it would get from the port for
/// clients (SECURITY.md#entry-points).
/// </summary>
/// <param name="options">The options of the server.</param>
/// <param name="clients">The address on which the port for clients without TLS listens; null while there is none.</param>
/// <param name="local">The address of this machine to which the caller has connected.</param>
internal sealed class HttpCaller(ServerOptions options, IPAddress? clients, IPAddress local)
{
    /// <summary>Returns why the caller may not see something; null if it may.</summary>
    /// <param name="word">The four-letter word that shows it; null if every client can read it.</param>
    public string? Refusal(string? word = null) =>
        options.Settings is { RequiredSchemes.Count: > 0 } or { RequiresVerifiedIdentity: true }
            ? "This server requires authentication, which this port does not support. Use the quorate command."
        : options.Clients is null ? "This server requires TLS, which this port does not support. Use the quorate command."
        : !ReachesClientPort ? $"This server does not accept plaintext clients on {local}. Use the quorate command."
        : word is not null && !new FourLetterWords(options.Settings, options.Limits).IsAllowed(word)
            ? $"This shows the same data as the four-letter word {word}. To allow both, add {word} to 4lw.commands.whitelist."
        : null;

    /// <summary>Returns why the caller may not see the list of the members; null if it may. Kernel thread only.</summary>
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
