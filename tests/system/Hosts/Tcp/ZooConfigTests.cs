using System.Collections;
using System.Reflection;
using System.Security.Authentication;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

public class ZooConfigTests
{
    private const string Least = "dataDir=/d\nclientPort=2181\n";
    private const string Prometheus = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

    /// <summary>
    /// Test cases for the supported keys: the key, an example value, a function that reads the affected option, and its expected value.
    /// </summary>
    public static readonly TheoryData<string, string, Func<ServerOptions, object?>, object?> Honoured = new()
    {
        { "dataDir", "/x", o => o.DataDir, "/x" },
        { "dataLogDir", "/y", o => o.DataLogDir, "/y" },
        { "clientPort", "2182", o => o.Clients, new ListenAddress(null, 2182, "clientPort") },
        { "clientPortAddress", "10.0.0.1", o => o.Clients!.Host, "10.0.0.1" },
        { "secureClientPort", "2281", o => o.SecureClients, new ListenAddress(null, 2281, "secureClientPort") },
        { "secureClientPortAddress", "::1", o => o.SecureClients!.Host, "::1" },
        { "clientPortListenBacklog", "17", o => o.ListenBacklog, 17 },
        { "maxClientCnxns", "0", o => o.Limits.ConnectionsPerAddress, 0 },
        { "maxCnxns", "12", o => o.Limits.Connections, 12 },
        { "tickTime", "500", o => o.Settings.MinSessionTimeout, TimeSpan.FromSeconds(1) },
        { "minSessionTimeout", "700", o => o.Settings.MinSessionTimeout, TimeSpan.FromMilliseconds(700) },
        { "maxSessionTimeout", "70000", o => o.Settings.MaxSessionTimeout, TimeSpan.FromSeconds(70) },
        { "jute.maxbuffer", "0x200000", o => o.Limits.FrameBytes, 2 << 20 },
        { "zookeeper.jute.maxbuffer", "4194304", o => o.Limits.FrameBytes, 4 << 20 },
        { "globalOutstandingLimit", "500", o => (o.Limits.RequestsOutstanding, o.Limits.RequestsPerConnection), (500, 500) },
        { "quorate.maxWatchesPerConnection", "70", o => o.Limits.WatchesPerConnection, 70 },
        { "quorate.maxNotificationsPerTransaction", "71", o => o.Limits.NotificationsPerTransaction, 71 },
        { "quorate.maxAclEntriesPerTransaction", "72", o => o.Limits.AclEntriesPerTransaction, 72 },
        { "quorate.maxIdentityBytes", "1000", o => o.Limits.IdentityBytes, 1000 },
        { "quorate.maxRequestsPerConnection", "73", o => o.Limits.RequestsPerConnection, 73 },
        { "quorate.maxRequestBytesPerConnection", "5000000", o => o.Limits.RequestBytesPerConnection, 5_000_000 },
        { "quorate.maxUncommittedBytes", "5001", o => o.Limits.UncommittedBytes, 5001L },
        { "quorate.maxListBytes", "5006", o => o.Limits.ListBytes, 5006 },
        { "quorate.maxNotificationBytesPerTransaction", "5007", o => o.Limits.NotificationBytesPerTransaction, 5007L },
        { "quorate.pacedListBytes", "5008", o => o.Limits.PacedListBytes, 5008 },
        { "quorate.maxMultiReadBytes", "5005", o => o.Limits.MultiReadBytes, 5005 },
        { "quorate.maxListingLines", "80", o => o.Limits.ListingLines, 80 },
        { "quorate.maxListingBytes", "5006", o => o.Limits.ListingBytes, 5006 },
        { "quorate.maxTlsHandshakes", "77", o => o.Limits.TlsHandshakes, 77 },
        { "quorate.maxPeerHandshakes", "78", o => o.Limits.PeerHandshakes, 78 },
        { "quorate.maxSaslExchanges", "5", o => o.Limits.SaslExchanges, 5 },
        { "quorate.maxHttpConnections", "6", o => o.Limits.HttpConnections, 6 },
        { "quorate.reservedDescriptors", "79", o => o.Limits.ReservedDescriptors, 79 },
        { "quorate.maxDataBytes", "5000000000", o => o.Limits.DataBytes, 5_000_000_000 },
        { "quorate.maxZnodes", "77", o => o.Limits.Znodes, 77 },
        { "quorate.maxClientBytes", "5000000000", o => o.Limits.ClientBytes, 5_000_000_000 },
        { "audit.enable", "true", o => o.AuditsRequests, true },
        { "quorate.maxAclEntries", "7", o => o.Limits.AclEntries, 7 },
        { "quorate.maxBytesPerAcl", "2000", o => o.Limits.BytesPerAcl, 2000 },
        { "quorate.maxStateBytes", "10000000", o => o.Limits.StateBytes, 10_000_000L },
        { "quorate.maxPathLevels", "9", o => o.Limits.PathDepth, 9 },
        { "quorate.maxSessions", "17", o => o.Limits.Sessions, 17 },
        { "quorate.maxEphemeralsPerSession", "9", o => o.Limits.EphemeralsPerSession, 9 },
        { "quorate.maxMultiOperations", "8", o => o.Limits.MultiOperations, 8 },
        { "snapCount", "50000", o => o.Settings.SnapshotEveryEntries, 50_000 },
        { "snapSizeLimitInKb", "1024", o => o.Settings.SnapshotEveryBytes, 1L << 20 },
        { "snapSizeLimitInKb", "-1", o => o.Settings.SnapshotEveryBytes, long.MaxValue },
        { "preAllocSize", "8192", o => o.Settings.SegmentBytes, 8L << 20 },
        { "preAllocSize", "64", o => o.Settings.SegmentBytes, 4L << 20 },
        { "autopurge.snapRetainCount", "5", o => o.Settings.SnapshotsKept, 5 },
        { "autopurge.snapRetainCount", "1", o => o.Settings.SnapshotsKept, 3 },
        { "autopurge.snapRetainCount", "0", o => o.Settings.SnapshotsKept, 3 },
        { "autopurge.snapRetainCount", "-1", o => o.Settings.SnapshotsKept, 3 },
        { "autopurge.snapRetainCount", "5000", o => o.Settings.SnapshotsKept, 1000 },
        { "preAllocSize", "1048576", o => o.Settings.SegmentBytes, 1L << 30 },
        { "preAllocSize", "16777216", o => o.Settings.SegmentBytes, 16L << 20 },
        { "preAllocSize", "134217728", o => o.Settings.SegmentBytes, 128L << 20 },
        { "preAllocSize", "8589934592", o => o.Settings.SegmentBytes, 1L << 30 },
        { "preAllocSize", "32M", o => o.Settings.SegmentBytes, 32L << 20 },
        { "preAllocSize", "0", o => o.Settings.SegmentBytes, 4L << 20 },
        { "snapCount", "1", o => o.Settings.SnapshotEveryEntries, 2 },
        { "snapSizeLimitInKb", "4294967296", o => o.Settings.SnapshotEveryBytes, long.MaxValue },
        { "maxClientCnxns", "-2", o => o.Limits.ConnectionsPerAddress, 0 },
        { "maxCnxns", "-1", o => o.Limits.Connections, new ServerOptions().Limits.Connections },
        { "forceSync", "no", o => o.Settings.FlushBeforeReply, false },
        { "fsync.warningthresholdms", "20", o => o.SlowFlush, TimeSpan.FromMilliseconds(20) },
        { "4lw.commands.whitelist", "stat, ruok ,*", o => string.Join('|', o.Settings.FourLetterWordsAllowed), "stat|ruok|*|srvr" },
        { "4lw.commands.whitelist", "srvr,conf", o => string.Join('|', o.Settings.FourLetterWordsAllowed), "srvr|conf" },
        { "extendedTypesEnabled", "false", o => o.Settings.ExtendedTypes, false },
        { "enforceQuota", "true", o => o.Settings.EnforceQuota, true },
        { "zookeeper.enforceQuota", "true", o => o.Settings.EnforceQuota, true },
        { "skipACL", "yes", o => o.Settings.SkipAcl, true },
        { "skipACL", "false", o => o.Settings.SkipAcl, false },
        { "forceSync", "true", o => o.Settings.FlushBeforeReply, true },
        { "reconfigEnabled", "true", o => o.Settings.ReconfigEnabled, true },
        { "znode.container.checkIntervalMs", "500", o => o.Settings.ContainerCheckInterval, TimeSpan.FromMilliseconds(500) },
        { "znode.container.maxPerMinute", "7", o => o.Settings.ContainerDeletesPerMinute, 7 },
        { "znode.container.maxNeverUsedIntervalMs", "9", o => o.Settings.ContainerNeverUsed, TimeSpan.FromMilliseconds(9) },
        { "DigestAuthenticationProvider.superDigest", "super:abc=", o => o.Settings.SuperDigest, "super:abc=" },
        { "DigestAuthenticationProvider.digestAlg", "SHA-256", o => o.Settings.DigestAlgorithm, "SHA256" },
        { "DigestAuthenticationProvider.enabled", "false", o => o.Settings.DigestEnabled, false },
        { "X509AuthenticationProvider.superUser", "CN=root", o => o.Settings.SuperX509, "CN=root" },
        {
            "java.security.auth.login.config", "/jaas", o => (o.Sasl!.JaasFile, o.Sasl.Section, o.Settings.SaslEnabled),
            ("/jaas", "Server", true)
        },
        {
            "authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider", o => (o.Sasl, o.Settings.SaslEnabled),
            ((SaslOptions?)null, true)
        },
        { "superUser", "bob", o => string.Join('|', o.Settings.SuperSasl), "bob" },
        { "superUser.2", "bob@EXAMPLE.COM", o => string.Join('|', o.Settings.SuperSasl), "bob@EXAMPLE.COM" },
        { "allowSaslFailedClients", "true", o => o.Settings.ServesAfterFailedSasl, true },
        { "ssl.keyStore.location", "/k.pem", o => o.Tls!.KeyStore, "/k.pem" },
        { "ssl.keyStore.password", "a b", o => o.Tls!.KeyStorePassword, "a b" },
        { "ssl.trustStore.location", "/t.pem", o => o.Tls!.TrustStore, "/t.pem" },
        { "ssl.trustStore.password", "secret", o => o.Tls!.TrustStorePassword, "secret" },
        { "ssl.clientAuth", "", o => o.Tls!.Clients, ClientCertificates.Need },
        { "ssl.enabledProtocols", "SSLv2Hello,TLSv1.2", o => o.Tls!.Protocols, SslProtocols.Tls12 },
        { "ssl.clientAuth", "want", o => o.Tls!.Clients, ClientCertificates.Want },
        { "ssl.protocol", "TLSv1.3", o => o.Tls!.Protocols, SslProtocols.Tls13 },
        { "ssl.enabledProtocols", "TLSv1.2,TLSv1.3", o => o.Tls!.Protocols, SslProtocols.Tls12 | SslProtocols.Tls13 },
        { "ssl.crl", "true", o => o.Tls!.CheckRevocation, true },
        { "ssl.ocsp", "true", o => o.Tls!.CheckRevocation, true },
        { "quorate.rollbackWindowEnd", "2027-01-31T19:00+01:00", o => o.Settings.RollbackWindowEnd.Milliseconds, 1_801_418_400_000 },
        {
            "readonlymode.enabled", "true", o => (o.Settings.ReadOnlyMode, string.Join(' ', o.Settings.FourLetterWordsAllowed)),
            (true, "srvr isro")
        },
        { "ensembleAuthName", " shop,store ", o => string.Join('|', o.Settings.EnsembleNames!), "shop|store" },
        { "authProvider.1", "org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider", o => o.Settings.EnsembleNames!.Count, 0 },
        { "quorate.electionTimeout", "700", o => o.Settings.ElectionTimeout, TimeSpan.FromMilliseconds(700) },
        { "quorate.leaderlessTimeout", "2500", o => o.Settings.LeaderlessTimeout, TimeSpan.FromMilliseconds(2500) },
        { "quorate.heartbeat", "50", o => o.Settings.HeartbeatInterval, TimeSpan.FromMilliseconds(50) },
        { "quorate.digestFile", "/users", o => o.DigestFile, "/users" },
        { "quorate.closed", "true", o => (o.Settings.ClosedRoot, string.Join(' ', o.Settings.RequiredSchemes)), (true, "digest x509") },
        { "quorate.priority", "7", o => o.Settings.Priority, 7 },
        { "quorate.linearizableReads", "true", o => o.Settings.LinearizableReads, true },
        { "admin.enableServer", "true", o => $"{o.Http!.Admin}", "127.0.0.1:8080" },
        { "admin.serverPort", "8081", o => $"{o.Http!.Admin}", "127.0.0.1:8081" },
        { "admin.serverPort", "0", o => o.Http, null },
        { "admin.serverAddress", "0.0.0.0", o => $"{o.Http!.Admin}", "0.0.0.0:8080" },
        { "admin.commandURL", "/c", o => o.Http, null },
        { "admin.idleTimeout", "500", o => o.Http, null },
        { "admin.forceHttps", "true", o => o.Http, null },
        { "metricsProvider.className", Prometheus, o => $"{o.Http!.Admin} {o.Http.Metrics}", " 127.0.0.1:7000" },
        { "metricsProvider.className", "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider", o => o.Http, null },
        { "metricsProvider.httpPort", "7001", o => o.Http, null },
        { "metricsProvider.httpHost", "0.0.0.0", o => o.Http, null },
        { "quorate.otlpEndpoint", "http://c:4318", o => o.Http!.Otlp, new Uri("http://c:4318") },
    };

