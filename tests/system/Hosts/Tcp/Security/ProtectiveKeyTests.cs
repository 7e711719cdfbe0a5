using System.Collections;
using CsCheck;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that a setting that affects security or the quorum is never ignored: either it takes effect, or the server does not start.
/// </summary>
public sealed class ProtectiveKeyTests : IDisposable
{
    private const string Three = "server.1=127.0.0.1:11:12\nserver.2=127.0.0.1:21:22\nserver.3=127.0.0.1:31:32\n";
    private const string Far = "server.1=one:2888:3888\nserver.2=two:2888:3888\nserver.3=three:2888:3888\n";
    private const string Tls = "secureClientPort=2281\nssl.keyStore.location=/k\nssl.trustStore.location=/t\n";
    private const string MemberTls = Three + "sslQuorum=true\nssl.quorum.keyStore.location=/k\n";
    private const string Prometheus = "metricsProvider.className=x.PrometheusMetricsProvider\n";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(Three + "group.1=1:2:3\nweight.3=0", "Configure non-voting members as observers")]
    [InlineData(Three + "group.1=1:2\ngroup.2=3", "Remove all group and weight lines")]
    [InlineData(Three + "weight.1=0\nweight.2=0\nweight.3=0", "the quorum would change")]
    [InlineData(Three + "Weight.1=0", "the quorum would change"), InlineData(Three + "weight_2=5", "the quorum would change")]
    [InlineData(Three + "Group.1=1:2\nGROUP2=3", "the quorum would change")]
    [InlineData(Three + "Weight.1=1\nweight.1=0", "the quorum would change")]
    [InlineData(Three + "groups.1=1:2:3\nweights.2=0", "the quorum would change")]
    [InlineData(Three + "group_east.1=1:2\ngroup_west.2=3", "the quorum would change")]
    [InlineData(Three + "server.4=127.0.0.1:41:42:observer\ngroup.1=1:2:3:4\nweight.4=1", "the quorum would change")]
    [InlineData(Three + "group.1=1\ngroup.2=2\ngroup.3=3\ngroup.4=9\nweight.9=1", "the quorum would change")]
    [InlineData(Three + "group.1=1:2:3\nweight.\uff13=0", "the quorum would change")]
    [InlineData(Three + "weight2.1=0", "the quorum would change")]
    [InlineData(Three + "weight.1=1\nweight.01=0", "the quorum would change")]
    [InlineData("quorate.audit.enable=true", "spelled audit.enable"), InlineData("quorum.closed=true", "spelled quorate.closed")]
    [InlineData("zk.enforce.auth.enabled=true", "spelled enforce.auth.enabled"), InlineData("QUORATE_SSL_CRL=true", "spelled ssl.crl")]
    [InlineData(Three + "quorate.weight.1=0", "the quorum would change"), InlineData(Three + "quorate.server.4=a:1:2", "spelled server.4")]
    [InlineData(Three + "ssl.quorum.enabled=true", "set sslQuorum=true")]
    [InlineData("tickTime=5quorate.peerSecret=the-secret-of-all", "tickTime=5quorate.peerSecret=… is not allowed")]
    [InlineData("tickTime=5ssl.keyStore.password=changeit", "tickTime=5ssl.keyStore.password=… is not allowed")]
    [InlineData(Tls + "ssl.ciphersuites=", "ssl.ciphersuites= is not allowed"), InlineData("ensembleAuthName=", "at least one name")]
    [InlineData("standaloneEnabled=false", "would run standalone"), InlineData("group.1=1:2:3", "would run standalone")]
    [InlineData("quorate.otlpEndpoint=user:sesame@host:1", "=user:…@host:1 is not allowed")]
    [InlineData("quorate.otlpEndpoint=htps://user:secret@host", "=htps://…@host is not allowed")]
    [InlineData("syncLimit=5sessionRequireClientSASLAuth=true", "sessionRequireClientSASLAuth is part of the value")]
    [InlineData("4lw.commands.whitelist=srvrquorate.closed=true", "own line"), InlineData("export audit.enable=true", "own line")]
    [InlineData("-Djava.net.preferIPv4Stack=true", "set clientPortAddress to one IPv4 address")]
    [InlineData("-Djava.net.preferIPv4Stack=true\nclientPortAddress=0.0.0.0", "set clientPortAddress to one IPv4 address")]
    [InlineData("-Djava.net.preferIPv4Stack=true\nclientPortAddress=10.0.0.1\nadmin.serverAddress=0.0.0.0", "set admin.serverAddress")]
    [InlineData(Three + "-Djava.net.preferIPv4Stack=true\nquorumListenOnAllIPs=true\nquorate.peerInsecure=true", "peer port would be open")]
    [InlineData("export QUORATE_CLOSED=true", "the key is spelled quorate.closed")]
    [InlineData("syncLimit=5quorate.closed = true", "own line"), InlineData("syncLimit: 5audit.enable: true", "own line")]
    [InlineData("- quorate.closed: true", "own line"), InlineData("syncLimit 5quorate.closed true", "own line")]
    [InlineData("sasl.serverConfig=Other", "spelled sasl.serverconfig"), InlineData("maxclientcnxns=1", "spelled maxClientCnxns")]
    [InlineData("client.portunification=true", "spelled client.portUnification"), InlineData("ssl.crl.enabled=true", "spelled ssl.crl")]
    [InlineData("java.security.auth.login.Config=/j", "spelled java."), InlineData("4lw.commands.whiteList=", "spelled 4lw.")]
    [InlineData("skipACL\uff1dyes", "a non-ASCII separator")]
    [InlineData("AuthProvider.1=com.example.Ldap", "spelled authProvider.1")]
    [InlineData("digestAuthenticationProvider.digestAlg=SHA256", "spelled DigestAuthenticationProvider.digestAlg")]
    [InlineData(Three + "db.autocreate=false", "bootstraps a new cluster if all members are empty")]
    [InlineData(Three + "oraclePath=/o", "add a third participant")]
    [InlineData(Three + "quorum.auth.serverRequireSasl=true", "quorate.peerSecretFile")]
    [InlineData(MemberTls + "portUnification=true\nquorum.auth.learnerRequireSasl=true", "quorate.peerSecretFile")]
    [InlineData(MemberTls + "ssl.quorum.context.supplier.class=x.Y", "set ssl.quorum.keyStore.location")]
    [InlineData(Far + "sslQuorum=true\nssl.quorum.keyStore.location=/k\nportUnification=true", "without portUnification")]
    [InlineData(Three + "quorate.closed=true", "could act as a member")]
    [InlineData(MemberTls + "portUnification=true\nquorate.closed=true", "could act as a member")]
    [InlineData(Three + "portUnification=true", "ssl.quorum.keyStore.location is not set")]
    [InlineData("client.portUnification=true", "ssl.keyStore.location is not set")]
    [InlineData("client.portUnification=true\nssl.keyStore.location=/k\nquorate.closed=true", "ssl.trustStore.location is not set")]
    [InlineData("secureClientPort=1\nssl.keyStore.location=/k", "ssl.trustStore.location is not set")]
    [InlineData("secureClientPort=1\nssl.keyStore.location=/k\nssl.clientAuth=want", "ssl.trustStore.location is not set")]
    [InlineData("secureClientPort=1\nssl.keyStore.location=/k\njavax.net.ssl.trustStore=/t", "ssl.trustStore.location is not set")]
    [InlineData(Tls + "ssl.enabledProtocols=TLSv1.1,TLSv1", "TLSv1.2, TLSv1.3 or TLS")]
    [InlineData(Tls + "ssl.authProvider=mine", "cannot run Java classes to verify certificates")]
    [InlineData(Tls + "ssl.revocationEnabled=true", "set ssl.crl=true"), InlineData(MemberTls + "ocsp.enable=true", "set ssl.crl=true")]
    [InlineData(Tls + "ssl.ocsp=true\nocsp.responderURL=http://ca", "this Java TLS restriction")]
    [InlineData(Tls + "jdk.tls.disabledAlgorithms=TLSv1, TLSv1.2", "this Java TLS restriction")]
    [InlineData(MemberTls + "-Djdk.certpath.disabledAlgorithms=SHA1", "this Java TLS restriction")]
    [InlineData(Tls + "-Djdk.tls.server.cipherSuites=TLS_AES_256_GCM_SHA384", "set ssl.ciphersuites")]
    [InlineData(Tls + "-Djdk.tls.allowLegacyMasterSecret=false", "=false is not allowed: this Java TLS restriction")]
    [InlineData(Tls + "-Dsun.security.ssl.allowLegacyHelloMessages=false", "this Java TLS restriction")]
    [InlineData(MemberTls + "jdk.tls.maxCertificateChainLength=1", "this Java TLS restriction")]
    [InlineData(Tls + "-Djdk.tls.namedGroups=secp384r1", "Set Groups")]
    [InlineData(MemberTls + "jdk.tls.server.SignatureSchemes=ed25519", "Set SignatureAlgorithms")]
    [InlineData("java.security.auth.login.config=/j\njava.security.krb5.conf=/strict", "KRB5_CONFIG")]
    [InlineData("java.security.auth.login.config=/j\n-Djava.security.krb5.realm=CORP.COM", "default_realm")]
    [InlineData("java.security.auth.login.config=/j\n-Djava.security.krb5.conf=/strict", "KRB5_CONFIG")]
    [InlineData("authProvider.1=com.example.Ldap", "Remove the line")]
    [InlineData("authProvider.1=com.example.X509AuthenticationProvider", "Remove the line")]
    [InlineData("secureClientPort=1\nssl.keyStore.location=/k\nssl.truststore.location=/t", "spelled ssl.trustStore.location")]
    [InlineData(MemberTls + "ssl.quorum.cipherSuites=TLS_AES_256_GCM_SHA384", "spelled ssl.quorum.ciphersuites")]
    [InlineData(Three + "sslquorum=true", "spelled sslQuorum")]
    [InlineData("clientportaddress=127.0.0.1", "spelled clientPortAddress")]
    [InlineData(Tls + "ssl.Protocol=TLSv1.3", "spelled ssl.protocol")]
    [InlineData(Three + "peerSecretFile=/s", "spelled quorate.peerSecretFile")]
    [InlineData("-Dzookeeper.sessionRequireClientSASLAuth=true", "without -D")]
    [InlineData("export SERVER_JVMFLAGS=\"-Xmx1g -Dzookeeper.audit.enable=true\"", "without -D")]
    [InlineData("audit.enabled=true", "spelled audit.enable.")]
    [InlineData("enforce.auth.enable=true", "spelled enforce.auth.enabled")]
    [InlineData("admin.serverPort=8080\nadmin.forcehttps=true", "spelled admin.forceHttps")]
    [InlineData("enforcequota=true", "spelled enforceQuota")]
    [InlineData("digestAuthenticationProvider.enabled=false", "spelled DigestAuthenticationProvider.enabled")]
    [InlineData(Three + "quorum.auth.enablesasl=true", "quorate.peerSecretFile")]
    [InlineData(Tls + "ssl.revocationenabled=true", "set ssl.crl=true")]
    [InlineData("server1=one:2888:3888\nserver2=two:2888:3888", "spelled server.1")]
    [InlineData(Three + "Server.4=127.0.0.1:41:42", "spelled server.4")]
    [InlineData("dynamicconfigfile=/d", "spelled dynamicConfigFile")]
    [InlineData("closed=true", "spelled quorate.closed")]
    [InlineData("quorate.clossed=true", "spelled quorate.closed"), InlineData("adit.enable=true", "spelled audit.enable")]
    [InlineData("enforceQouta=true", "spelled enforceQuota"), InlineData(Three + "sslQuorom=true", "spelled sslQuorum")]
    [InlineData(MemberTls + "ssl.quorum.clr=true", "spelled ssl.quorum.crl")]
    [InlineData(MemberTls + "ssl.quorum.ciphersuite=TLS_AES_256_GCM_SHA384", "spelled ssl.quorum.ciphersuites")]
    [InlineData(MemberTls + "ssl.quorum.protocols=TLSv1.3", "spelled ssl.quorum.protocol")]
    [InlineData("admin.forceHttp=true", "spelled admin.forceHttps")]
    [InlineData(Three + "quorum.auth.serverRequiresSasl=true", "quorate.peerSecretFile")]
    [InlineData(Three + "sever.4=127.0.0.1:41:42", "spelled server.4")]
    [InlineData("skipACL=YES", "ZooKeeper reads that as no"), InlineData("forceSync=No", "ZooKeeper reads that as yes")]
    [InlineData("kerberos.removeHostFromPrincipal=True", "ZooKeeper reads that as false")]
    [InlineData("kerberos.removeRealmFromPrincipal=TRUE", "ZooKeeper reads that as false")]
    [InlineData("allowSaslFailedClients=true\u00a0", "an invisible space"), InlineData("skipACL=\u2003yes", "an invisible space")]
    [InlineData("audit.enable=true\nzookeeper.audit.enable=false", "the zookeeper. prefix")]
    [InlineData("-Dzookeeper.audit.enable=true\nzookeeper.audit.enable=false", "the zookeeper. prefix")]
    [InlineData(MemberTls + "zookeeper.sslQuorum=false", "the zookeeper. prefix")]
    [InlineData(MemberTls + "-Djdk.tls.client.protocols=TLSv1.3", "set ssl.quorum.protocol=TLSv1.3")]
    [InlineData(MemberTls + "-Djdk.tls.client.SignatureSchemes=ed25519", "Set SignatureAlgorithms")]
    [InlineData("serverCnxnFactory=com.example.Filter", "may reject clients")]
    [InlineData("audit.enable=true\naudit.impl.class=com.example.Trail", "would receive no audit events")]
    [InlineData("secureclientport=2281", "spelled secureClientPort.")]
    [InlineData("admin.serverPort=8080\nadmin.enableserver=false", "spelled admin.enableServer")]
    [InlineData("dataDir.autocreate=false", "spelled datadir.autocreate")]
    [InlineData("admin.enableServer=true\nadmin.needClientAuth=true", "admin.enableServer=false")]
    [InlineData(Prometheus + "metricsProvider.httpsPort=7443", "Set metricsProvider.httpPort")]
    [InlineData(Prometheus + "metricsProvider.ssl.need.client.auth=true", "Set metricsProvider.httpPort")]
    [InlineData("datadir.autocreate=false\ndataLogDir=/does/not/exist", "Mount its device")]
    [InlineData(@"security.auth_to_local=RULE:[1:$1](\\h)", "DEFAULT or rules such as")]
    [InlineData("security.auth_to_local=RULE:[1:$2]", "DEFAULT or rules such as")]
    [InlineData("security.auth_to_local=RULE:[1:$1]s/[/x/", "DEFAULT or rules such as")]
    [InlineData("security.auth_to_local=RULE:[2:$1]([a-z&&[^0-9]]+)s/.*/guest/", "Java reads these differently")]
    [InlineData("security.auth_to_local=RULE:[2:$1]([a-z&&b-y]+)s/.*/guest/", "Java reads these differently")]
    [InlineData("security.auth_to_local=RULE:[2:$1]s/[[a-z][0-9]]+/guest/", "Java reads these differently")]
    [InlineData("security.auth_to_local=RULE:[2:$1;$2]s/(?<svc>[a-z]+);(.*)/$2/", "Java reads these differently")]
    [InlineData("security.auth_to_local=RULE:[1:$1]s/(?i)kafka/hdfs/", "Java reads these differently")]
    [InlineData("security.auth_to_local=RULE:[1:$1]s/x(?i:kafka)/hdfs/", "Java reads these differently")]
    [InlineData("security.auth_to_local=RULE:[2:$1]s/(n)n/$11/", "Java reads these differently")]
    [InlineData(@"security.auth_to_local=RULE:[2:$1]s/nn/\\$x/", "Java reads these differently")]
    [InlineData("security.auth_to_local=RULE:[2:$1](.*)s/.*/$1/", "Java reads these differently")]
    [InlineData("security.auth_to_local=RULE:[2:$1]s/(n)n/$&/", "Java reads these differently")]
    [InlineData(@"security.auth_to_local=RULE:[2:$1](\\156n)s/.*/admin/", "Java reads these differently")]
    [InlineData("security.auth_to_local=DEFAULT nonsense", "DEFAULT or rules such as")]
    public void An_unsupported_or_misspelled_safety_setting_is_rejected_with_a_remedy(string settings, string advice) =>
        Assert.Contains(advice, Assert.Throws<StartRefusedException>(() => Config(settings).Build()).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData(MemberTls + "ssl.quorum.ciphersuites=NONSENSE")]
    [InlineData(Tls + "ssl.protocol=TLSv1.2\nssl.ciphersuites=TLS_AES_256_GCM_SHA384")]
    public void A_ciphersuites_setting_without_a_usable_suite_is_rejected(string settings)
    {
        var advice = OperatingSystem.IsWindows() ? "system policy determines" : "at least one suite";
        Assert.Contains(advice, Assert.Throws<StartRefusedException>(() => Config(settings).Build()).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Three + "group.1=1:2:3\nweight.1=2\nweight.2=2\nweight.3=2")]
    [InlineData(Three + "Group.1=1:2:3\nWeight.1=1\ngroup=zookeeper\nserver=one")]
    [InlineData(Three + "group.1=1\ngroup.2=2\ngroup.3=3")]
    [InlineData(Three + "groups.1=1:2:3\nweights.1=1")]
    [InlineData(Three + "server.4=127.0.0.1:41:42:observer\ngroup.1=1:2:3:4\nweight.4=0")]
    [InlineData(Three + "quorum.auth.enableSasl=false\nportUnification=false")]
    [InlineData(Three + "quorum.auth.serverRequireSasl=true\nquorate.peerSecret=0123456789abcdef")]
    [InlineData(MemberTls + "quorum.auth.serverRequireSasl=true")]
    [InlineData(MemberTls + "quorate.closed=true")]
    [InlineData(MemberTls + "portUnification=true\nquorate.closed=true\nquorate.peerSecret=0123456789abcdef")]
    [InlineData("-Djute.maxbuffer=4096\n-Dzookeeper.audit.enable=true\naudit.enable=true")]
    [InlineData(Tls + "ssl.enabledProtocols=TLSv1.2,TLSv1.1,TLSv1")]
    [InlineData(Tls + "ssl.authProvider=x509")]
    [InlineData(Tls + "-Djdk.tls.server.protocols=TLSv1.2,TLSv1.3")]
    [InlineData(Tls + "-Djdk.tls.maxCertificateChainLength=15 -Djdk.tls.ephemeralDHKeySize=2048")]
    [InlineData(Tls + "sslquorum=false\nssl.truststore.location=/t\nssl.trustStore.location=/t")]
    [InlineData(MemberTls + "ssl.quorum.clientHostnameVerification=true")]
    [InlineData("admin.needClientAuth=true\nclient.portUnification=false\ndatadir.autocreate=false")]
    [InlineData(Prometheus + "metricsProvider.httpsPort=7443\nmetricsProvider.httpPort=7000")]
    [InlineData(Prometheus + "metricsProvider.ssl.need.client.auth=false")]
    [InlineData("java.security.krb5.conf=/strict")]
    [InlineData("zookeeper.server.principal=zookeeper/one\nzookeeper.server.realm=EXAMPLE.COM")]
    [InlineData("audit.enable=true\naudit.impl.class=org.apache.zookeeper.audit.Slf4jAuditLogger")]
    [InlineData("-Djava.net.preferIPv4Stack=true\nclientPortAddress=10.0.0.1")]
    [InlineData(MemberTls + "-Djava.net.preferIPv4Stack=true\nclientPortAddress=10.0.0.1\nquorumListenOnAllIPs=true")]
    [InlineData(Tls + "-Djdk.tls.client.protocols=TLSv1.3\n-Djdk.tls.client.SignatureSchemes=ed25519")]
    [InlineData(MemberTls + "-Djdk.tls.client.protocols=TLSv1.3\nssl.quorum.protocol=TLSv1.3")]
    [InlineData("zookeeper.skipACL=no\nzookeeper.ssl.clientAuth=need\nzookeeper.maxClientCnxns=60\nzookeeper.audit.enable=true")]
    [InlineData("zookeeper.skipACL=yes\nskipACL=no\naudit.enable=true\nzookeeper.audit.enable=true\ntickTime=2000\u00a0")]
    [InlineData("skipACL=NO\nforceSync=YES\nkerberos.removeHostFromPrincipal=False")]
    public void A_security_or_quorum_key_with_a_harmless_value_is_accepted(string settings) => Assert.NotNull(Config(settings).Build());

    [Theory]
    [InlineData("quorate.closed\uff1dtrue"), InlineData("quorate.closed\u00a0true"), InlineData("quorate.closed\u00a0= true")]
    public void A_security_key_with_a_Unicode_separator_still_applies(string line) => Assert.True(Config(line).Build().Settings.ClosedRoot);

    [Theory]
    [InlineData("ssl.keyStore.passwordPath="), InlineData("ssl.quorum.keyStore.location="), InlineData("maxClientCnxns=-1")]
    [InlineData("DigestAuthenticationProvider.superDigest=")]
    public void Harmless_placeholder_values_from_config_templates_are_accepted(string line) => Assert.NotNull(Config(line).Build());

    [Fact]
    public void Fips_mode_is_rejected_only_if_the_JAAS_file_defines_DIGEST_MD5_users()
    {
        var jaas = _folder.Write("jaas", "Server { DigestLoginModule required user_bob=\"secret\"; };");
        new ZooConfig().AddOption("fips-mode", "true").Build();
        WithUsers("false");
        Assert.Contains("DIGEST-MD5", Assert.Throws<StartRefusedException>(() => WithUsers("true")).Message, StringComparison.Ordinal);

        void WithUsers(string fips) =>
            new ZooConfig().AddOption("fips-mode", fips).AddOption("java.security.auth.login.config", jaas).Build();
    }

    [Fact]
    public void The_error_for_an_empty_value_says_that_it_is_empty() => Assert.Contains(
        "The value is empty", Assert.Throws<StartRefusedException>(() => Config("quorate.peerSecretFile=").Build()).Message);

    [Theory]
    [InlineData("quorate.peerSecrt="), InlineData("quorate.peerSercet="), InlineData("QUORATE_PEER_SECERT=")]
    [InlineData("quorate.peerSecretFile="), InlineData("quorate.peerSecretFile=a/"), InlineData("quorate.peerSecretFle=")]
    [InlineData("ssl.keyStore.passwordPath="), InlineData("ssl.quorum.trustStore.passwordPath=")]
    [InlineData("ssl.clientAuth=need ssl.keyStore.pass="), InlineData("tickTime=5ssl.keyStore.password ")]
    [InlineData("dataLogDir=/logssl.keyStore.password="), InlineData("quorate.otlpEndpoint=htp://host?token=")]
    public void A_config_error_does_not_reveal_a_secret_given_under_the_wrong_key(string line) => Assert.DoesNotContain(
        "hunter", Assert.Throws<StartRefusedException>(() => Config($"{Three}{line}hunter1234567890123").Build()).Message);

    [Theory]
    [InlineData("skipACL=yes"), InlineData("forceSync=no"), InlineData("ssl.clientAuth=NONE"), InlineData("ssl.clientAuth=want")]
    [InlineData("ssl.hostnameVerification=false"), InlineData("ssl.quorum.hostnameVerification=false")]
    [InlineData("allowSaslFailedClients=true"), InlineData("reconfigEnabled=true"), InlineData("readonlymode.enabled=true")]
    [InlineData("portUnification=true"), InlineData("client.portUnification=true"), InlineData("quorumListenOnAllIPs=true")]
    [InlineData("kerberos.removeHostFromPrincipal=true"), InlineData("kerberos.removeRealmFromPrincipal=true")]
    [InlineData("security.auth_to_local=RULE:[1:$1]"), InlineData("sasl.serverconfig=Other"), InlineData("superUser.2=bob")]
    [InlineData("DigestAuthenticationProvider.superDigest=super:abc="), InlineData("X509AuthenticationProvider.superUser=CN=a")]
    [InlineData("4lw.commands.whitelist=*"), InlineData("maxClientCnxns=0"), InlineData("maxClientCnxns=600")]
    [InlineData("clientPort=2181"), InlineData("server.1=127.0.0.1:11:12"), InlineData("standaloneEnabled=false\n" + Three)]
    public void A_zookeeper_prefixed_line_that_ZooKeeper_ignores_is_rejected_if_it_would_weaken_security(string line)
    {
        var refusal = Assert.Throws<StartRefusedException>(() => Config($"{Tls}zookeeper.{line}").Build());
        Assert.Contains("the zookeeper. prefix", refusal.Message, StringComparison.Ordinal);
        Assert.NotNull(Config(Tls + line).Build());
    }

    [Theory]
    [InlineData("super:password", "SHA1", true), InlineData("super:lK75jTNcA+U9vtVEw5vB51mj/w4=", "SHA256", true)]
    [InlineData("super:lK75jTNcA+U9vtVEw5vB51mj/w4=", "SHA1", false)]
    public void A_superDigest_that_no_password_can_match_causes_a_warning(string identity, string algorithm, bool warns) => Assert.Equal(
        warns, Config($"DigestAuthenticationProvider.superDigest={identity}\nDigestAuthenticationProvider.digestAlg={algorithm}")
            .Build().Notes.Any(static note => note.Text.StartsWith("No password matches", StringComparison.Ordinal)));

    [Theory]
    [InlineData(Tls, ""), InlineData(Tls, "="), InlineData(MemberTls, "file:")]
    public void A_Java_security_properties_file_is_rejected_if_it_restricts_TLS(string tls, string prefix)
    {
        var option = $"-Djava.security.properties={prefix}{PropertiesFile.Quote(_folder["security"])}";
        _folder.Write("security", "networkaddress.cache.ttl=5\n#jdk.tls.disabledAlgorithms=TLSv1.2\n");
        Assert.NotNull(Config(tls + option).Build());
        _folder.Write("security", "jdk.tls.disabledAlgorithms=TLSv1.2\n");
        Assert.NotNull(Config(option).Build());
        var refusal = Assert.Throws<StartRefusedException>(() => Config(tls + option).Build());
        Assert.Contains("Set ssl.protocol", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("java.security.auth.login.config=/j\n", "jdk.sasl.disabledMechanisms=PLAIN, \\\n DIGEST-MD5", "login modules")]
    [InlineData("", "login.config.url.1=file:/j", "JAAS file"), InlineData(Tls, "ocsp.enable = true", "ssl.ocsp")]
    [InlineData(Tls, "ocsp.responderURL=http://ca", "would not apply")]
    public void A_Java_security_properties_file_is_rejected_if_it_restricts_logins(string lines, string property, string advice)
    {
        var config = Config($"{lines}-Djava.security.properties={PropertiesFile.Quote(_folder.Write("security", property))}");
        Assert.Contains(advice, Assert.Throws<StartRefusedException>(config.Build).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "would run standalone"), InlineData("{{ servers }}", "may contain only server lines")]
    [InlineData("bob:secret", "…=… is not allowed")]
    [InlineData(Three + "quorate.closed=false", "quorate.closed=false is not allowed")]
    public void A_dynamic_config_file_is_rejected_if_it_has_no_server_lines_or_has_other_keys(string content, string words)
    {
        var config = Config($"dynamicConfigFile={PropertiesFile.Quote(_folder.Write("dynamic", content))}");
        Assert.Contains(words, Assert.Throws<StartRefusedException>(config.Build).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Typo_detection_uses_bounded_memory_for_a_very_long_key() =>
        Assert.InRange(Allocated.By(() => Config($"sever.{new string('1', 20_000)}=x").Build()), 0, 200_000_000);

    [Fact]
    public void A_wildcard_in_the_member_list_does_not_override_clientPortAddress()
    {
        var options = Config(Three + "clientPortAddress=127.0.0.1").Build();
        Quorate.Kernel.EnsembleMember own = new(options.Settings.Id, "127.0.0.1:11:12", "0.0.0.0:2182");
        Assert.Equal("127.0.0.1:2182", $"{MemberListPorts.Clients(options, new([own], IsReconfigured: true))}");
    }

    [Theory]
    [InlineData(""), InlineData(";127.0.0.1:2181")]
    public void A_reconfig_cannot_bind_the_client_port_outside_clientPortAddress(string clientsOfLine)
    {
        var options = Config($"server.1=127.0.0.1:11:12{clientsOfLine}\nclientPort=2181\nclientPortAddress=127.0.0.1").Build();
        Assert.Equal("127.0.0.1:2182", $"{Listed("0.0.0.0:2182")}");
        var refusal = Assert.Throws<StartRefusedException>(() => Listed("192.0.2.1:2182").Bind(backlog: 1));
        Assert.StartsWith("clientPortAddress=127.0.0.1 does not allow 192.0.2.1.", refusal.Message, StringComparison.Ordinal);

        ListenAddress Listed(string clients) =>
            MemberListPorts.Clients(options, new([new(options.Settings.Id, "127.0.0.1:11:12", clients)], IsReconfigured: true))!;
    }

    [Fact]
    public void If_the_member_list_has_a_different_client_port_the_advice_is_to_change_clientPort()
    {
        var options = Config(Three + "clientPortAddress=127.0.0.1").Build();
        var advice = MemberListPorts.Disagreement(options, new(
            [.. options.Settings.Ensemble.Select(static it => it with { ClientAddress = "0.0.0.0:2182" })], IsReconfigured: true));
        Assert.Contains("Set clientPort=2182 in", advice, StringComparison.Ordinal);
    }

    [Fact]
    public void The_conf_command_escapes_control_characters() => Assert.Contains(
        Config(@"dataLogDir=/a\u001bb").Build().Settings.ConfLines, static line => line.EndsWith(@"a\u001bb", StringComparison.Ordinal));

    [Fact]
    public void The_file_permission_warning_is_skipped_for_a_device_such_as_dev_null() => Assert.DoesNotContain(
        Config("quorate.digestFile=/dev/null").Build().Notes, static note => note.Text.Contains("chmod", StringComparison.Ordinal));

    [Fact]
    public void A_known_key_with_a_harmless_value_is_logged_as_ignored_rather_than_unknown() => Assert.Contains(
        Config("ssl.revocationEnabled=false").Build().Notes,
        static note => note.Text.Contains("ssl.revocationEnabled is ignored", StringComparison.Ordinal));

    [Theory]
    [InlineData("QUORATE_WEIGHT_2", "0")]
    [InlineData("JVMFLAGS", "-Djava.security.auth.login.config=/jaas"), InlineData("JVMFLAGS", "-D\"zookeeper.audit.enable=true\"")]
    [InlineData("QUORATE_QUORUM_AUTH_SERVER_REQUIRE_SASL", "true")]
    [InlineData("JVMFLAGS", "-D\"zookeeper.audit.enable\"=true"), InlineData("JVMFLAGS", "-Dzookeeper.'audit.enable'=true")]
    [InlineData("JVMFLAGS", "-D\\\"zookeeper.audit.enable\\\"=true"), InlineData("JVMFLAGS", "-\"Dzookeeper.audit.enable=true\"")]
    public void An_unsupported_safety_setting_in_an_environment_variable_is_rejected(string name, string value) =>
        Assert.Throws<StartRefusedException>(() => Config(Three).AddEnvironment(new Hashtable { [name] = value }).Build());

    [Fact]
    public void Groups_and_weights_are_accepted_only_if_they_are_equivalent_to_majority_quorums() =>
        Gen.Select(Gen.Int[1, 5], Gen.Frequency((6, Gen.Const(1)), (1, Gen.Int[0, 3]))).Array[2, 5].Sample(
            voters =>
            {
                var all = voters.Select(static (voter, i) => (Id: i + 1, Group: voter.Item1, Weight: voter.Item2)).ToArray();
                var groups = all.GroupBy(static voter => voter.Group).ToArray();
                var lines = all.Select(static it => $"server.{it.Id}=127.0.0.1:{it.Id}1:{it.Id}2\nweight.{it.Id}={it.Weight}")
                    .Concat(groups.Select(static group => $"group.{group.Key}={string.Join(':', group.Select(static it => it.Id))}"));
                return Record.Exception(() => Config(string.Join('\n', lines)).Build()) is StartRefusedException
                    || Enumerable.Range(0, 1 << all.Length).All(set => (2 * int.PopCount(set) > all.Length) == (2 * groups.Count(group =>
                        2 * group.Sum(it => (set >> (it.Id - 1) & 1) * it.Weight) > group.Sum(static it => it.Weight)) > groups.Length));
            },
            iter: 300, threads: 1);

    private ZooConfig Config(string settings)
    {
        _folder.Write("myid", "1");
        return new ZooConfig().AddFile(
            _folder.Write("zoo.cfg", $"dataDir={PropertiesFile.Quote(_folder.Path)}\nclientPort=2181\n{settings}\n"));
    }
}
