using Quorate.Hosts.Memory;

namespace Quorate.Tests.Integrations;

/// <summary>Connections to an ensemble in memory, with sessions that outlast a slow machine.</summary>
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