    /// <summary>Keys of ZooKeeper that have no effect in Quorate.</summary>
    public static readonly TheoryData<string, string> Ignored = new()
    {
        { "initLimit", "10" }, { "syncLimit", "5" }, { "group.1", "1" }, { "weight.1", "2" }, { "maxTimeToWaitForEpoch", "5" },
        { "electionAlg", "3" }, { "autopurge.purgeInterval", "24" }, { "commitLogCount", "500" }, { "syncEnabled", "true" },
        { "localSessionsEnabled", "true" }, { "localSessionsUpgradingEnabled", "true" }, { "emulate353TTLNodes", "true" },
        { "admin.portUnification", "true" }, { "admin.snapshot.enabled", "true" }, { "metricsProvider.exportJvmInfo", "true" },
        {
            "metricsProvider.httpsPort", "4443"
        }, { "metricsProvider.numWorkerThreads", "1" }, { "jaasLoginRenew", "1" }, { "sasl.client", "true" },
        { "enableEagerACLCheck", "true" }, { "digest.enabled", "true" }, { "closeSessionTxn.enabled", "true" },
        { "snapshot.trust.empty", "true" }, { "snapshot.compression.method", "gz" }, { "request_throttle_max_requests", "1" },
        { "request_throttle_stall_time", "1" }, { "request_throttle_drop_stale", "true" }, { "throttled_op_wait_time", "1" },
        { "maxResponseCacheSize", "400" }, { "maxGetChildrenResponseCacheSize", "400" }, { "leaderServes", "yes" },
        { "serverCnxnFactory", "org.apache.zookeeper.server.NettyServerCnxnFactory" },
        { "fips-mode", "false" }, { "fastleader.minNotificationInterval", "1" }, { "cnxTimeout", "5000" },
        { "watchManagerName", "x.Y" }, { "ssl.quorum.clientAuth", "need" }, { "ssl.keyStore.type", "JKS" }, { "audit.impl.class", "x.Y" },
        {
            "connectionMaxTokens", "1"
        }, { "largeRequestThreshold", "-1" }, { "nio.numSelectorThreads", "4" }, { "quorum.auth.enableSasl", "false" },
        {
            "zookeeper.snapshot.trust.empty", "true"
        }, { "authProvider.x509", "org.apache.zookeeper.server.auth.X509AuthenticationProvider" },
    };

