namespace Quorate;

/// <summary>
/// The clusters that run in this process, by the domain of their host names. A test can thus redirect an application with a connection
/// string alone, even the parts that connect before its services exist.
/// </summary>
internal static class InProcessServers
{
    private static readonly ConcurrentDictionary<string, ClientTransport> Transports = new(StringComparer.Ordinal);
    private static int _count;

    /// <summary>Registers a cluster, and returns its domain. No real host has a name below <c>.invalid</c> (RFC 2606).</summary>
    public static string Add(ClientTransport transport)
    {
        var domain = $"memory-{Interlocked.Increment(ref _count)}.invalid";
        Transports[domain] = transport;
        return domain;
    }

    public static void Remove(string domain) => Transports.TryRemove(domain, out _);

    /// <summary>Returns the transport to a server; null if it does not run in this process.</summary>
    public static ClientTransport? Find(ServerAddress server) =>
        Transports.GetValueOrDefault(server.Host[(server.Host.IndexOf('.', StringComparison.Ordinal) + 1)..]);
}
