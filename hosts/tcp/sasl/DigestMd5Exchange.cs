using System.Text.Unicode;

namespace Quorate.Hosts.Tcp;

/// <summary>The server's side of DIGEST-MD5 (RFC 2831) without a security layer.</summary>
/// <remarks>
/// <para>
/// The client proves that it knows the password, and the server proves it in its last token. Neither sends it. The mechanism is weak by
/// today's standards, and ZooKeeper's clients have no other one for passwords.
/// </para>
/// <para>
/// Texts are kept as Latin-1: each character is a byte on the wire. Clients do not agree on the encoding of a name or password that is not
/// ASCII, so both that occur are accepted. An unknown user takes as long as a wrong password.
/// </para>
/// </remarks>
/// <param name="passwords">The passwords by user.</param>
/// <param name="nonce">A text that was never used before and cannot be guessed.</param>
/// <param name="realm">The realm; ZooKeeper's clients expect the default.</param>
/// <param name="service">The digest-uri of the server; ZooKeeper's clients send the default.</param>
internal sealed class DigestMd5Exchange(
    IReadOnlyDictionary<string, string> passwords, string nonce, string realm = "zk-sasl-md5", string service = "zookeeper/zk-sasl-md5")
    : ISaslExchange
{
    /// <summary>The size limit that RFC 2831 sets for the client's digest-response.</summary>
    private const int TokenBytesMax = 4096;

    private enum Stage
    {
        /// <summary>Waiting for the client's initial token, which must be empty.</summary>
        Fresh,
        /// <summary>The challenge has been sent. Waiting for the client's digest-response.</summary>
        Challenged,
        Over,
    }

    private Stage _stage;

    public SaslAnswer Evaluate(ReadOnlySpan<byte> token)
    {
        var stage = _stage;
        _stage = stage == Stage.Fresh && token.IsEmpty ? Stage.Challenged : Stage.Over;
        return stage switch
        {
            Stage.Fresh when token.IsEmpty => new(Encoding.Latin1.GetBytes(
                $"realm=\"{realm}\",nonce=\"{nonce}\",qop=\"auth\",charset=utf-8,algorithm=md5-sess")),
            Stage.Challenged when token.Length < TokenBytesMax => Check(token),
            _ => SaslAnswer.Failed("its token is too long, or is not a valid DIGEST-MD5 step"),
        };
    }

    private SaslAnswer Check(ReadOnlySpan<byte> token)
    {
        if (DigestDirectives.Parse(Encoding.Latin1.GetString(token)) is not { } sent)
            return SaslAnswer.Failed("its digest-response cannot be parsed");
        string Sent(string name) => sent.GetValueOrDefault(name, "");
        var uri = Sent("digest-uri");
        if (Sent("nonce") != nonce || Sent("nc") != "00000001" || Sent("cnonce").Length == 0)
            return SaslAnswer.Failed("its digest-response is not for this exchange");
        if (!uri.Equals(service, StringComparison.OrdinalIgnoreCase) || (Sent("realm") is { Length: > 0 } named && named != realm))
            return SaslAnswer.Failed($"its digest-response is not for the service {service} in the realm {realm}");
        if (sent.GetValueOrDefault("qop", "auth") != "auth")
            return SaslAnswer.Failed("it requested a security layer, which this server does not support");

        var user = Decode(Sent("username"));
        var isKnown = passwords.TryGetValue(user, out var password);
        string? proof = null;
        foreach (var encoding in (ReadOnlySpan<Encoding>)[Encoding.UTF8, Encoding.Latin1])
        {
            var secret = $"{user}:{Sent("realm")}:{password}";
            if (encoding == Encoding.Latin1 && secret.AsSpan().ContainsAnyExceptInRange('\0', '\xff'))
                continue;
            var session = Encoding.Latin1.GetString(Md5(encoding.GetBytes(secret))) + $":{nonce}:{Sent("cnonce")}"
                + (sent.TryGetValue("authzid", out var asked) ? ":" + asked : "");
            var key = Hex(session);
            var expected = Hex($"{key}:{nonce}:00000001:{Sent("cnonce")}:auth:{Hex("AUTHENTICATE:" + uri)}");
            if (CryptographicOperations.FixedTimeEquals(Encoding.Latin1.GetBytes(expected), Encoding.Latin1.GetBytes(Sent("response"))))
                proof = Hex($"{key}:{nonce}:00000001:{Sent("cnonce")}:auth:{Hex(":" + uri)}");
        }
        // As in ZooKeeper, a request to act as another user (authzid) is ignored: the client gets the identity that it authenticated as.
        return isKnown && proof is not null
            ? new(Encoding.Latin1.GetBytes("rspauth=" + proof), user)
            : SaslAnswer.Failed($"the user {AuditLine.Quote(user)} does not exist or the password is incorrect") with { Claimed = user };
    }

    private static string Decode(string latin1)
    {
        var bytes = Encoding.Latin1.GetBytes(latin1);
        return Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : latin1;
    }

    private static string Hex(string latin1) => Convert.ToHexStringLower(Md5(Encoding.Latin1.GetBytes(latin1)));

#pragma warning disable CA5351 // required by the protocol
    private static byte[] Md5(byte[] bytes) => MD5.HashData(bytes);
#pragma warning restore CA5351
}