    /// <summary>Test cases for invalid values: the key, the value, and text that the error message must contain.</summary>
    public static readonly TheoryData<string, string, string> Refused = new()
    {
        { "tickTime", "abc", "a whole number from 1 to 86400000 (milliseconds)" },
        { "tickTime", "0", "a whole number" },
        { "tickTime", "", "a whole number" },
        { "clientPort", "65536", "from 0 to 65535" },
        { "clientPort", "-1", "from 0 to 65535" },
        { "secureClientPort", "x", "from 0 to 65535" },
        { "clientPortAddress", "", "a local address" },
        { "admin.commandURL", "commands", "a path such as /commands" },
        { "quorate.otlpEndpoint", "collector:4318", "a URL such as http://collector:4318" },
        { "dataDir", "", "a directory path" },
        { "minSessionTimeout", "-2", "or -1 for the default" },
        { "maxClientCnxns", "none", "0 for no limit" },
        { "maxCnxns", "none", "0 for a memory-based limit" },
        { "jute.maxbuffer", "0x10", "a number of bytes from 1024" },
        { "jute.maxbuffer", "-5", "a number of bytes" },
        { "forceSync", "false", "yes or no" },
        { "skipACL", "true", "yes or no" },
        { "extendedTypesEnabled", "yes", "true or false" },
        { "enforceQuota", "1", "true or false" },
        { "snapCount", "many", "a whole number (writes)" },
        { "preAllocSize", "big", "a whole number (kilobytes)" },
        { "ssl.clientAuth", "maybe", "none or want or need" },
        { "ssl.protocol", "SSLv3", "TLSv1.2, TLSv1.3 or TLS" },
        { "ssl.enabledProtocols", ",", "TLSv1.2, TLSv1.3 or TLS" },
        { "DigestAuthenticationProvider.digestAlg", "MD5", "SHA1" },
        { "DigestAuthenticationProvider.superDigest", "x", "user:base64" },
        { "enforce.auth.schemes", "kerberos", "digest, x509, ip, sasl" },
        { "java.security.auth.login.config", "", "a file" },
        { "ssl.keyStore.passwordPath", "/does/not/exist", "must be able to read it" },
        { "peerType", "leader", "participant or observer" },
        { "standaloneEnabled", "no", "true or false" },
        { "quorate.heartbeat", "0", "milliseconds" },
        { "quorate.electionTimeout", "x", "milliseconds" },
        { "quorate.priority", "8", "0 to 7" },
        { "dynamicConfigFile", "/does/not/exist", "a file of server lines" },
        { "server.0", "a:1:2", "N in server.N must be a number from 1 to 255" },
        { "server.256", "a:1:2", "N in server.N must be a number from 1 to 255" },
        { "server.x", "a:1:2", "N in server.N must be a number from 1 to 255" },
        { "server.1", "a", "host:peerPort:electionPort" },
        { "server.1", "a:2888", "host:peerPort:electionPort" },
        { "server.1", ":2888:3888", "host:peerPort:electionPort" },
        { "server.1", "a:2888:3888:participant:x", "host:peerPort:electionPort" },
        { "server.1", "a:2888:3888;1;2", "host:peerPort:electionPort" },
        { "server.1", "a:2888:3888;", "\"\" is not a port" },
        { "server.1", "a:0:3888", "\"0\" is not a port from 1 to 65535" },
        { "server.1", "a:2888:65536", "\"65536\" is not a port from 1 to 65535" },
        { "server.1", "a:2888:3888:voter", "participant or observer" },
        { "server.1", "[::1:2888:3888", "host:peerPort:electionPort" },
        { "server.1", "[::1]2888:3888", "host:peerPort:electionPort" },
        { "server.1", "a:2888:3888|b:2888:3888", "multiple addresses separated by | are not supported" },
    };

