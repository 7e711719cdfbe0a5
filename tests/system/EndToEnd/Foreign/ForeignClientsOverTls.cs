using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>kazoo and the Java client on the secure port, with certificates from openssl.</summary>
[Slow]
public sealed class ForeignClientsOverTls(TlsAuthority authority) : IClassFixture<TlsAuthority>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("TLSv1.2", "server.pem")]
    [InlineData("TLSv1.3", "server.p12")]
    public async Task Kazoo_is_identified_by_its_certificate(string protocol, string keyStore)
    {
        Need();
        Tools.NeedKazoo();
        await using var server = await SecureServer.Start(authority, Cancel,
            ("ssl.enabledProtocols", protocol), ("ssl.keyStore.location", authority[keyStore]),
            ("ssl.keyStore.password", TlsAuthority.Password));
        await Script.RunToVerdict(Kazoo("tls", server.Endpoint, protocol, TlsAuthority.Alice), Cancel);
    }

    [Theory]
    [InlineData("none", "nobody=admitted", "alice=admitted", "stranger=admitted", "late=admitted")]
    [InlineData("want", "nobody=admitted", "alice=known", "stranger=refused", "late=refused")]
    [InlineData("need", "nobody=refused", "alice=known", "stranger=refused", "late=refused")]
    public async Task ClientAuth_decides_which_clients_are_accepted_and_each_refusal_is_logged(string asked, params string[] fates)
    {
        Need();
        Tools.NeedKazoo();
        await using var server = await SecureServer.Start(authority, Cancel, ("ssl.clientAuth", asked));
        await Script.RunToVerdict(Kazoo("tls_admission", [server.Endpoint, .. fates]), Cancel);
        await Logged("nobody", "it presented no certificate (ssl.clientAuth=need).");
        await Logged("stranger", "its certificate CN=stranger was not issued by a trusted CA (ssl.trustStore.location).");
        await Logged("late", "its certificate CN=late has expired.");

        async Task Logged(string client, string fault)
        {
            var isRefused = fates.Contains(client + "=refused");
            // The output of the server may arrive later than its replies.
            var isLogged = await server.Prints(": " + fault, isRefused ? TimeSpan.FromSeconds(60) : TimeSpan.Zero, Cancel);
            Assert.Equal(isRefused, isLogged);
        }
    }

    [Theory]
    [InlineData("TLSv1.2")]
    [InlineData("TLSv1.3")]
    public async Task The_Java_shell_is_identified_by_its_certificate(string protocol)
    {
        Need();
        Tools.NeedNetty();
        await using var server = await SecureServer.Start(authority, Cancel);
        await ShellConversation.Run(
            "tls.conversation", Java(protocol, "org.apache.zookeeper.ZooKeeperMain", "-server", server.Endpoint), Cancel);
    }

    [Fact]
    public async Task The_Java_client_works_over_TLS_as_without()
    {
        Need();
        Tools.NeedNetty();
        Tools.NeedCurator();
        await using var server = await SecureServer.Start(authority, Cancel, ("ssl.clientAuth", "none"),
            ("ssl.keyStore.location", authority["locked.pem"]), ("ssl.keyStore.password", TlsAuthority.Password));
        await Script.RunToVerdict(Java("TLSv1.3", Script.PathOf("JavaClient.java"), server.Endpoint), Cancel);
    }

    private static void Need() => Tools.NeedOpenSsl();

    private ProcessStartInfo Kazoo(string script, params string[] arguments)
    {
        var command = new ProcessStartInfo(Tools.PythonWithKazoo!, ["-B", Script.PathOf(script + ".py"), .. arguments]);
        command.Environment["TLS_FOLDER"] = authority.Folder;
        return command;
    }

    /// <summary>
    /// Creates a Java program that uses alice's certificate. The class path of zkCli.sh is fixed and lacks two jars of Netty.
    /// </summary>
    private ProcessStartInfo Java(string protocol, params string[] program) =>
        new(Tools.Java!, [.. authority.JavaOptions(protocol), .. program]);
}
