namespace Quorate.Hosts.Embedded;

/// <summary>The configuration keys that Quorate supports, each with the function that parses and applies its value.</summary>
internal static class ConfigKeys
{
    private const int Day = 86_400_000;
    private const long BytesMax = 24L << 30;

    /// <summary>
    /// The Quorate-specific keys that set resource limits. <see cref="Limits"/> documents what happens when each limit is reached.
    /// </summary>
    private static readonly ConfigKey[] OwnLimits =
    [
        Limit("quorate.maxStateBytes",
            "maximum bytes of znodes, data and ACLs (5/12 of memory, at most 24 GiB); writes that would exceed it fail with QuotaExceeded",
            1L << 20, BytesMax, "bytes", static (l, n) => l with { StateBytes = n }),
        Limit("quorate.maxDataBytes",
            "maximum bytes of paths and data (24 GiB); writes that would exceed it fail with QuotaExceeded",
            1L << 20, BytesMax, "bytes", static (l, n) => l with { DataBytes = n }),
        Limit("quorate.maxZnodes",
            "maximum znode count (64000000); further creates fail with QuotaExceeded",
            16, 64_000_000, "znodes", static (l, n) => l with { Znodes = (int)n }),
        Limit("quorate.maxAclEntries", "maximum entries per ACL (1000); a longer ACL is rejected with InvalidACL",
            1, 100_000, "entries", static (l, n) => l with { AclEntries = (int)n }),
        Limit("quorate.maxBytesPerAcl",
            "maximum bytes per ACL after its auth entries are expanded (1048576); a larger ACL is rejected with InvalidACL",
            1024, 16 << 20, "bytes", static (l, n) => l with { BytesPerAcl = (int)n }),
        Limit("quorate.maxPathLevels", "maximum path depth (256); a deeper path is rejected with QuotaExceeded",
            8, 10_000, "levels", static (l, n) => l with { PathDepth = (int)n }),
        Limit("quorate.maxSessions", "maximum sessions (one per 10 kB of memory, at most 1000000); further sessions are rejected",
            1, 10_000_000, "sessions", static (l, n) => l with { Sessions = (int)n }),
        Limit("quorate.maxEphemeralsPerSession", "maximum ephemeral znodes per session (50000); further creates fail with QuotaExceeded",
            1, 1_000_000, "znodes", static (l, n) => l with { EphemeralsPerSession = (int)n }),
        Limit("quorate.maxMultiOperations", "maximum operations per multi (no limit); a longer multi fails with MarshallingError",
            1, int.MaxValue, "operations", static (l, n) => l with { MultiOperations = (int)n }),
        Limit("quorate.maxClientBytes",
            "memory for connections, watches, requests and replies (3/10 of memory, at most 16 GiB); near the limit, large reads wait, "
                + "and clients with many watches cannot add more",
            1 << 20, BytesMax, "bytes", static (l, n) => l with { ClientBytes = n }),
        Limit("quorate.maxWatchesPerConnection", "maximum watches per client (no limit); a client that exceeds it is disconnected",
            1, int.MaxValue, "watches", static (l, n) => l with { WatchesPerConnection = (int)n }),
        Limit("quorate.maxNotificationsPerTransaction",
            "maximum watch events per transaction (250000); the recipients of further events are disconnected",
            1, int.MaxValue, "events", static (l, n) => l with { NotificationsPerTransaction = (int)n }),
        Limit("quorate.maxAclEntriesPerTransaction",
            "maximum entries of long ACLs checked to notify a transaction's watchers (1000000); beyond it, clients are disconnected",
            1, int.MaxValue, "entries", static (l, n) => l with { AclEntriesPerTransaction = (int)n }),
        Limit("quorate.maxIdentityBytes", "maximum bytes of identities per client (16384); beyond it, authentication fails",
            256, 256 << 10, "bytes", static (l, n) => l with { IdentityBytes = (int)n }),
        Limit("quorate.maxRequestsPerConnection",
            "maximum outstanding requests per client (1000); at the limit, the server stops reading from that client",
            1, int.MaxValue, "requests", static (l, n) => l with { RequestsPerConnection = (int)n }),
        Limit("quorate.maxRequestBytesPerConnection",
            "maximum bytes of outstanding requests per client (1/128 of memory, at most 4194304); at the limit, the client is paused",
            1024, int.MaxValue, "bytes", static (l, n) => l with { RequestBytesPerConnection = (int)n }),
        Limit("quorate.maxUncommittedBytes",
            "maximum bytes of uncommitted writes (1/32 of memory, at most 64 MiB); beyond it, clients that write are paused",
            1024, BytesMax, "bytes", static (l, n) => l with { UncommittedBytes = n }),
        Limit("quorate.maxListBytes",
            "maximum bytes of names in a list of children or ephemerals (67108864); a larger list fails with SystemError",
            1024, 1 << 30, "bytes", static (l, n) => l with { ListBytes = (int)n }),
        Limit("quorate.maxNotificationBytesPerTransaction",
            "maximum bytes of watch events per transaction (1/64 of memory, at most 33554432); beyond it, clients are disconnected",
            1024, BytesMax, "bytes", static (l, n) => l with { NotificationBytesPerTransaction = n }),
        Limit("quorate.pacedListBytes", "child list size in bytes above which its events may be delayed by up to a second (4096)",
            1024, int.MaxValue, "bytes", static (l, n) => l with { PacedListBytes = (int)n }),
        Limit("quorate.maxMultiReadBytes",
            "maximum bytes per multiRead reply (1/64 of memory, at most 16777216); further reads fail with SystemError",
            1024, 1 << 30, "bytes", static (l, n) => l with { MultiReadBytes = (int)n }),
        Limit("quorate.maxListingLines", "maximum lines in a four-letter-word listing (50000); further lines are omitted",
            1, 1_000_000, "lines", static (l, n) => l with { ListingLines = (int)n }),
        Limit("quorate.maxListingBytes", "maximum bytes in a four-letter-word listing (4194304); further lines are omitted",
            1024, 256 << 20, "bytes", static (l, n) => l with { ListingBytes = (int)n }),
        Limit("quorate.maxTlsHandshakes",
            "maximum concurrent client TLS handshakes (512); beyond it, the oldest is aborted if it is slow, otherwise the new one",
            1, 1_000_000, "handshakes", static (l, n) => l with { TlsHandshakes = (int)n }),
        Limit("quorate.maxPeerHandshakes",
            "maximum concurrent handshakes on the peer port (256); beyond it, the oldest is aborted if it is slow, otherwise the new one",
            1, 1_000_000, "handshakes", static (l, n) => l with { PeerHandshakes = (int)n }),
        Limit("quorate.maxSaslExchanges", "maximum SASL packets processed concurrently (16); further packets wait",
            1, 10_000, "packets", static (l, n) => l with { SaslExchanges = (int)n }),
        Limit("quorate.maxHttpConnections", "maximum connections per HTTP port (128); beyond it, an old connection is closed",
            1, 100_000, "connections", static (l, n) => l with { HttpConnections = (int)n }),
        Limit("quorate.reservedDescriptors",
            "file descriptors that clients cannot use (1/8 of ulimit -n, 64 to 1024); new connections that would need them are closed",
            16, 1_000_000, "descriptors", static (l, n) => l with { ReservedDescriptors = (int)n }),
    ];