    [Theory]
    [MemberData(nameof(Honoured), DisableDiscoveryEnumeration = true)]
    public void A_supported_zoo_cfg_key_takes_effect(string key, string value, Func<ServerOptions, object?> read, object? expected)
    {
        ArgumentNullException.ThrowIfNull(read);
        var options = Read(key, value);
        Assert.Equal(expected, read(options));
        Assert.DoesNotContain(options.Notes, note => note.Text.Contains("unknown", StringComparison.Ordinal));
    }

    [Fact]
    public void Every_supported_key_has_a_test_case()
    {
        string[] elsewhere = ["enforce.auth.enabled", "enforce.auth.schemes", "sessionRequireClientSASLAuth", "sasl.serverconfig",
            "kerberos.removeHostFromPrincipal", "kerberos.removeRealmFromPrincipal", "ssl.keyStore.passwordPath",
            "ssl.trustStore.passwordPath"];
        elsewhere = [.. elsewhere, "client.certReload", "sslQuorumReloadCertFiles", "quorate.httpHostNames"];
        elsewhere = [.. elsewhere, "ssl.ciphersuites", "ssl.quorum.ciphersuites"];
        elsewhere = [.. elsewhere, "ssl.hostnameVerification", "ssl.clientHostnameVerification"];
        elsewhere = [.. elsewhere, "portUnification", "client.portUnification", "security.auth_to_local", "datadir.autocreate"];
        elsewhere = [.. elsewhere, .. EnsembleConfigTests.Keys];
        var tested =
            Honoured.Select(row => row.Data.Item1.Replace("zookeeper.", "", StringComparison.Ordinal)).Concat(elsewhere).ToHashSet();
        Assert.Empty(ConfigKeys.Honoured.Select(key => key.Name).Except(tested));
    }

