using System.Diagnostics;
using System.Globalization;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Tests SASL authentication of kazoo and the Java client, with passwords (DIGEST-MD5) and with Kerberos (GSSAPI). The scripts also run
/// against the real ZooKeeper, to verify that their expectations are correct.
/// </summary>
[Slow]
public sealed class SaslClients(KerberosRealm realm) : IClassFixture<KerberosRealm>, IDisposable
{
    private const string Principal = KerberosRealm.Client + "@" + KerberosRealm.Name;

    private readonly TempFolder _folder = new();
    private string? _serverConfig;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Kazoo_authenticates_with_a_password(bool isZooKeeper)
    {
        Tools.NeedSaslForKazoo();
        await using var server = await Start(isZooKeeper, Passwords());
        await Script.RunToVerdict(Kazoo(server, "DIGEST-MD5", "bob"), Cancel);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Kazoo_authenticates_with_Kerberos(bool isZooKeeper)
    {
        Tools.NeedSaslForKazoo();
        Tools.NeedKerberos();
        await using var server = await Start(isZooKeeper, Keys());
        await Script.RunToVerdict(Kazoo(server, "GSSAPI", Principal), Cancel);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_Java_client_authenticates_with_a_password(bool isZooKeeper)
    {
        Tools.NeedCurator();
        await using var server = await Start(isZooKeeper, Passwords());
        const string Login = "org.apache.zookeeper.server.auth.DigestLoginModule required username=\"bob\"";
        await Script.RunToVerdict(Java(server, "bob", $"{Login} password=\"bob's secret\""), Cancel);
        await Script.RunToVerdict(Java(server, "nobody", $"{Login} password=\"wrong\""), Cancel);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_Java_client_authenticates_with_Kerberos(bool isZooKeeper)
    {
        Tools.NeedCurator();
        Tools.NeedKerberos();
        await using var server = await Start(isZooKeeper, Keys());
        await Script.RunToVerdict(Java(server, Principal, Kerberos(realm.ClientKeys, KerberosRealm.Client)), Cancel);
    }

    [Fact]
    public async Task One_server_accepts_both_passwords_and_Kerberos_short_names()
    {
        Tools.NeedSaslForKazoo();
        Tools.NeedKerberos();
        await using var server = await Start(
            false, Passwords() + Keys(), ("kerberos.removeRealmFromPrincipal", "true"), ("kerberos.removeHostFromPrincipal", "true"));
        await Script.RunToVerdict(Kazoo(server, "DIGEST-MD5", "bob"), Cancel);
        await Script.RunToVerdict(Kazoo(server, "GSSAPI", KerberosRealm.Client), Cancel);
    }

    [Fact]
    public async Task Only_the_default_realm_is_stripped_from_a_principal()
    {
        Tools.NeedSaslForKazoo();
        Tools.NeedKerberos();
        _serverConfig = _folder.Write("krb5.conf", "[libdefaults]\ndefault_realm = OTHER.EXAMPLE\n");
        await using var server = await Start(false, Keys(), ("kerberos.removeRealmFromPrincipal", "true"));
        await Script.RunToVerdict(Kazoo(server, "GSSAPI", Principal), Cancel);
    }

    [Fact]
    public async Task Kazoo_gets_an_error_from_a_server_without_SASL()
    {
        Tools.NeedSaslForKazoo();
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(Cancel);
        await Script.RunToVerdict(Kazoo(server, "DIGEST-MD5", "nobody"), Cancel);
    }

    [Fact]
    public async Task A_ticket_for_another_service_in_the_keytab_is_rejected()
    {
        Tools.NeedSaslForKazoo();
        Tools.NeedKerberos();
        await using var server = await Start(false, Kerberos(realm.ServerKeys, "zookeeper/127.0.0.1") + ";\n");
        await Script.RunToVerdict(Kazoo(server, "GSSAPI", "nobody"), Cancel);
        Assert.True(await server.Prints("its Kerberos ticket was rejected", TimeSpan.FromSeconds(60), Cancel), server.Output);
    }

    [Fact]
    public async Task The_first_Kerberos_login_after_a_key_rotation_succeeds()
    {
        Tools.NeedSaslForKazoo();
        Tools.NeedKerberos();
        await using var server = await Start(false, Keys());
        realm.RotateKey("zookeeper/localhost");
        await Script.RunToVerdict(Kazoo(server, "GSSAPI", Principal), Cancel);
        Assert.DoesNotContain("ticket was rejected", server.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Kerberos_works_with_a_keytab_URL_a_principal_without_realm_and_no_temp_directory()
    {
        Tools.NeedSaslForKazoo();
        Tools.NeedKerberos();
        await using var server = await Start(
            false, $"x.Krb5LoginModule required keyTab=\"file://{realm.ServerKeys}\" principal=\"zookeeper/localhost\";",
            ("kerberos.removeRealmFromPrincipal", "true"), ("security.auth_to_local", "RULE:[1:$1](nobody)s/.*/x/ DEFAULT"));
        await Script.RunToVerdict(Kazoo(server, "GSSAPI", KerberosRealm.Client), Cancel);
    }

    [Fact]
    public async Task A_newline_in_a_missing_keytabs_name_cannot_forge_a_log_line()
    {
        Tools.NeedKerberos();
        var keys = _folder["keys\naudit: forged"];
        File.Copy(realm.ServerKeys, keys);
        await using var server = await Start(false, Kerberos(keys.Replace("\n", "\\n"), "zookeeper/localhost") + ";\n");
        File.Delete(keys);
        using var client = await Processes.RawClient.Connect(server, 10_000, Cancel);
        await client.Post(102, new JuteBytes().Buffer(Convert.FromHexString("600c06092a864886f71201020201")), Cancel);
        Assert.True(await server.Prints("audit: forged", TimeSpan.FromSeconds(60), Cancel), server.Output);
        Assert.Matches("could not be processed: .*keys audit: forged", server.Output);
    }

    [Fact]
    public void Startup_fails_if_the_keytab_has_no_key_for_the_servers_principal()
    {
        Tools.NeedKerberos();
        var file = _folder.Write("server.jaas", $"Server {{ {Kerberos(realm.ServerKeys, "zookeeper/elsewhere")}; }};");
        var refusal = Assert.Throws<StartRefusedException>(() => SaslAccounts.Read(new() { JaasFile = file }));
        Assert.Contains("has no key for the principal zookeeper/elsewhere@", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// kazoo's test suite starts ZooKeeper by running <c>java</c>. This test puts a fake <c>java</c> on the PATH that starts Quorate with
    /// the same configuration files instead.
    /// </summary>
    [Fact]
    public async Task Kazoos_own_SASL_tests_pass()
    {
        Tools.NeedSaslForKazoo();
        Tools.NeedKazooTests();
        Tools.NeedKerberos();
        var java = _folder.Write("java", $"#!/bin/sh\nexec \"{Tools.PythonWithKazoo}\" -B \"{Script.PathOf("java.py")}\" \"$@\"\n");
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(java, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        string[] arguments = ["-B", "-m", "pytest", "-p", "no:cacheprovider", "-p", "ordered_sasl", "--pyargs", "kazoo.tests.test_sasl"];
        var command = new ProcessStartInfo(Tools.PythonWithKazoo!, arguments) { WorkingDirectory = _folder.Path };
        foreach (var (name, value) in (ReadOnlySpan<(string, string)>)
        [
            ("PATH", _folder.Path + Path.PathSeparator + Environment.GetEnvironmentVariable("PATH")),
            ("QUORATE", $"{Tools.Dotnet} {QuorateProcess.CommandFile()}"),
            ("KRB5_CONFIG", realm.ClientConfig),
            ("PYTHONPATH", Path.GetDirectoryName(Script.PathOf("ordered_sasl.py"))!),
            ("KRB5_TEST_ENV", realm.Folder),
            ("KRB5CCNAME", "FILE:" + _folder["tickets"]),
            ("ZOOKEEPER_VERSION", "3.9.5"),
            ("ZOOKEEPER_CLASSPATH", "none"),
            ("ZOOKEEPER_CLUSTER_SIZE", "1"),
            ("ZOOKEEPER_PORT_OFFSET", ServerProcess.FreePorts(10).ToString(CultureInfo.InvariantCulture)),
        ])
            command.Environment[name] = value;
        var (exit, output) = await Script.Run(command, Cancel);
        Assert.True(exit == 0 && output.Contains("6 passed", StringComparison.Ordinal), output);
    }

    private static string Passwords() =>
        "org.apache.zookeeper.server.auth.DigestLoginModule required user_bob=\"bob's secret\" user_al=\"x\";\n";

    private string Keys() => Kerberos(realm.ServerKeys, "zookeeper/localhost") + ";\n";

    private static string Kerberos(string keys, string principal) =>
        "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true useTicketCache=false "
        + $"keyTab=\"{keys}\" principal=\"{principal}@{KerberosRealm.Name}\"";

    private async Task<ServerProcess> Start(bool isZooKeeper, string modules, params (string Key, string Value)[] others)
    {
        var settings = new Dictionary<string, string>(ServerSettings.LongSessions)
        {
            ["authProvider.1"] = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            ["java.security.auth.login.config"] = _folder.Write("server.jaas", $"Server {{\n{modules}}};\n"),
        };
        foreach (var (key, value) in others)
            settings[key] = value;
        if (isZooKeeper)
        {
            Tools.NeedZooKeeper();
            settings["java.security.krb5.conf"] = realm.ClientConfig;
        }
        ServerProcess server = isZooKeeper ? new ZooKeeperProcess(settings) : new QuorateProcess(settings);
        server.Variables["KRB5_CONFIG"] = _serverConfig ?? realm.ClientConfig;
        server.Variables["TMPDIR"] = _folder["missing"];   // Give the server no usable temp directory, as on a read-only file system.
        await server.Start(Cancel);
        return server;
    }

    private ProcessStartInfo Kazoo(ServerProcess server, string mechanism, string identity)
    {
        string[] arguments = ["-B", Script.PathOf("sasl.py"), $"localhost:{server.Port}", mechanism, identity];
        var command = new ProcessStartInfo(Tools.PythonWithKazoo!, arguments);
        command.Environment["KRB5_CONFIG"] = realm.ClientConfig;
        command.Environment["KRB5_CLIENT_KTNAME"] = realm.ClientKeys;
        command.Environment["KRB5CCNAME"] = "FILE:" + _folder["tickets"];
        return command;
    }

    private ProcessStartInfo Java(ServerProcess server, string identity, string login) => new(Tools.Java!,
    [
        "-XX:TieredStopAtLevel=1",
        $"-Djava.security.auth.login.config={_folder.Write("client.jaas", $"Client {{ {login}; }};")}",
        $"-Djava.security.krb5.conf={realm.ClientConfig}",
        "-Dzookeeper.server.principal=zookeeper/localhost",
        "-cp",
        string.Join(':', $"{Tools.JarFolder}/zookeeper.jar", $"{Tools.JarFolder}/slf4j-nop.jar"),
        Script.PathOf("SaslClient.java"),
        $"localhost:{server.Port}",
        identity,
    ]);
}
