namespace Quorate.Hosts.Tcp;

/// <summary>The identity that this server presents to its peers.</summary>
/// <param name="id">The id of the server.</param>
/// <param name="secret">The secrets of the configuration; null for none.</param>
/// <param name="secretFile">Reloadable secrets that override the configured ones; null if there is no secret file.</param>
internal sealed class LocalPeer(ServerId id, string? secret, Reloadable<PeerSecrets>? secretFile = null)
{
    private readonly PeerSecrets _configured = new(secret);

    public ServerId Id => id;

    /// <summary>A random id, chosen when the process started. It distinguishes two processes with the same server id.</summary>
    public ulong ProcessId { get; } = SecureRandom.Next();

    /// <summary>The id of the server's data directory. It is set before the first handshake, and never sent.</summary>
    public ulong DiskId { get; set; }

    /// <summary>The secrets that the members share.</summary>
    public PeerSecrets Secrets => secretFile?.Current ?? _configured;
}
