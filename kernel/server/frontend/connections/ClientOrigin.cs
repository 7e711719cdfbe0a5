namespace Quorate.Kernel;

/// <summary>
/// Represents a connection's origin and the identities that the host verified: the content of <see cref="InputKind.ClientOpened"/>.
/// </summary>
/// <remarks>
/// Encoded as two ustrings followed by the identities: the address and port for display (127.0.0.1:45446), the bare address for the ip
/// scheme, and then any identities verified by TLS (x509). The kernel adds the ip identity itself.
/// </remarks>
public readonly ref struct ClientOrigin
{
    /// <summary>Address and port, for logs and four-letter words.</summary>
    internal ReadOnlySpan<byte> Endpoint { get; private init; }
    /// <summary>The address alone. IPv4-mapped addresses are given as IPv4.</summary>
    internal ReadOnlySpan<byte> Address { get; private init; }
    /// <summary>Identities that the host has verified.</summary>
    internal Identities VerifiedIdentities { get; private init; }

    /// <summary>Encodes an origin without verified identities; append those with <see cref="WriteIdentity"/>.</summary>
    public static void Write(Arena into, ReadOnlySpan<byte> endpoint, ReadOnlySpan<byte> address)
    {
        var writer = new JuteWriter(into);
        writer.Buffer(endpoint);
        writer.Buffer(address);
    }

    /// <summary>Encodes an identity that the host has verified.</summary>
    public static void WriteIdentity(Arena into, ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id) =>
        Identities.Write(new(into), scheme, id);

    /// <summary>
    /// Encodes the identity of the local operator: a superuser that may change the membership even if reconfig is disabled. This is safe
    /// because the local operator can already read the server's files.
    /// </summary>
    internal static void WriteOperator(Arena into) => WriteIdentity(into, Schemes.Super, Schemes.LocalOperator);

    internal static ClientOrigin Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new JuteReader(bytes);
        var endpoint = reader.Buffer(out _);
        var address = reader.Buffer(out _);
        Invariant.Holds(!reader.Failed);
        return new() { Endpoint = endpoint, Address = address, VerifiedIdentities = new(reader.Rest) };
    }
}
