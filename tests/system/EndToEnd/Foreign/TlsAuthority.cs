using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// A test CA, created with openssl as an operator would. It issues certificates for a server and for the clients "alice" and "bob", and an
/// expired one named "late". The fixture also has an untrusted self-signed certificate named "stranger".
/// </summary>
public sealed class TlsAuthority : IDisposable
{
    /// <summary>The password of all encrypted private keys and PKCS#12 key stores.</summary>
    public const string Password = "open sesame";

    /// <summary>The identity of alice in ACLs: the subject of her certificate, as Java formats it.</summary>
    public const string Alice = @"CN=alice,O=Example\, Inc,C=DE";

    private readonly TempFolder _folder = new();

    public TlsAuthority()
    {
        if (Tools.OpenSsl is null)
            return;
        Key("authority");
        Run("req", "-x509", "-new", "-key", "authority.key", "-subj", "/CN=Test Authority", "-days", "2", "-out", "authority.pem");
        File.WriteAllText(this["names"], "subjectAltName=DNS:localhost,IP:127.0.0.1\n");
        Issue("server", "/CN=localhost", "2", "-extfile", "names");
        Issue("alice", "/C=DE/O=Example, Inc/CN=alice", "2");
        Issue("bob", "/CN=bob", "2");
        Issue("late", "/CN=late", "-1");
        Key("stranger");
        Run("req", "-x509", "-new", "-key", "stranger.key", "-subj", "/CN=stranger", "-days", "2", "-out", "stranger.crt");
        File.WriteAllText(this["server.pem"], string.Concat(
            ((string[])["server.key", "server.crt", "authority.pem"]).Select(name => File.ReadAllText(this[name]))));
        Store("server.p12", "-inkey", "server.key", "-in", "server.crt", "-certfile", "authority.pem");
        Run("pkcs8", "-topk8", "-v2", "aes256", "-in", "server.key", "-passout", $"pass:{Password}", "-out", "locked.key");
        File.WriteAllText(this["locked.pem"], File.ReadAllText(this["server.crt"]) + File.ReadAllText(this["locked.key"]));
        Run("req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "edwards.key", "-subj", "/CN=edwards", "-out", "edwards.crt");
        Store("edwards.p12", "-inkey", "edwards.key", "-in", "edwards.crt");
        Store("alice.p12", "-inkey", "alice.key", "-in", "alice.crt");
    }

    /// <summary>
    /// The directory that holds the generated keys and certificates: NAME.key and NAME.crt for each subject, the key stores server.pem and
    /// NAME.p12, and the CA certificate authority.pem.
    /// </summary>
    public string Folder => _folder.Path;

    public string this[string name] => _folder[name];

    /// <summary>Returns the JVM options that make the ZooKeeper client and Curator connect over TLS with alice's certificate.</summary>
    public string[] JavaOptions(string protocol) =>
    [
        "-XX:TieredStopAtLevel=1",
        "-Dzookeeper.client.secure=true",
        "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
        // By default, the 3.8 client has only the context and cipher suites of TLS 1.2, whatever its enabled protocols are.
        $"-Dzookeeper.ssl.protocol={protocol}",
        $"-Dzookeeper.ssl.enabledProtocols={protocol}",
        "-Dzookeeper.ssl.ciphersuites=TLS_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        $"-Dzookeeper.ssl.keyStore.location={this["alice.p12"]}",
        $"-Dzookeeper.ssl.keyStore.password={Password}",
        $"-Dzookeeper.ssl.trustStore.location={this["authority.pem"]}",
        "-cp",
        $"{Tools.CuratorClassPath}:{Tools.JarFolder}/netty-codec.jar:{Tools.JarFolder}/netty-resolver.jar",
    ];

    /// <inheritdoc/>
    public void Dispose() => _folder.Dispose();

    private void Issue(string name, string subject, string days, params string[] extensions)
    {
        Key(name);
        Run("req", "-new", "-key", $"{name}.key", "-subj", subject, "-out", $"{name}.csr");
        Run(["x509", "-req", "-in", $"{name}.csr", "-CA", "authority.pem", "-CAkey", "authority.key", "-CAcreateserial", "-days", days,
            "-out", $"{name}.crt", .. extensions]);
    }

    private void Key(string name) => Run("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", $"{name}.key");

    private void Store(string name, params string[] content) =>
        Run(["pkcs12", "-export", .. content, "-passout", $"pass:{Password}", "-out", name]);

    private void Run(params string[] arguments)
    {
        using var process =
            Process.Start(new ProcessStartInfo(Tools.OpenSsl!, arguments) { WorkingDirectory = Folder, RedirectStandardError = true })!;
        var output = process.StandardError.ReadToEnd();
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, $"openssl {string.Join(' ', arguments)}\n{output}");
    }
}
