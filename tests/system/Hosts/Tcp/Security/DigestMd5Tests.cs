using System.Text;
using CsCheck;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests the server side of SASL DIGEST-MD5 against the examples in RFC 2831 and against invalid client responses.</summary>
public class DigestMd5Tests
{
    private const string Realm = "elwood.innosoft.com";

    private static readonly Dictionary<string, string> Passwords = new()
    {
        ["chris"] = "secret",
        ["bob"] = "pass \"word\"",
        ["jürgen"] = "größe",
        ["王"] = "密码",
        ["empty"] = "",
    };

    /// <summary>The two exchanges of RFC 2831, section 4.</summary>
    [Theory]
    [InlineData("imap", "OA6MG9tEQGm2hh", "OA6MHXh6VqTrRk", "d388dad90d4bbd760a152321f2143af7", "ea40f60335c427b5527b84dbabcdfffd")]
    [InlineData("acap", "OA9BSXrbuRhWay", "OA9BSuZWMSpW8m", "6084c6db3fede7352c551284490fd0fc", "2f0b3d7c3c2e486600ef710726aa2eae")]
    public void The_example_exchanges_of_RFC_2831_succeed(string service, string nonce, string cnonce, string response, string proof)
    {
        var uri = $"{service}/{Realm}";
        var exchange = new DigestMd5Exchange(Passwords, nonce, Realm, uri);
        Assert.Equal($"realm=\"{Realm}\",nonce=\"{nonce}\",qop=\"auth\",charset=utf-8,algorithm=md5-sess", Text(exchange.Evaluate([])));
        var answer = exchange.Evaluate(Encoding.ASCII.GetBytes(
            $"charset=utf-8,username=\"chris\",realm=\"{Realm}\",nonce=\"{nonce}\",nc=00000001,cnonce=\"{cnonce}\",digest-uri=\"{uri}\","
            + $"response={response},qop=auth"));
        Assert.Equal(("chris", "rspauth=" + proof, null), (answer.Identity, Text(answer), answer.Fault));
    }

    [Theory]
    [InlineData("bob")]
    [InlineData("jürgen")]
    [InlineData("王")]
    public void The_right_password_authenticates_the_user_and_authzid_is_ignored(string user)
    {
        Assert.Equal(user, Answer(user, Passwords[user]).Identity);
        Assert.Equal(user, Answer(user, Passwords[user], authzid: "chris").Identity);
    }

    /// <summary>
    /// RFC 2831 requires the user name and password to be hashed as Latin-1 if that encoding can represent them. Java clients follow this
    /// rule but Python clients do not, so the server accepts a UTF-8 hash too.
    /// </summary>
    [Fact]
    public void A_Latin_1_hash_is_accepted_only_if_the_password_fits_Latin_1()
    {
        Assert.Equal("jürgen", Answer("jürgen", "größe", Encoding.Latin1).Identity);
        Assert.Null(Answer("王", "??", Encoding.Latin1).Identity);
    }

    [Theory]
    [InlineData("chris", "Secret")]
    [InlineData("chris", "")]
    [InlineData("eve", "secret")]
    [InlineData("eve", "")]
    [InlineData("", "")]
    [InlineData("empty", "x")]
    public void A_wrong_password_and_an_unknown_user_fail_in_the_same_way(string user, string password)
    {
        var answer = Answer(user, password);
        Assert.Equal((null, 0), (answer.Identity, answer.Token.Length));
        Assert.Equal($"the user {user} does not exist or the password is incorrect", answer.Fault);
    }

    [Theory]
    [InlineData("nc=00000001", "nc=00000002", "not for this exchange")]
    [InlineData("nonce=\"", "nonce=\"x", "not for this exchange")]
    [InlineData("cnonce=\"OA6MHXh6VqTrRk\"", "cnonce=\"\"", "not for this exchange")]
    [InlineData("digest-uri=\"zookeeper", "digest-uri=\"imap", "not for the service")]
    [InlineData("realm=\"zk", "realm=\"other", "not for the service")]
    [InlineData("qop=auth", "qop=auth-conf", "a security layer")]
    [InlineData("response=", "response=0", "does not exist or the password is incorrect")]
    [InlineData("response=", "answer=", "does not exist or the password is incorrect")]
    [InlineData("username=", "user=", "does not exist or the password is incorrect")]
    [InlineData("maxbuf=65536", "qop=auth", "cannot be parsed")]
    [InlineData("maxbuf=65536", "maxbuf", "cannot be parsed")]
    [InlineData("qop=auth", "x=\"", "cannot be parsed")]
    [InlineData("qop=auth", "x=\"\\", "cannot be parsed")]
    [InlineData("charset=utf-8", "charset=\"utf-8\"x", "cannot be parsed")]
    public void An_invalid_digest_response_fails_authentication_with_the_reason(string right, string wrong, string fault)
    {
        var answer = Answer("chris", "secret", change: text => text.Replace(right, wrong, StringComparison.Ordinal));
        Assert.Null(answer.Identity);
        Assert.Contains(fault, answer.Fault, StringComparison.Ordinal);
    }

    [Fact]
    public void A_newline_in_a_user_name_cannot_forge_a_log_line() =>
        Assert.DoesNotContain('\n', Answer("eve\nforged", "x").Fault!);

    [Fact]
    public void An_exchange_rejects_further_tokens_after_it_has_failed_or_succeeded()
    {
        var begun = new DigestMd5Exchange(Passwords, "nonce");
        Assert.NotNull(begun.Evaluate("x"u8).Fault);
        Assert.NotNull(begun.Evaluate([]).Fault);

        var done = new DigestMd5Exchange(Passwords, "nonce");
        var response = DigestMd5Client.Respond(done.Evaluate([]).Token, "chris", "secret");
        Assert.Equal("chris", done.Evaluate(response).Identity);
        Assert.NotNull(done.Evaluate(response).Fault);
        Assert.NotNull(done.Evaluate([]).Fault);
    }

    [Fact]
    public void A_response_of_4096_bytes_is_too_long()
    {
        Assert.Equal("chris", Answer("chris", "secret", change: text => $"{text},x={new string('x', 4092 - text.Length)}").Identity);
        Assert.Null(Answer("chris", "secret", change: text => $"{text},x={new string('x', 4093 - text.Length)}").Identity);
    }

    [Fact]
    public void Random_bytes_fail_the_exchange_without_throwing() => Gen.Byte.Array[0, 300].Sample(bytes =>
    {
        var exchange = new DigestMd5Exchange(Passwords, "nonce");
        exchange.Evaluate([]);
        Assert.NotNull(exchange.Evaluate(bytes).Fault);
    });

    private static SaslAnswer Answer(
        string user, string password, Encoding? encoding = null, string? authzid = null, Func<string, string>? change = null)
    {
        var exchange = new DigestMd5Exchange(Passwords, "OA6MG9tEQGm2hh");
        return exchange.Evaluate(DigestMd5Client.Respond(exchange.Evaluate([]).Token, user, password, encoding, authzid, change));
    }

    private static string Text(SaslAnswer answer) => Encoding.ASCII.GetString(answer.Token);
}