    /// <summary>
    /// The limits listed in <c>others</c> need no configuration key, because they apply to the log, the disk or other members, or only tune
    /// scheduling.
    /// </summary>
    [Fact]
    public void Every_limit_that_protects_a_server_from_its_clients_is_configurable()
    {
        string[] others =
        [
            nameof(Limits.UnflushedBytes), nameof(Limits.LogRingBytes), nameof(Limits.LogRingEntries), nameof(Limits.PeerFrameBytes),
            nameof(Limits.InflightFrames), nameof(Limits.InflightBytes), nameof(Limits.SnapshotBytesInFlight), nameof(Limits.ZxidCounter),
            nameof(Limits.CachedListBytes), nameof(Limits.PacedWatchers), nameof(Limits.PacedBytesPerSecond),
            nameof(Limits.FramesPerBatch), nameof(Limits.SnapshotOverflowBytes),
            nameof(Limits.FirstSequenceNumber), nameof(Limits.WriteWindowFloor), nameof(Limits.ConnectionBytes),
            nameof(Limits.QueuedRequestBytes), nameof(Limits.HoldsOneState), nameof(Limits.ReplicationWindowFloor),
            nameof(Limits.EntriesPerBatch), nameof(Limits.WorkPerBatch), nameof(Limits.AnswerBytesPerBatch), nameof(Limits.ReadWindowMax),
        ];
        var limits = typeof(Limits).GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Where(static limit => limit.SetMethod is not null).ToArray();
        var plain = Read(Least).Limits;
        var set = Honoured.Select(row => Read(row.Data.Item1, row.Data.Item2).Limits)
            .SelectMany(changed => limits.Where(limit => !Equals(limit.GetValue(plain), limit.GetValue(changed))))
            .Select(static limit => limit.Name);
        Assert.Empty(limits.Select(static limit => limit.Name).Except(set).Except(others));
    }

    [Fact]
    public void ToString_of_the_server_options_reveals_no_secrets()
    {
        var tls = new TlsOptions { KeyStore = "/keys", KeyStorePassword = "sesame", TrustStorePassword = "sesame" };
        var peers = new PeerOptions { Listen = new("::1", 2888, "server.1"), Secret = "sesame", Tls = tls };
        var options = new ServerOptions { Settings = new() { SuperDigest = "super:sesame" }, Tls = tls, Peers = peers };
        Assert.DoesNotContain("sesame", $"{options} {peers} {tls}", StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", $"{options.Settings with { SuperDigest = "super:sesame" }}", StringComparison.Ordinal);
    }

    [Fact]
    public void Default_memory_limits_scale_with_the_available_memory()
    {
        const long Memory = 256 << 20;
        var (limits, most) = (MemoryBudgets.Apply(new(), Memory), new Limits());
        Assert.InRange(limits.StateBytes + limits.ClientBytes + limits.UncommittedBytes, 1, Memory * 2 / 3);
        Assert.True(limits.Sessions < most.Sessions);
        Assert.Equal(new ServerOptions().Limits, Read(Least).Limits);
    }

    [Theory]
    [MemberData(nameof(Ignored))]
    public void An_ignored_key_is_logged_once_with_the_reason(string key, string value)
    {
        using var folder = new TempFolder();
        var path = folder.Write("zoo.cfg", Least + $"{key}={value}\n");
        var note =
            Assert.Single(new ZooConfig().AddFile(path).Build().Notes, note => note.Text.Contains("ignored", StringComparison.Ordinal));
        Assert.StartsWith(
            $"{path}:3: {key.Replace("zookeeper.", "", StringComparison.Ordinal)} is ignored: ", note.Text, StringComparison.Ordinal);
        Assert.Equal(LogLevel.Information, note.Level);
    }

    [Theory]
    [InlineData("ssl.quorum.client.keyStore.location"), InlineData("ssl.quorum.client.keyStore.password")]
    [InlineData("ssl.quorum.client.keyStore.type"), InlineData("ssl.quorum.server.trustStore.location")]
    public void Keys_for_separate_peer_client_and_server_stores_are_ignored_and_alternatives_are_logged(string key)
    {
        var note = Assert.Single(Read(key, "x").Notes, note => note.Text.Contains($"{key} is ignored", StringComparison.Ordinal));
        Assert.Contains("one certificate for both serverAuth and clientAuth, or a peer secret", note.Text, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Refused))]
    public void An_invalid_value_is_refused_with_file_line_key_value_and_what_is_allowed(string key, string value, string allowed)
    {
        ArgumentNullException.ThrowIfNull(key);
        using var folder = new TempFolder();
        var path = folder.Write("zoo.cfg", Least + $"{key}={value}\n");
        var refusal = Assert.Throws<StartRefusedException>(() => new ZooConfig().AddFile(path).Build());
        var shown = key.Contains("super", StringComparison.Ordinal) || key.Contains("password", StringComparison.Ordinal) ? "…" : value;
        Assert.StartsWith($"{path}:3: {key}={shown} is not allowed: ", refusal.Message, StringComparison.Ordinal);
        Assert.Contains(allowed, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refusal.Message);
    }