    /// <summary>All supported keys, in the order of the help text.</summary>
    public static readonly ConfigKey[] Honoured =
    [
        new("dataDir", "data directory", static (d, v) => d.DataDir = v.Folder()),
        new("dataLogDir", "journal directory (dataDir)", static (d, v) => d.DataLogDir = v.Folder()),
        new("datadir.autocreate", "false: the server does not start if dataDir or dataLogDir is missing (true)",
            static (d, v) => d.CreatesFolders = v.Boolean()),
        new("clientPort", "client port; 0 for none", static (d, v) => d.ClientPort = Port(v)),
        new("clientPortAddress", "local address or hostname to listen on; default with a zoo.cfg: all addresses",
            static (d, v) => d.ClientPortAddress = v.Text("a local address or hostname")),
        new("secureClientPort", "TLS client port; 0 for none", static (d, v) => d.SecureClientPort = Port(v)),
        new("secureClientPortAddress", "local address or hostname to listen on with TLS",
            static (d, v) => d.SecureClientPortAddress = v.Text("a local address or hostname")),
        new("clientPortListenBacklog", "maximum connections waiting to be accepted; -1 for the system default",
            static (d, v) => d.Backlog = d.Nearest(v, -1, int.MaxValue, "connections")),
        Limit("maxClientCnxns", "maximum connections per client address (60); 0 for no limit",
            int.MinValue, int.MaxValue, "0 for no limit", static (l, n) => l with { ConnectionsPerAddress = (int)Math.Max(0, n) }),
        Limit("maxCnxns", "maximum total connections; 0 for a memory-based limit",
            int.MinValue, int.MaxValue, "0 for a memory-based limit",
            static (l, n) => l with { Connections = n > 0 ? (int)Math.Min(n, 1_000_000) : l.Connections }),
        new("tickTime", "base unit for session timeouts, in milliseconds (3000 with a zoo.cfg, otherwise 2000)",
            static (d, v) => d.TickTime = v.Number(1, Day, "milliseconds")),
        new("minSessionTimeout", "milliseconds (2 ticks); -1 for the default", static (d, v) => d.MinSessionTimeout = Timeout(v)),
        new("maxSessionTimeout", "milliseconds (20 ticks); -1 for the default", static (d, v) => d.MaxSessionTimeout = Timeout(v)),
        new("jute.maxbuffer", "maximum request size in bytes (1048575)",
            static (d, v) => d.FrameBytes = v.Bytes(1024, Limits.FrameBytesMax)),
        Limit("globalOutstandingLimit", "maximum outstanding requests in total; at the limit, the server stops reading from clients",
            1, int.MaxValue, "requests", static (l, n) => l with { RequestsOutstanding = (int)n }),
        .. OwnLimits,
        new("snapCount", "writes between snapshots (100000)",
            static (d, v) => d.Settings = d.Settings with { SnapshotEveryEntries = d.Nearest(v, 2, int.MaxValue, "writes") }),
        Setting("snapSizeLimitInKb", "kilobytes of journal between snapshots; 0 or less for no limit",
            static (s, v) => s with { SnapshotEveryBytes = BytesOrNoLimit(v) }),
        new("preAllocSize", "kilobytes reserved for each journal segment (65536)",
            static (d, v) => d.Settings = d.Settings with { SegmentBytes = SegmentKilobytes(d, v) * 1024L }),
        new("autopurge.snapRetainCount", "snapshots to keep (3, the minimum)",
            static (d, v) => d.Settings = d.Settings with { SnapshotsKept = d.Nearest(v, 3, 1000, "snapshots") }),
        Setting("forceSync", "yes: writes are on disk before they are acknowledged; no: a crash may lose the latest writes",
            static (s, v) => s with { FlushBeforeReply = v.Value is "true" or "" || v.YesOrNo() }),
        new("fsync.warningthresholdms", "threshold in milliseconds for logging a flush as slow (1000)",
            static (d, v) => d.SlowFlush = d.Nearest(v, 0, int.MaxValue, "milliseconds")),
        Setting("4lw.commands.whitelist", "comma-separated four-letter words to enable; * for all (srvr)",
            // Always add srvr to a non-empty list, as ZooKeeper does because zkServer.sh depends on it.
            static (s, v) => s with { FourLetterWordsAllowed = v.List() is [_, ..] words ? [.. words.Union(["srvr"])] : [] }),
        new("admin.enableServer", "true: opens the admin HTTP port, admin.serverPort (false, or true if that port is set)",
            static (d, v) => d.Http.EnableServer = v.Boolean()),
        new("admin.serverPort", "HTTP port for commands, metrics and health (8080 if enabled); 0 for none",
            static (d, v) => d.Http.ServerPort = Port(v)),
        new("admin.serverAddress", "local address or hostname for that port (127.0.0.1); 0.0.0.0 for all addresses",
            static (d, v) => d.Http.ServerAddress = v.Text("a local address or hostname")),
        Http("quorate.httpHostNames", "additional comma-separated DNS names under which that port serves the console and commands",
            static (o, v) => o with { HostNames = v.Value.Length > 0 ? v.List() : throw v.Refused("expected DNS names") }),
        Http("admin.commandURL", "URL path for commands on that port (/commands)", static (o, v) => o with { CommandPath = CommandUrl(v) }),
        Http("admin.idleTimeout", "milliseconds after which an idle HTTP connection is closed (30000)",
            static (o, v) => o with { IdleTimeout = TimeSpan.FromMilliseconds(v.Number(1, Day, "milliseconds")) }),
        new("admin.forceHttps", "true: keeps that port closed, because it does not support TLS (false)",
            static (d, v) => d.Http.ForceHttps = v.Boolean() ? v : null),
        new("metricsProvider.className", "PrometheusMetricsProvider opens the HTTP port metricsProvider.httpPort",
            static (d, v) => d.Http.Provider = v),
        new("metricsProvider.httpPort", "HTTP port for metrics and health only (7000); 0 for none",
            static (d, v) => d.Http.MetricsPort = Port(v)),
        new("metricsProvider.httpHost", "local address or hostname for that port (127.0.0.1); 0.0.0.0 for all addresses",
            static (d, v) => d.Http.MetricsHost = v.Text("a local address or hostname")),
        Http(OtelVariables.Key, "OTLP endpoint to send metrics to, such as http://collector:4318",
            static (o, v) => o with { Otlp = Url(v), IsOtlpMetricsUrl = false }),
        Setting("extendedTypesEnabled", "true: TTL znodes may be created (true)", static (s, v) => s with { ExtendedTypes = v.Boolean() }),
        Setting("enforceQuota", "true: hard quotas are enforced (false)", static (s, v) => s with { EnforceQuota = v.Boolean() }),
        Setting("skipACL", "yes: access control lists are ignored (no)",
            static (s, v) => s with { SkipAcl = v.Value is not ("false" or "") && v.YesOrNo() }),
        Setting("readonlymode.enabled", "true: a member without a leader serves reads to clients that accept a read-only server (false)",
            static (s, v) => s with { ReadOnlyMode = v.Boolean() }),
        Setting("quorate.rollbackWindowEnd", "until then, new sessions use ZooKeeper's guessable passwords, to survive an export (none)",
            static (s, v) => s with { RollbackWindowEnd = v.Time() }),
        new("audit.enable", "true: logs each change or attempted change, and the client that made it (false)",
            static (d, v) => d.Audit = v.Boolean()),
        Setting("reconfigEnabled", "true: clients may change the membership with reconfig (false)",
            static (s, v) => s with { ReconfigEnabled = v.Boolean() }),
        Setting("znode.container.checkIntervalMs", "milliseconds between deletions of empty containers and expired TTL znodes (60000)",
            static (s, v) => s with { ContainerCheckInterval = TimeSpan.FromMilliseconds(v.Number(1, int.MaxValue, "milliseconds")) }),
        Setting("znode.container.maxPerMinute", "maximum number of containers and TTL znodes deleted per minute (no limit)",
            static (s, v) => s with { ContainerDeletesPerMinute = v.Number(1, int.MaxValue, "znodes") }),
        Setting("znode.container.maxNeverUsedIntervalMs", "milliseconds after which an unused container is deleted; 0 for never (0)",
            static (s, v) =>
                s with { ContainerNeverUsed = TimeSpan.FromMilliseconds(v.Number(0, int.MaxValue, "milliseconds, 0 for never")) }),
        Setting("DigestAuthenticationProvider.superDigest", "digest identity (user:base64) of the superuser",
            static (s, v) => s with { SuperDigest = SuperDigest(v) }),
        Setting("DigestAuthenticationProvider.digestAlg", "hash algorithm for the digest scheme: SHA1, SHA256 or SHA512 (SHA1)",
            static (s, v) => s with { DigestAlgorithm = DigestAlgorithm(v) }),
        Setting("DigestAuthenticationProvider.enabled", "false: all digest credentials are rejected (true)",
            static (s, v) => s with { DigestEnabled = v.Boolean() }),
        Setting("X509AuthenticationProvider.superUser", "distinguished name in the superuser's client certificate",
            static (s, v) => s with { SuperX509 = v.Text("a distinguished name") }),
        new("enforce.auth.enabled", "true: clients must authenticate with one of enforce.auth.schemes (false)",
            static (d, v) => d.EnforceAuth = v.Boolean()),
        new("quorate.closed", "true: clients need a verified identity, and only the superuser may change the root and /zookeeper (false)",
            static (d, v) => d.Closed = v.Boolean()),
        new("quorate.digestFile", "file listing the digest identities that count as verified, one USER:HASH per line",
            static (d, v) => d.DigestFile = v.Text("a file")),
        new("enforce.auth.schemes", "comma-separated schemes for enforce.auth.enabled", Schemes),
        Setting("ensembleAuthName", "comma-separated names for this cluster; clients that ask for a different name are rejected",
            static (s, v) => s with { EnsembleNames = v.List() is [_, ..] names ? names : throw v.Refused("expected at least one name") }),
        new("java.security.auth.login.config", "JAAS file whose Server section defines the SASL users and the Kerberos keytab",
            static (d, v) => d.JaasFile = v.FilePath is "" ? throw v.Refused("expected a file") : v.FilePath),
        new("sasl.serverconfig", "name of that section (Server)",
            static (d, v) => d.Sasl = d.Sasl with { Section = v.Text("a section name") }),
        new("sessionRequireClientSASLAuth", "true: clients must authenticate with SASL (false)",
            static (d, v) => d.RequireSasl = v.Boolean()),
        Setting("allowSaslFailedClients", "true: clients whose SASL exchange fails are served without a sasl identity (false)",
            static (s, v) => s with { ServesAfterFailedSasl = v.Boolean() }),
        new("superUser", "sasl identity of the superuser; superUser.N for additional superusers",
            static (d, v) => d.SuperSasl.Add(v.Text("a user or a Kerberos principal"))),
        new("kerberos.removeHostFromPrincipal", "true: strips the host from the sasl identities of Kerberos clients (false)",
            static (d, v) => d.Sasl = d.Sasl with { RemovesHost = v.Boolean() }),
        new("kerberos.removeRealmFromPrincipal", "true: strips the default realm from sasl identities (false)",
            static (d, v) => d.Sasl = d.Sasl with { RemovesRealm = v.Boolean() }),
        new("security.auth_to_local", "rules that map Kerberos principals to short names (DEFAULT)",
            static (d, v) => d.Sasl = d.Sasl with { Rules = PrincipalRules.Parse(v.Value) ?? throw v.Refused(PrincipalRules.Expected) }),
        .. TlsKeys("ssl.", "clients", static d => d.Tls),
        new("client.certReload", "false: certificates for client connections are reloaded only on SIGHUP (true)",
            static (d, v) => d.Tls.Options = d.Tls.Options with { WatchesFiles = v.Boolean() }),
        new("ssl.clientAuth", "whether clients must present a certificate: none, want or need (need)",
            static (d, v) => d.Tls.ClientCertificates =
                v.Value is "" ? ClientCertificates.Need : (ClientCertificates)v.OneOf("none", "want", "need")),
        new("ssl.clientHostnameVerification", "true: a client's certificate must match its address or reverse DNS name (false)",
            static (d, v) => d.Tls.VerifiesClientHosts = v.Boolean()),
        new("ssl.hostnameVerification", "false: turns ssl.clientHostnameVerification off (true)",
            static (d, v) => d.Tls.VerifiesHosts = v.Boolean()),
        new("client.portUnification", "true: clientPort also accepts TLS clients (false)",
            static (d, v) => d.Tls.UnifiesPort = v.Boolean()),
        new("dynamicConfigFile", "file with the server.N lines, if they are not in the zoo.cfg", static (d, v) => d.Ensemble.LinesFile = v),
        new("quorate.autopilot", "true: the leader takes the membership from dynamicConfigFile; false: it does not even accept new disks",
            static (d, v) => d.Ensemble.SetAutopilot(v)),
        new("quorate.founders", "ids of the servers that may bootstrap a new cluster, if they match the server lines",
            static (d, v) => d.Ensemble.Founders = v),
        new("quorate.myId", "id of this server, as an alternative to the myid file", static (d, v) => d.Ensemble.OwnId = v),
        new("peerType", "participant or observer; the role in the server.N line takes precedence",
            static (d, v) => d.Ensemble.IsObserver = v.OneOf("participant", "observer") == 1),
        new("standaloneEnabled", "false: a single server.N line defines a cluster that others can join (true)",
            static (d, v) => d.Ensemble.StandaloneEnabled = v.Boolean()),
        new("quorumListenOnAllIPs", "true: listens for other members on all local addresses (false)",
            static (d, v) => d.Ensemble.ListenOnAll = v.Boolean()),
        Setting("quorate.electionTimeout", "milliseconds without a leader before an election (500); up to 8 times that on slow machines",
            static (s, v) => s with { ElectionTimeout = TimeSpan.FromMilliseconds(v.Number(20, Day, "milliseconds")) }),
        Setting("quorate.priority", "0 to 7: the leader transfers leadership to a healthy voter with a higher priority (0)",
            static (s, v) => s with { Priority = v.Number(0, 7, "higher values are preferred as leader") }),
        new("quorate.heartbeat", "milliseconds between leader heartbeats (100, or 1/6 of minSessionTimeout)",
            static (d, v) => d.Heartbeat = v.Number(1, Day, "milliseconds")),
        new("quorate.leaderlessTimeout",
            "milliseconds without a leader before client connections are closed (3000, or six election timeouts if that is longer)",
            static (d, v) => d.LeaderlessTimeout = v.Number(20, Day, "milliseconds")),
        Setting("quorate.linearizableReads", "true: every read sees all writes that were acknowledged before it (false)",
            static (s, v) => s with { LinearizableReads = v.Boolean() }),
        new("quorate.peerSecret", "secret shared by all members, at least 16 characters", static (d, v) => d.Ensemble.Secret = v),
        new("quorate.peerSecretFile", "file containing that secret; during rotation, put the new secret on a second line",
            static (d, v) => d.Ensemble.SecretFile = v),
        new("quorate.peerInsecure", "true: members on other machines need no authentication (false)",
            static (d, v) => d.Ensemble.Insecure = v.Boolean()),
        new("sslQuorum", "true: members use mutual TLS with each other (false)",
            static (d, v) => d.Ensemble.IsEncrypted = v.Boolean()),
        new("sslQuorumReloadCertFiles", "false: member certificates are reloaded only on SIGHUP (true)",
            static (d, v) => d.Ensemble.Tls.Options = d.Ensemble.Tls.Options with { WatchesFiles = v.Boolean() }),
        .. TlsKeys("ssl.quorum.", "members", static d => d.Ensemble.Tls),
        new("ssl.quorum.hostnameVerification", "true: a member's certificate must match the host in its server line (true)",
            static (d, v) => d.Ensemble.VerifyHostNames = v.Boolean()),
        new("portUnification", "true: the peer port accepts members with and without sslQuorum, while you change that key (false)",
            static (d, v) => d.Ensemble.Tls.UnifiesPort = v.Boolean()),
    ];

