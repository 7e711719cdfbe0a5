using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Quorate.Hosts.Tcp;

/// <summary>The identity of this server towards other members.</summary>
/// <param name="id">The id of the server.</param>
/// <param name="secrets">Returns the secrets that the members share at present.</param>
internal sealed class LocalPeer(ServerId id, Func<PeerSecrets> secrets)
{
    public ServerId Id => id;

    /// <summary>A random id, chosen when the process started. It distinguishes two processes with the same server id.</summary>
    public ulong ProcessId { get; } = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>The secrets that the members share.</summary>
    public PeerSecrets Secrets => secrets();

    /// <summary>Creates the identity of this process with secrets that do not change.</summary>
    public static LocalPeer Of(ServerId id, string? secret)
    {
        var secrets = new PeerSecrets(secret);
        return new(id, () => secrets);
    }
}
