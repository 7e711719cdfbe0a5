using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>The client's side of DIGEST-MD5, as RFC 2831 describes it. It is independent of the server's code.</summary>
internal static class DigestMd5Client
{
    /// <summary>Returns the digest-response to a challenge.</summary>
    /// <param name="challenge">The server's token.</param>
    /// <param name="user">The user.</param>
    /// <param name="password">The password.</param>
    /// <param name="encoding">The encoding of the user and the password in the hash.</param>
    /// <param name="authzid">The user that the client asks to act as; null for none.</param>
    /// <param name="change">Edits the response text, so that a test can send a malformed response.</param>
    public static byte[] Respond(
        byte[] challenge, string user, string password, Encoding? encoding = null, string? authzid = null,
        Func<string, string>? change = null)
    {
        var nonce = Regex.Match(Encoding.UTF8.GetString(challenge), "nonce=\"([^\"]+)\"").Groups[1].Value;
        const string Realm = "zk-sasl-md5", Uri = "zookeeper/zk-sasl-md5", Cnonce = "OA6MHXh6VqTrRk";
        byte[] a1 =
        [
            .. Hash((encoding ?? Encoding.UTF8).GetBytes($"{user}:{Realm}:{password}")),
            .. Encoding.UTF8.GetBytes($":{nonce}:{Cnonce}{(authzid is null ? "" : ":" + authzid)}"),
        ];
        var response =
            Hex(Encoding.UTF8.GetBytes($"{Hex(a1)}:{nonce}:00000001:{Cnonce}:auth:{Hex(Encoding.UTF8.GetBytes("AUTHENTICATE:" + Uri))}"));
        var text = $"charset=utf-8,username=\"{user}\",realm=\"{Realm}\",nonce=\"{nonce}\",nc=00000001,cnonce=\"{Cnonce}\",digest-uri=\""
            + $"{Uri}\","
            + $"maxbuf=65536,response={response},qop=auth{(authzid is null ? "" : $",authzid=\"{authzid}\"")}";
        return Encoding.UTF8.GetBytes(change is null ? text : change(text));
    }

    private static string Hex(byte[] bytes) => Convert.ToHexStringLower(Hash(bytes));

#pragma warning disable CA5351 // DIGEST-MD5 requires MD5
    private static byte[] Hash(byte[] bytes) => MD5.HashData(bytes);
#pragma warning restore CA5351
}