    private static readonly Dictionary<string, ConfigKey> ByName = Honoured.ToDictionary(static key => key.Name, StringComparer.Ordinal);

    /// <summary>Returns the supported key with the given name; null if there is none.</summary>
    public static ConfigKey? Find(string name) => ByName.GetValueOrDefault(name);

    private static ConfigKey Limit(
        string name, string description, long min, long max, string unit, Func<Limits, long, Limits> set) =>
        new(name, description, (d, v) =>
        {
            var number = v.Number(min, max, unit);
            d.LimitChanges.Add(limits => set(limits, number));
        });

    private static ConfigKey Setting(string name, string description, Func<Settings, ConfigValue, Settings> set) =>
        new(name, description, (d, v) => d.Settings = set(d.Settings, v));

    private static ConfigKey Http(string name, string description, Func<HttpOptions, ConfigValue, HttpOptions> set) =>
        new(name, description, (d, v) => d.Http.Options = set(d.Http.Options, v));

    /// <summary>Returns the TLS keys that exist for both client and peer connections.</summary>
    private static ConfigKey[] TlsKeys(string prefix, string peers, Func<ServerOptionsBuilder, TlsOptionsBuilder> of)
    {
        return
        [
            Key("keyStore.location", $"PEM, PKCS#12 or JKS file with the certificate that the server presents to {peers}, and its key",
                static (o, v) => o with { KeyStore = v.Text("a file") }),
            Key("keyStore.password", "password for that file", static (o, v) => o with { KeyStorePassword = v.Value }),
            Key("keyStore.passwordPath", "file containing that password",
                static (o, v) => o with { KeyStorePassword = v.FileText(), KeyStorePasswordFile = v.Value }),
            Key("trustStore.location", $"PEM, PKCS#12 or JKS file with the CAs that issue certificates to {peers}",
                static (o, v) => o with { TrustStore = v.Text("a file") }),
            Key("trustStore.password", "password for that file", static (o, v) => o with { TrustStorePassword = v.Value }),
            Key("trustStore.passwordPath", "file containing that password",
                static (o, v) => o with { TrustStorePassword = v.FileText(), TrustStorePasswordFile = v.Value }),
            Key("crl", $"true: rejects {peers} with revoked certificates (false)", Revocation),
            Key("ocsp", $"true: rejects {peers} with revoked certificates (false)", Revocation),
            Key("protocol", "TLS version: TLSv1.2, TLSv1.3, or TLS for both (both)", static (o, v) => o with { Protocols = Protocols(v) }),
            new(prefix + "enabledProtocols", "comma-separated TLS versions", (d, v) => of(d).EnabledProtocols = Protocols(v)),
            new(prefix + "ciphersuites", "comma-separated cipher suites to allow (system default)", (d, v) => of(d).CipherSuites = v),
        ];

        ConfigKey Key(string name, string description, Func<TlsOptions, ConfigValue, TlsOptions> set) =>
            new(prefix + name, description, (d, v) => of(d).Options = set(of(d).Options, v));

        static TlsOptions Revocation(TlsOptions o, ConfigValue v) => o with { CheckRevocation = o.CheckRevocation | v.Boolean() };
    }