    [Fact]
    public void An_unknown_key_causes_a_warning_with_the_most_similar_key()
    {
        var notes = Read(Least + "clientport=5\nfoo.bar=7\n").Notes.Where(note => note.Level == LogLevel.Warning).ToArray();
        Assert.EndsWith(
            "zoo.cfg:3: unknown key clientport; it has no effect (did you mean clientPort?).", notes[0].Text, StringComparison.Ordinal);
        Assert.EndsWith("zoo.cfg:4: unknown key foo.bar; it has no effect.", notes[1].Text, StringComparison.Ordinal);
    }

    [Fact]
    public void An_excessively_nested_dataLogDir_path_is_rejected() =>
        Assert.Throws<StartRefusedException>(() => Read($"{Least}dataLogDir={string.Join('/', Enumerable.Repeat("a", 3000))}"));

    [Fact]
    public void A_key_that_is_set_again_with_a_different_value_causes_a_warning()
    {
        var notes = Read(Least + "audit.enable=true\naudit.enable=false\naudit.enable=false\n").Notes;
        Assert.Matches("zoo.cfg:3: audit.enable has no effect, because .*zoo.cfg:5 overrides it",
            Assert.Single(notes, static note => note.Level == LogLevel.Warning).Text);
    }

    [Fact]
    public void The_version_string_and_envi_output_follow_ZooKeepers_format()
    {
        var settings = Read(Least).Settings;
        Assert.Matches(@"^3\.9\.\d+-quorate, built on \d{4}-\d\d-\d\d \d\d:\d\d UTC$", settings.Version);
        string[] names =
        [
            "host.name", "java.version", "java.vendor", "java.home", "java.class.path", "java.library.path", "java.io.tmpdir",
            "java.compiler",
            "os.name", "os.arch", "os.version", "user.name", "user.home", "user.dir", "os.memory.free", "os.memory.max", "os.memory.total",
        ];
        Assert.Equal(names, settings.EnviLines.Select(line => line.Split('=')[0]).Take(names.Length));
    }

    [Fact]
    public void The_sample_configuration_of_ZooKeeper_runs_unchanged()
    {
        var options =
            Read(
                "# The number of milliseconds of each tick\ntickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=/tmp/zookeeper\n"
                + "clientPort=2181\n");
        Assert.Equal(TimeSpan.FromSeconds(4), options.Settings.MinSessionTimeout);
        Assert.Equal(TimeSpan.FromSeconds(40), options.Settings.MaxSessionTimeout);
        Assert.Null(options.Clients!.Host);
        Assert.Contains(options.Notes, note => note.Text.Contains("listening for clients on all addresses", StringComparison.Ordinal));
    }

