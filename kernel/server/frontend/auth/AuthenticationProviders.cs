using System.Buffers.Text;
using System.Security.Cryptography;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// Implements the authentication schemes, which turn auth packets and certificates into identities (docs/protocol.md#authentication).
/// </summary>
/// <remarks>
/// A wrong password is not a failure: as in ZooKeeper, it yields a digest identity that matches no ACL. Authentication fails only for a
/// scheme that is unknown, disabled, or not proven by the host; then the connection is closed. An identity is never added twice. The caller
/// limits the bytes of all identities.
/// </remarks>
internal sealed class AuthenticationProviders
{
    private readonly bool _digestEnabled;
    private readonly string _hash;
    private readonly byte[]? _superDigest, _superX509;
    private readonly byte[][] _superSasl;

    /// <exception cref="ArgumentException">The settings name an unknown hash algorithm.</exception>
    public AuthenticationProviders(Settings settings)
    {
        _digestEnabled = settings.DigestEnabled;
        _hash = Algorithm(settings.DigestAlgorithm);
        _superDigest = settings.SuperDigest is { } digest ? Encoding.UTF8.GetBytes(digest) : null;
        _superX509 = settings.SuperX509 is { } name ? Encoding.UTF8.GetBytes(name) : null;
        _superSasl = Encode(settings.SuperSasl);
    }

    public static byte[][] Encode(IReadOnlyList<string> names) => [.. new List<string>(names).ConvertAll(Encoding.UTF8.GetBytes)];

    /// <summary>Checks an auth packet and appends the new identities that it proves.</summary>
    /// <param name="scheme">The packet's scheme; empty when null.</param>
    /// <param name="credentials">The packet's bytes; for digest user:password.</param>
    /// <param name="existing">The connection's identities so far, encoded.</param>
    /// <param name="appendTo">Receives the new identities.</param>
    /// <param name="isHashed">Whether the host has replaced the credentials for digest by the id that they prove.</param>
    /// <returns>False if the connection must be closed with AuthFailed; then nothing is appended.</returns>
    public bool TryAuthenticate(
        ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> credentials, ReadOnlySpan<byte> existing, JuteWriter appendTo, bool isHashed = false)
    {
        if (scheme.SequenceEqual(Schemes.Digest) && _digestEnabled)
        {
            AddDigest(credentials, isHashed, existing, appendTo);
            return true;
        }
        if (scheme.SequenceEqual(Schemes.X509))
            return new Identities(existing).HasScheme(Schemes.X509);
        return scheme.SequenceEqual(Schemes.Ip);
    }

    /// <summary>
    /// Appends the identities that the host has verified. Also appends the "super" identity if the client's certificate is the superuser's.
    /// </summary>
    public void AddVerified(Identities verifiedIdentities, ReadOnlySpan<byte> existing, JuteWriter appendTo)
    {
        var start = appendTo.Position;
        foreach (var identity in verifiedIdentities)
        {
            Add(identity.Scheme, identity.Id, existing, appendTo, start);
            if (_superX509 is not null && identity.Scheme.SequenceEqual(Schemes.X509) && identity.Id.SequenceEqual(_superX509))
                Add(Schemes.Super, default, existing, appendTo, start);
        }
    }

    /// <summary>
    /// Appends the identity that a SASL exchange has authenticated. Also appends the "super" identity if that user is a superuser.
    /// </summary>
    public void AddSasl(ReadOnlySpan<byte> identity, ReadOnlySpan<byte> existing, JuteWriter appendTo)
    {
        var start = appendTo.Position;
        Add(Schemes.Sasl, identity, existing, appendTo, start);
        foreach (var name in _superSasl)
            if (identity.SequenceEqual(name))
                Add(Schemes.Super, default, existing, appendTo, start);
    }

    /// <summary>
    /// Computes the digest id, "user:hash", for the given "user:password" credentials, and appends it as a length-prefixed buffer.
    /// </summary>
    public static void WriteDigestId(ReadOnlySpan<byte> credentials, string algorithm, JuteWriter appendTo)
    {
        var colon = credentials.IndexOf((byte)':');
        var length = appendTo.Gap();
        appendTo.Raw(colon < 0 ? credentials : credentials[..colon]);
        appendTo.Raw(":"u8);
        AppendHash(credentials, algorithm, appendTo);
        appendTo.Patch(length, appendTo.Position - length - sizeof(int));
    }

    private void AddDigest(ReadOnlySpan<byte> credentials, bool isHashed, ReadOnlySpan<byte> existing, JuteWriter appendTo)
    {
        var start = appendTo.Position;
        appendTo.Buffer(Schemes.Digest);
        var length = appendTo.Position;
        if (isHashed)
            appendTo.Buffer(credentials);
        else
            WriteDigestId(credentials, _hash, appendTo);

        // The digest id is computed directly into the output, so check for a duplicate afterwards, and undo the write if the connection
        // already has it.
        var id = appendTo.Arena.Written[(length + sizeof(int))..];
        var isSuper = _superDigest is not null && id.SequenceEqual(_superDigest);
        if (new Identities(existing).Contains(Schemes.Digest, id))
            appendTo.Arena.CutTo(start);
        if (isSuper)
            Add(Schemes.Super, default, existing, appendTo, start);
    }

    private static void AppendHash(ReadOnlySpan<byte> credentials, string algorithm, JuteWriter appendTo)
    {
        Span<byte> hash = stackalloc byte[SHA512.HashSizeInBytes];
        Span<byte> base64 = stackalloc byte[(SHA512.HashSizeInBytes + 2) / 3 * 4];
        Base64.EncodeToUtf8(hash[..CryptographicOperations.HashData(new(algorithm), credentials, hash)], base64, out _, out var written);
        appendTo.Raw(base64[..written]);
    }

    private static void Add(ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id, ReadOnlySpan<byte> existing, JuteWriter appendTo, int start)
    {
        if (!new Identities(existing).Contains(scheme, id) && !new Identities(appendTo.Arena.Written[start..]).Contains(scheme, id))
            Identities.Write(appendTo, scheme, id);
    }

    private static string Algorithm(string name) => name is "SHA1" or "SHA256" or "SHA512"
        ? name
        : throw new ArgumentException($"DigestAlgorithm is '{name}'; expected SHA1, SHA256 or SHA512.");
}