    private static long BytesOrNoLimit(ConfigValue value) =>
        value.Number("kilobytes, 0 or less for no limit") is > 0 and <= int.MaxValue and var size ? size * 1024L : long.MaxValue;

    /// <summary>
    /// Reads preAllocSize. ZooKeeper's manual gives its default as 64M, and its files are sparse, so a size in bytes goes unnoticed there.
    /// Here it would fill the disk.
    /// </summary>
    private static int SegmentKilobytes(ServerOptionsBuilder draft, ConfigValue value)
    {
        const int Least = 4096, Most = 1 << 20;
        if (Regex.Match(value.Value, "(?i)^([0-9]{1,6}) ?M(i?B)?$") is { Success: true } megabytes)
            return draft.Nearest(InKilobytes(int.Parse(megabytes.Groups[1].Value, CultureInfo.InvariantCulture) << 10), Least, Most, "KiB");
        if (value.Number("kilobytes") is not (> Most and var bytes))
            return draft.Nearest(value, Least, Most, "KiB");
        draft.AddNote(LogLevel.Information, $"{value.Origin}: {value.Key}={value.Value} is read as bytes, because KiB would exceed 1 GiB.");
        return draft.Nearest(InKilobytes(bytes >> 10), Least, Most, "KiB");

        ConfigValue InKilobytes(long number) => value with { Value = number.ToString(CultureInfo.InvariantCulture) };
    }