    [Fact]
    public void The_admin_and_metrics_ports_listen_on_loopback_unless_an_address_is_configured()
    {
        var options =
            Read(Least + $"admin.enableServer=true\nadmin.commandURL=/c\nadmin.idleTimeout=500\nmetricsProvider.className={Prometheus}\n");
        Assert.Equal(("127.0.0.1:8080", "127.0.0.1:7000"), ($"{options.Http!.Admin}", $"{options.Http.Metrics}"));
        Assert.Equal(("/c", TimeSpan.FromMilliseconds(500)), (options.Http.CommandPath, options.Http.IdleTimeout));
        Assert.Contains(options.Notes, note => note.Text.Contains("admin.serverAddress=0.0.0.0", StringComparison.Ordinal));
        Assert.Contains(options.Notes, note => note.Text.Contains("metricsProvider.httpHost=0.0.0.0", StringComparison.Ordinal));

        options =
            Read(Least + $"metricsProvider.className={Prometheus}\nmetricsProvider.httpPort=7001\nmetricsProvider.httpHost=10.0.0.1\n");
        Assert.Equal("10.0.0.1:7001", $"{options.Http!.Metrics}");
        Assert.DoesNotContain(options.Notes, note => note.Text.Contains("metricsProvider", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("admin.enableServer=false\nadmin.serverPort=8080", null)]
    [InlineData("admin.enableServer=true\nadmin.forceHttps=true", "admin.serverPort stays closed, because it does not support TLS")]
    [InlineData("metricsProvider.className=com.example.Mine", "Java classes are not supported")]
    [InlineData("metricsProvider.httpPort=7000", "no effect without metricsProvider.className")]
    public void Disabled_unsupported_or_incomplete_HTTP_settings_open_no_HTTP_port(string text, string? why)
    {
        var options = Read(Least + text);
        Assert.Null(options.Http);
        if (why is not null)
            Assert.Contains(options.Notes, note => note.Text.Contains(why, StringComparison.Ordinal));
    }

    [Fact]
    public void OTEL_EXPORTER_OTLP_ENDPOINT_sets_the_collector_unless_quorate_otlpEndpoint_is_set()
    {
        var environment = new Hashtable { ["OTEL_EXPORTER_OTLP_ENDPOINT"] = "http://usual:4318" };
        Assert.Equal("usual", new ZooConfig().AddEnvironment(environment).Build().Http!.Otlp!.Host);
        environment["QUORATE_OTLP_ENDPOINT"] = "http://own:4318";
        Assert.Equal("own", new ZooConfig().AddEnvironment(environment).Build().Http!.Otlp!.Host);
    }

    [Fact]
    public void Without_any_configuration_only_this_machine_can_connect()
    {
        var options = new ZooConfig().Build();
        Assert.Equal(new ListenAddress("127.0.0.1", 2181, "clientPort") { HasBothLoopbacks = true }, options.Clients);
        Assert.Equal("data", options.DataDir);
        Assert.Null(options.SecureClients);
        Assert.Empty(options.Notes);
        Assert.Equal(TimeSpan.FromSeconds(4), options.Settings.MinSessionTimeout);
    }

    [Theory]
    [InlineData("dataDir=/d", "clientPort")]
    [InlineData("clientPort=2181", "dataDir is not set")]
    [InlineData(Least + "minSessionTimeout=9\nmaxSessionTimeout=8", "larger than")]
    [InlineData(Least + "secureClientPort=1", "ssl.keyStore.location")]
    [InlineData("dataDir=/d\nsecureClientPort=1\nssl.keyStore.location=/k\nclientPortAddress=::1",
        "clientPortAddress is set, but clientPort is not")]
    [InlineData(Least + "enforce.auth.enabled=true", "enforce.auth.schemes is empty")]
    [InlineData(Least + "quorate.maxClientBytes=2000000\njute.maxbuffer=3000000", "(2000000) is smaller than jute.maxbuffer (3000000)")]
    [InlineData(Least + "quorate.maxRequestBytesPerConnection=2000", "is smaller than jute.maxbuffer (1048575)")]
    public void Missing_and_contradicting_settings_are_refused(string text, string part) =>
        Assert.Contains(part, Assert.Throws<StartRefusedException>(() => Read(text)).Message, StringComparison.Ordinal);

    [Fact]
    public void The_enforce_auth_schemes_key_has_no_effect_without_enforce_auth_enabled()
    {
        var lax = Read(Least + "enforce.auth.schemes=digest");
        Assert.Empty(lax.Settings.RequiredSchemes);
        Assert.Contains(lax.Notes, static note => note.Text.EndsWith("Set enforce.auth.enabled=true.", StringComparison.Ordinal));
        Assert.Equal(
            ["digest", "x509"], Read(Least + "enforce.auth.enabled=true\nenforce.auth.schemes=digest,x509").Settings.RequiredSchemes);
    }

    [Fact]
    public void Key_store_and_trust_store_passwords_can_be_read_from_a_passwordPath_file()
    {
        using var folder = new TempFolder();
        var secret = folder.Write("secret", "p w\n");
        var options = Read(Least
            + "secureClientPort=1\nssl.keyStore.location=/k\nssl.trustStore.location=/t\n"
            + $"ssl.keyStore.passwordPath={PropertiesFile.Quote(secret)}\nssl.trustStore.passwordPath={PropertiesFile.Quote(secret)}\n");
        Assert.Equal(("p w", "p w"), (options.Tls!.KeyStorePassword, options.Tls.TrustStorePassword));
    }

    [Fact]
    public void Settings_precedence_is_command_line_then_environment_then_IConfiguration_then_zoo_cfg()
    {
        using var folder = new TempFolder();
        var file = folder.Write("zoo.cfg", Least + "tickTime=100\nmaxClientCnxns=1\nsnapCount=11\njute.maxbuffer=2000\n");
        var section = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Quorate:tickTime"] = "200",
            ["Quorate:MaxClientCnxns"] = "2",
            ["Quorate:snapCount"] = "12",
        }).Build().GetSection("Quorate");
        var environment = new Hashtable { ["QUORATE_tickTime"] = "300", ["QUORATE_MAX_CLIENT_CNXNS"] = "3", ["PATH"] = "/bin" };
        var options = new ZooConfig().AddFile(file).AddSection(section).AddEnvironment(environment).AddOption("tickTime", "400").Build();

        Assert.Equal(TimeSpan.FromMilliseconds(800), options.Settings.MinSessionTimeout);
        Assert.Equal(3, options.Limits.ConnectionsPerAddress);
        Assert.Equal(12, options.Settings.SnapshotEveryEntries);
        Assert.Equal(2000, options.Limits.FrameBytes);
    }

