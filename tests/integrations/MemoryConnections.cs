using Quorate.Hosts.Memory;

namespace Quorate.Tests.Integrations;

/// <summary>
/// Creates connections to an in-memory cluster. The session timeout is long, so that sessions do not expire on a slow test machine.
/// </summary>
internal static class MemoryConnections
{
    public static QuorateConnection Over(MemoryTransport transport, string servers = "member-1", string? credential = null) =>
        new(new QuorateOptions
        {
            ConnectionString = servers,
            Credential = credential,
            Transport = transport,
            SessionTimeout = TimeSpan.FromSeconds(40),
        });
}