    private static int Port(ConfigValue value) => value.Number(0, 65_535, "0 for none");

    private static string CommandUrl(ConfigValue value) =>
        value.Value is ['/', not '/', ..] && !value.Value.EndsWith('/') ? value.Value : throw value.Refused(
            "expected a path such as /commands");

    private static Uri Url(ConfigValue value) => OtelVariables.ParseUrl(value.Value) ?? throw value.Refused(OtelVariables.ExpectedUrl);

    private static int? Timeout(ConfigValue value)
    {
        var milliseconds = value.Number(-1, int.MaxValue, "milliseconds, or -1 for the default");
        return milliseconds < 0 ? null : Math.Max(1, milliseconds);
    }

    private static string SuperDigest(ConfigValue value) =>
        value.Value.Contains(':', StringComparison.Ordinal) ? value.Value : throw value.Refused(
            "expected user:base64, with the digest in base64");

    private static string DigestAlgorithm(ConfigValue value) =>
        value.OneOf("SHA1", "SHA-1", "SHA256", "SHA-256", "SHA512", "SHA-512") switch
        {
            0 or 1 => "SHA1",
            2 or 3 => "SHA256",
            _ => "SHA512",
        };

    private static void Schemes(ServerOptionsBuilder draft, ConfigValue value) =>
        draft.Schemes = value.List().All(static scheme => scheme is "digest" or "x509" or "ip" or "sasl")
            ? value.List() : throw value.Refused("expected a list of digest, x509, ip, sasl");

    private static SslProtocols Protocols(ConfigValue value) => value.List()
        .Except(["SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1"]).DefaultIfEmpty().Aggregate(SslProtocols.None, (all, it) => all | it switch
        {
            "TLSv1.2" => SslProtocols.Tls12,
            "TLSv1.3" => SslProtocols.Tls13,
            "TLS" => SslProtocols.Tls12 | SslProtocols.Tls13,
            _ => throw value.Refused("expected TLSv1.2, TLSv1.3 or TLS"),
        });
}