    [Fact]
    public void Nested_IConfiguration_sections_map_to_dotted_keys_and_the_config_key_loads_a_zoo_cfg()
    {
        using var folder = new TempFolder();
        var section = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Quorate:config"] = folder.Write("zoo.cfg", Least),
            ["Quorate:4lw:commands:whitelist"] = "stat",
            ["Quorate:znode.container.checkIntervalMs"] = "5",
        }).Build().GetSection("Quorate");
        var options = new ZooConfig().AddSection(section).Build();
        Assert.Equal("/d", options.DataDir);
        Assert.Equal(["stat", "srvr"], options.Settings.FourLetterWordsAllowed);
        Assert.Equal(TimeSpan.FromMilliseconds(5), options.Settings.ContainerCheckInterval);
    }

    [Theory]
    [InlineData("ssl.enabledProtocols"), InlineData("4lw:commands:whitelist"), InlineData("superUser", false)]
    [InlineData("server", false), InlineData("authProvider", false)]
    public void A_configuration_array_is_rejected_except_for_numbered_keys(string key, bool isRefused = true)
    {
        var section = new ConfigurationBuilder().AddInMemoryCollection([new($"Quorate:{key}:0", "a")]).Build().GetSection("Quorate");
        Assert.Equal(isRefused ? $"Quorate:{key} is an array. Use a single comma-separated string." : null,
            Record.Exception(() => new ZooConfig().AddSection(section))?.Message);
    }

    [Fact]
    public void An_overridden_value_is_not_validated()
    {
        using var folder = new TempFolder();
        var file = folder.Write("zoo.cfg", Least + "tickTime=nonsense\n");
        Assert.Equal(
            TimeSpan.FromSeconds(2), new ZooConfig().AddFile(file).AddOption("tickTime", "1000").Build().Settings.MinSessionTimeout);
    }

    /// <summary>QUORATE_SERVER tells client commands where to connect. A server must not reject it as a malformed server line.</summary>
    [Fact]
    public void CLI_environment_variables_are_not_read_as_server_settings()
    {
        var environment = new Hashtable
        {
            ["QUORATE_SERVER"] = "host:2181",
            ["QUORATE_AUTH"] = "digest:a:b",
            ["QUORATE_LOG_LEVEL"] = "debug",
        };
        Assert.Empty(new ZooConfig().AddEnvironment(environment).Build().Notes);
    }

    [Fact]
    public void The_error_for_an_invalid_environment_variable_names_the_variable()
    {
        var environment = new Hashtable { ["QUORATE_TICK_TIME"] = "abc" };
        var refusal = Assert.Throws<StartRefusedException>(() => new ZooConfig().AddEnvironment(environment).Build());
        Assert.StartsWith(
            "environment variable QUORATE_TICK_TIME: tickTime=abc is not allowed: ", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_large_jute_maxbuffer_also_raises_the_in_memory_log_and_per_connection_limits()
    {
        var limits = Read(Least + "jute.maxbuffer=50000000").Limits;
        Assert.Equal(200_000_000, limits.LogRingBytes);
        Assert.Equal(50_000_000, limits.RequestBytesPerConnection);
    }

    [Fact]
    public void A_heartbeat_interval_is_at_most_a_sixth_of_the_shortest_session_timeout() =>
        Assert.Equal(TimeSpan.FromMilliseconds(20), Read(Least + "minSessionTimeout=120").Settings.HeartbeatInterval);

    [Fact]
    public void A_heartbeat_interval_derived_from_minSessionTimeout_is_rounded_down() =>
        Assert.Equal(TimeSpan.FromTicks(666_666), Read(Least + "minSessionTimeout=400").Settings.HeartbeatInterval);

    [Fact]
    public void The_error_for_a_missing_zoo_cfg_includes_its_path() =>
        Assert.Contains("/no/such/zoo.cfg", Assert.Throws<StartRefusedException>(() => new ZooConfig().AddFile("/no/such/zoo.cfg")).Message,
            StringComparison.Ordinal);

    [Fact]
    public void The_conf_command_prints_the_same_fields_as_ZooKeeper()
    {
        var lines = Read(Least + "tickTime=500\nmaxClientCnxns=7").Settings.ConfLines;
        var data = Path.GetFullPath("/d");
        Assert.Equal(
            ["clientPort=2181", "secureClientPort=-1", $"dataDir={data}", "dataDirSize=0", $"dataLogDir={data}", "dataLogSize=0",
                "tickTime=500", "maxClientCnxns=7",
                "minSessionTimeout=1000", "maxSessionTimeout=10000", "clientPortListenBacklog=-1", "serverId=0"],
            lines);
    }

    [Theory]
    [InlineData("", 1020, 1020), InlineData("dataLogDir=/d/", 1020, 1020), InlineData("dataLogDir=/journal", 20, 1000)]
    public void Conf_shows_the_size_of_the_files_in_each_directory(string line, long dataBytes, long logBytes)
    {
        var lines = Read(Least + line).Settings.CurrentConfLines("standalone", (Snapshots: 20, Journal: 1000));
        Assert.Contains($"dataDirSize={dataBytes}", lines);
        Assert.Contains($"dataLogSize={logBytes}", lines);
    }

    /// <summary>Parses a zoo.cfg with the given key and any other keys that it requires.</summary>
    private static ServerOptions Read(string key, string value)
    {
        var needs = key.StartsWith("ssl.", StringComparison.Ordinal) || key.StartsWith("secure", StringComparison.Ordinal)
            ? "secureClientPort=2281\nssl.keyStore.location=/k\nssl.trustStore.location=/t\n" : "";
        return Read(Least + needs + $"{key}={value}\n");
    }

    private static ServerOptions Read(string text)
    {
        using var folder = new TempFolder();
        return new ZooConfig().AddFile(folder.Write("zoo.cfg", text)).Build();
    }
}
