using Microsoft.Extensions.Logging;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that ZooKeeper settings passed as JVM options are never silently ignored.</summary>
public sealed class JvmOptionTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void ZOO_DATADIR_AUTOCREATE_DISABLE_in_zookeeper_env_sh_is_rejected()
    {
        _folder.Write("zookeeper-env.sh", "export ZOO_DATADIR_AUTOCREATE_DISABLE=\"1\"\n");
        var refusal = Assert.Throws<StartRefusedException>(() => Read("", new Dictionary<string, string>())).Message;
        Assert.Contains("datadir.autocreate=false is not allowed", refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void A_JVM_security_option_without_a_value_is_rejected() => Assert.Throws<StartRefusedException>(
        () => Read("", new Dictionary<string, string> { ["JVMFLAGS"] = "-Dzookeeper.DigestAuthenticationProvider.enabled -Xmx1g" }));

    [Theory]
    [InlineData("-Djava.security.manager -Djava.security.policy=/p"), InlineData("-Xmx1g '-Djava.security.manager'")]
    [InlineData("-Djava.security.manager=default")]
    public void Enabling_the_Java_security_manager_is_rejected(string options) => Assert.Contains(
        "the Java security policy would not apply",
        Assert.Throws<StartRefusedException>(() => Read("", new Dictionary<string, string> { ["JVMFLAGS"] = options })).Message);

    [Theory]
    [InlineData("-Djava.security.manager=allow", "java.security.manager"), InlineData("-Djute.maxbuffer=2000", "jute.maxbuffer has no")]
    [InlineData("-Dcom.sun.security.enableCRLDP=true", "enableCRLDP"), InlineData("-Djavax.net.ssl.keyStore=/k", "keyStore")]
    public void The_log_names_an_option_that_has_no_effect(string option, string words) => Assert.Contains(
        Read("jute.maxbuffer=1000000", new Dictionary<string, string> { ["JVMFLAGS"] = option }).Notes, note => note.Text.Contains(words));

    [Theory]
    [InlineData("hush"), InlineData("hush=="), InlineData("quorate.peerSecrethush"), InlineData("ssl.keyStore.passwordhush")]
    public void An_unknown_key_without_a_value_is_not_shown_in_the_log_because_it_may_be_a_secret(string line)
    {
        var log = string.Concat(Read(line, new Dictionary<string, string>()).Notes.Select(static note => note.Text));
        Assert.Contains("unknown key", log, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", log, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SERVER_JVMFLAGS", "zookeeper.quorate.closed=true")]
    [InlineData("JVMFLAGS", "zookeeper.audit.enable=true")]
    [InlineData("SERVER_JVMFLAGS", "java.security.auth.login.config=/etc/jaas.conf")]
    [InlineData("KAFKA_HEAP_OPTS", "zookeeper.audit.enable=true")]
    [InlineData("ZOOKEEPER_OPTS", "zookeeper.audit.enable=true")]
    [InlineData("JAVA_TOOL_OPTIONS", "zookeeper.superUser.2=admin")]
    [InlineData("java.env", "zookeeper.DigestAuthenticationProvider.enabled=false")]
    [InlineData("zookeeper-env.sh", "zookeeper.enforce.auth.schemes=digest")]
    [InlineData("environment", "zookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider")]
    public void A_security_setting_in_JVM_options_is_rejected_until_it_is_in_zoo_cfg(string source, string setting)
    {
        var variables = new Dictionary<string, string>();
        if (char.IsUpper(source[0]))
            variables[source] = $"-Xmx1g -D{setting} -Dzookeeper.log.dir=/log";
        else
            _folder.Write(source, $"export SERVER_JVMFLAGS=\"$SERVER_JVMFLAGS \\\n  -D{setting}\"\n");
        var refusal = Assert.Throws<StartRefusedException>(() => Read("", variables)).Message;
        Assert.Contains($"{source}: {JvmOptions.Bare(setting)} is not allowed", refusal, StringComparison.Ordinal);
        Assert.Contains("Move it into the zoo.cfg, without -D", refusal, StringComparison.Ordinal);
        Assert.NotNull(Read(JvmOptions.Bare(setting), variables));
    }

    [Theory]
    [InlineData("JAVA_TOOL_OPTIONS", "java.net.preferIPv4Stack", "true"), InlineData("JAVA_OPTS", "java.security.manager", "default")]
    [InlineData("KAFKA_OPTS", "java.security.auth.login.config", "/etc/kafka/jaas.conf")]
    public void An_option_that_may_be_meant_for_another_program_causes_only_a_warning(string variable, string key, string value)
    {
        var note = Assert.Single(Read("", new() { [variable] = $"-Xmx1g -D{key}={value}" }).Notes, note => note.Text.Contains(key));
        Assert.Equal(LogLevel.Warning, note.Level);
        Assert.StartsWith($"environment variable {variable}: {key} has no effect", note.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_setting_in_a_JVM_argument_file_is_fatal_only_if_a_ZooKeeper_variable_includes_the_file()
    {
        _folder.Write("more", "-Djava.security.auth.login.config=/etc/jaas.conf");
        Assert.Contains(Read("", new() { ["JDK_JAVA_OPTIONS"] = "@more" }).Notes, static note => note.Text.Contains("login.config"));
        Assert.Throws<StartRefusedException>(() => Read("", new() { ["JDK_JAVA_OPTIONS"] = "@more", ["JVMFLAGS"] = "@more" }));
    }

    [Fact]
    public void An_unreadable_JVM_argument_file_is_fatal_only_if_a_ZooKeeper_variable_includes_it()
    {
        using (var file = File.Create(_folder["more"]))
            // Make the file unreadable by exceeding the size limit, because file permissions would not stop root.
            file.SetLength(65 << 20);
        Assert.NotNull(Read("", new() { ["JDK_JAVA_OPTIONS"] = "@more" }));
        Assert.Throws<StartRefusedException>(() => Read("", new() { ["JVMFLAGS"] = "@more" }));
    }

    [Theory]
    [InlineData(". FOLDER/more"), InlineData("[ -f more ] && source \"$ZOOCFGDIR/more\""), InlineData(". \"$(dirname \"$0\")\"/more")]
    [InlineData("JVMFLAGS=\"@FOLDER/more\""), InlineData("JVMFLAGS=-XX:VMOptionsFile=FOLDER/more")]
    public void A_security_setting_in_a_file_that_java_env_includes_is_rejected(string line)
    {
        var isPlain = _folder.Path.All(static letter => char.IsLetterOrDigit(letter) || letter is '/' or '.' or '_' or '-');
        Assert.SkipWhen(line.Contains("FOLDER", StringComparison.Ordinal) && !isPlain, "needs a path that a shell reads without quotes");
        _folder.Write("java.env", $". /dev/null\n. java.env\n{line.Replace("FOLDER", _folder.Path, StringComparison.Ordinal)}\n");
        _folder.Write("more", "-Dzookeeper.audit.\\\nenable=true");
        var refusal = Assert.Throws<StartRefusedException>(() => Read("", [])).Message;
        Assert.Contains("more: audit.enable=true is not allowed", refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Quorate__closed"), InlineData("quorate_closed")]
    public void The_QUORATE_prefix_of_an_environment_variable_is_case_insensitive(string name) =>
        Assert.True(Read("", new() { [name] = "true" }).Settings.ClosedRoot);

    [Fact]
    public void An_unsupported_key_in_JVM_options_is_rejected_as_in_zoo_cfg() => Assert.Contains(
        "the HTTP port does not support TLS",
        Assert.Throws<StartRefusedException>(
            () => Read("admin.enableServer=true", new() { ["JVMFLAGS"] = "-Dzookeeper.admin.needClientAuth=true" })).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("com.sun.net.ssl.checkRevocation=true", "ssl.crl", "true")]
    [InlineData("jdk.tls.server.protocols=TLSv1.3", "ssl.protocol", "TLSv1.3")]
    public void A_JSSE_security_option_is_rejected_until_the_equivalent_key_is_set(string option, string key, string value)
    {
        const string Tls = "secureClientPort=2281\nssl.keyStore.location=/k\nssl.trustStore.location=/t\n";
        var variables = new Dictionary<string, string> { ["SERVER_JVMFLAGS"] = $"-D{option}" };
        Assert.Contains(key, Assert.Throws<StartRefusedException>(() => Read(Tls, variables)).Message, StringComparison.Ordinal);
        Assert.NotNull(Read($"{Tls}{key}={value}", variables));
        Assert.NotNull(Read("", variables));
    }

    [Theory]
    [InlineData("/etc/new.conf", true), InlineData("$DIR/new.conf", true)]
    [InlineData("/etc/old.conf", false), InlineData("file:/etc/old.conf", false), InlineData("$DIR/old.conf", false)]
    public void A_JAAS_file_in_zoo_cfg_must_match_the_one_in_the_JVM_options(string file, bool isRefused)
    {
        const string Key = "java.security.auth.login.config";
        var refusal = Record.Exception(() => Read($"{Key}=/etc/old.conf", new() { ["SERVER_JVMFLAGS"] = $"-D{Key}={file}" }));
        Assert.Equal(isRefused, refusal is StartRefusedException);
    }

    [Fact]
    public void Harmless_JVM_options_are_logged_but_comments_and_client_options_are_skipped()
    {
        _folder.Write("java.env", """
            # SERVER_JVMFLAGS=-Dzookeeper.audit.enable=true
            CLIENT_JVMFLAGS="-Dzookeeper.ssl.keyStore.location=client.jks
                -Djava.security.auth.login.config=client.conf"
            JVMFLAGS="-Djute.maxbuffer=4096 -Dzookeeper.admin.enableServer=false -Dzookeeper.ssl.crl=false -Dfile.encoding=UTF-8"
            """);
        Assert.Equal(
            ["jute.maxbuffer", "admin.enableServer", "ssl.crl"],
            Read("", []).Notes.Where(static note => note.Text.Contains("java.env", StringComparison.Ordinal))
                .Select(static note => note.Text.Split(": ")[1].Split(' ')[0]));
    }

    [Theory]
    [InlineData("ZOO_SERVERS", "server.1=a:2888:3888;2181 server.2=b:2888:3888;2181", "would run standalone")]
    [InlineData("ZOO_SERVERS", "a:2888:3888,b:2888:3888", "QUORATE_SERVER_1")]
    [InlineData("ZOO_SERVERS", "a:2888:3888;b:2888:3888", "would run standalone")]
    [InlineData("ZOOKEEPER_SERVERS", "[::1]:2888:3888,[::2]:2888:3888", "would run standalone")]
    [InlineData("ZOO_CFG_EXTRA", "server.1=a:2888:3888\tserver.2=b:2888:3888", "server.1=a:2888:3888 is not allowed")]
    [InlineData("ZOOKEEPER_DYNAMIC_CONFIG_FILE", "/conf/members", "dynamicConfigFile=/conf/members is not allowed")]
    [InlineData("ZOO_DATADIR_AUTOCREATE_DISABLE", "1", "datadir.autocreate=false is not allowed")]
    [InlineData("ZOO_CFG_EXTRA", "snapCount=5000 audit.enable=true", "audit.enable=true is not allowed")]
    [InlineData("ZOO_ENABLE_AUTH", "yes", "java.security.auth.login.config")]
    [InlineData("ZOOKEEPER_SSL_OCPS", "true", "ssl.ocsp"), InlineData("ZOOKEEPER_SSL_QUORUM_OCPS", "true", "ssl.quorum.ocsp")]
    [InlineData("ZOO_MAX_CLIENT_CNXNS", "10", "maxClientCnxns=10"), InlineData("ZOO_MAX_CNXNS", "5", "maxCnxns=5")]
    [InlineData("PULSAR_EXTRA_OPTS", "-Dzookeeper.sessionRequireClientSASLAuth=true", "sessionRequireClientSASLAuth")]
    [InlineData("ZOO_TLS_CLIENT_ENABLE", "true", "secureClientPort")]
    [InlineData("ZOO_TLS_QUORUM_ENABLE", "true", "sslQuorum")]
    [InlineData("ZOOKEEPER_SERVERS", "a:2888:3888;b:2888:3888", "would run standalone")]
    [InlineData("ZOOKEEPER_SECURE_CLIENT_PORT", "2182", "secureClientPort=2182")]
    [InlineData("ZOOKEEPER_SSL_QUORUM", "true", "sslQuorum=true")]
    [InlineData("ZOOKEEPER_SSL_TRUSTSTORE_LOCATION", "/t", "ssl.trustStore.location")]
    [InlineData("ZOOKEEPER_AUTH_PROVIDER_SASL", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider", "login.config")]
    [InlineData("ZOOKEEPER_AUTH_PROVIDER_1", "com.example.Ldap", "authProvider.1=com.example.Ldap")]
    public void ZooKeeper_image_variables_for_security_or_membership_are_rejected(string name, string value, string words)
    {
        var refusal = Assert.Throws<StartRefusedException>(() => Read("", new() { [name] = value })).Message;
        Assert.Contains(name, refusal, StringComparison.Ordinal);
        Assert.Contains(words, refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void ZOO_ADMINSERVER_ENABLED_false_is_rejected_only_if_zoo_cfg_opens_the_HTTP_port()
    {
        Read("", new() { ["ZOO_ADMINSERVER_ENABLED"] = "false" });
        Assert.Throws<StartRefusedException>(() => Read("admin.serverPort=8080", new() { ["ZOO_ADMINSERVER_ENABLED"] = "false" }));
    }

    [Theory]
    [InlineData("ZOOKEEPER_WEIGHTS", "1;0;0", "1;1;1", "the quorum would change")]
    [InlineData("ZOOKEEPER_GROUPS", "1:2;3", "1:2:3", "the quorum would change")]
    [InlineData("ZOO_ENABLE_QUORUM_AUTH", "yes", "no", "quorate.peerSecretFile")]
    [InlineData("QUORATE_AUTH_PROVIDER_1", "com.example.Ldap", "org.apache.zookeeper.server.auth.IPAuthenticationProvider", "Java classes")]
    public void An_environment_variable_is_validated_like_its_equivalent_key(string name, string refused, string harmless, string words)
    {
        _folder.Write("myid", "1");
        var lines = $"dataDir={PropertiesFile.Quote(_folder.Path)}\n"
            + "server.1=127.0.0.1:2881:3881\nserver.2=127.0.0.1:2882:3882\nserver.3=127.0.0.1:2883:3883";
        var refusal = Assert.Throws<StartRefusedException>(() => Read(lines, new() { [name] = refused })).Message;
        Assert.Contains(name, refusal, StringComparison.Ordinal);
        Assert.Contains(words, refusal, StringComparison.Ordinal);
        Assert.NotNull(Read(lines, new() { [name] = harmless }));
    }

    [Theory]
    [InlineData("ZOO_MY_ID", "1", "")]
    [InlineData("ZOOKEEPER_AUTH_PROVIDER_X509", "org.apache.zookeeper.server.auth.X509AuthenticationProvider", "")]
    [InlineData("ZOOKEEPER_CLIENT_PORT", "tcp://10.0.0.1:2181", "")]
    [InlineData("ZOOKEEPER_SERVERS", "a:2181,b:2181", "")]
    [InlineData("ZOOKEEPER_SSL_QUORUM", "true", "sslQuorum=true")]
    [InlineData("ZOO_SERVERS", "server.1=a:2888:3888;2181", "")]
    [InlineData("ZOO_ENABLE_AUTH", "no", "")]
    [InlineData("ZOO_SERVERS", " server.1=a:2888:3888;[::]:2181 ", "")]
    [InlineData("ZOO_CFG_EXTRA", "metricsProvider.httpPort=7070", "")]
    [InlineData("ZOO_CFG_EXTRA", "audit.enable=true", "audit.enable=true")]
    public void Harmless_ZooKeeper_image_variables_are_logged_as_ignored(string name, string value, string lines) => Assert.Contains(
        Read(lines, new() { [name] = value }).Notes, note => note.Text.Contains($"{name} is ignored", StringComparison.Ordinal));

    private ServerOptions Read(string lines, Dictionary<string, string> variables) =>
        new ZooConfig().AddFile(_folder.Write("zoo.cfg", $"dataDir=data\nclientPort=2181\n{lines}")).AddEnvironment(variables).Build();
}
