namespace Quorate.Hosts.Embedded;

/// <summary>The configuration keys that Quorate supports, with their readers.</summary>
internal static class ConfigKeys
{
    private const int Day = 86_400_000;
    private const long BytesMax = 24L << 30;

    /// <summary>Quorate's own keys for limits. <see cref="Limits"/> says what happens at each of them.</summary>
    private static readonly ConfigKey[] OwnLimits =
    [
        Limit("quorate.maxStateBytes",
            "bytes of znodes, data and ACLs (5/12 of the memory, at most 24 GiB); above, writes that add any are refused as QuotaExceeded",
            1L << 20, BytesMax, "bytes", static (l, n) => l with { StateBytes = n }),
        Limit("quorate.maxDataBytes",
            "bytes of paths and data (24 GiB); above, writes that add data are refused as QuotaExceeded",
            1L << 20, BytesMax, "bytes", static (l, n) => l with { DataBytes = n }),
        Limit("quorate.maxZnodes",
            "znodes (64000000); above, creates are refused as QuotaExceeded",
            16, 64_000_000, "znodes", static (l, n) => l with { Znodes = (int)n }),
        Limit("quorate.maxAclEntries", "entries of one ACL (1000); a longer one is refused as InvalidACL",
            1, 100_000, "entries", static (l, n) => l with { AclEntries = (int)n }),
        Limit("quorate.maxBytesPerAcl",
            "bytes of one ACL with the identities that its auth entries stand for (1048576); a larger one is refused as InvalidACL",
            1024, 16 << 20, "bytes", static (l, n) => l with { BytesPerAcl = (int)n }),
        Limit("quorate.maxPathLevels", "levels of a path (256); a deeper one is refused as QuotaExceeded",
            8, 10_000, "levels", static (l, n) => l with { PathDepth = (int)n }),
        Limit("quorate.maxSessions", "sessions (one for each 10 kB of memory, at most 1000000); above, new ones are refused",
            1, 10_000_000, "sessions", static (l, n) => l with { Sessions = (int)n }),
        Limit("quorate.maxEphemeralsPerSession", "ephemeral znodes of one session (50000); above, creates are refused as QuotaExceeded",
            1, 1_000_000, "znodes", static (l, n) => l with { EphemeralsPerSession = (int)n }),
        Limit("quorate.maxMultiOperations", "operations of one multi (no limit); a longer one is refused as MarshallingError",
            1, int.MaxValue, "operations", static (l, n) => l with { MultiOperations = (int)n }),
        Limit("quorate.maxClientBytes",
            "memory for connections, watches, requests and replies (three tenths of the memory, at most 16 GiB); near it, large reads "
                + "wait, and clients with many watches get no further ones",
            1 << 20, BytesMax, "bytes", static (l, n) => l with { ClientBytes = n }),
        Limit("quorate.maxWatchesPerConnection", "watches of one client (no limit); above, it is disconnected",
            1, int.MaxValue, "watches", static (l, n) => l with { WatchesPerConnection = (int)n }),
        Limit("quorate.maxNotificationsPerTransaction",
            "watch events of one transaction (250000); above, the clients that they are for are disconnected",
            1, int.MaxValue, "events", static (l, n) => l with { NotificationsPerTransaction = (int)n }),
        Limit("quorate.maxAclEntriesPerTransaction",
            "entries of long ACLs that are compared to notify the watchers of one transaction (1000000); above, clients are disconnected",
            1, int.MaxValue, "entries", static (l, n) => l with { AclEntriesPerTransaction = (int)n }),
        Limit("quorate.maxIdentityBytes", "bytes of the identities of one client (16384); above, its authentication fails",
            256, 256 << 10, "bytes", static (l, n) => l with { IdentityBytes = (int)n }),
        Limit("quorate.maxRequestsPerConnection",
            "unanswered requests of one client (1000); at the limit, the server stops reading from it",
            1, int.MaxValue, "requests", static (l, n) => l with { RequestsPerConnection = (int)n }),
        Limit("quorate.maxRequestBytesPerConnection",
            "bytes of the unanswered requests of one client (a 128th of the memory, at most 4194304); at the limit, it is paused",
            1024, int.MaxValue, "bytes", static (l, n) => l with { RequestBytesPerConnection = (int)n }),
        Limit("quorate.maxUncommittedBytes",
            "bytes of uncommitted writes (a 32nd of the memory, at most 64 MiB); above, clients that write are paused",
            1024, BytesMax, "bytes", static (l, n) => l with { UncommittedBytes = n }),
        Limit("quorate.maxListBytes",
            "bytes of the names in one list of children or ephemerals (67108864); above, it fails as SystemError",
            1024, 1 << 30, "bytes", static (l, n) => l with { ListBytes = (int)n }),
        Limit("quorate.maxNotificationBytesPerTransaction",
            "bytes of the watch events of one transaction (a 64th of the memory, at most 33554432); above, clients are disconnected",
            1024, BytesMax, "bytes", static (l, n) => l with { NotificationBytesPerTransaction = n }),
        Limit("quorate.pacedListBytes", "bytes of a list of children (4096); above, its events may be delayed for up to a second",
            1024, int.MaxValue, "bytes", static (l, n) => l with { PacedListBytes = (int)n }),
        Limit("quorate.maxMultiReadBytes",
            "bytes of the reply to a multiRead (a 64th of the memory, at most 16777216); above, each further read fails as SystemError",
            1024, 1 << 30, "bytes", static (l, n) => l with { MultiReadBytes = (int)n }),
        Limit("quorate.maxListingLines", "lines of the answer to a four-letter word that lists things (50000); further ones are left out",
            1, 1_000_000, "lines", static (l, n) => l with { ListingLines = (int)n }),
        Limit("quorate.maxListingBytes", "bytes of these lines (4194304); further lines are left out",
            1024, 256 << 20, "bytes", static (l, n) => l with { ListingBytes = (int)n }),
        Limit("quorate.maxTlsHandshakes",
            "TLS handshakes of clients at a time (512); above, the oldest is ended if it is slow, else the new one",
            1, 1_000_000, "handshakes", static (l, n) => l with { TlsHandshakes = (int)n }),
        Limit("quorate.maxPeerHandshakes",
            "handshakes on the port for members at a time (256); above, the oldest is ended if it is slow, else the new one",
            1, 1_000_000, "handshakes", static (l, n) => l with { PeerHandshakes = (int)n }),
        Limit("quorate.maxSaslExchanges", "sasl packets that are evaluated at a time (16); further ones wait",
            1, 10_000, "packets", static (l, n) => l with { SaslExchanges = (int)n }),
        Limit("quorate.maxHttpConnections", "connections of each HTTP port (128); above, an old one is closed",
            1, 100_000, "connections", static (l, n) => l with { HttpConnections = (int)n }),
        Limit("quorate.reservedDescriptors",
            "file descriptors that clients cannot take (an eighth of ulimit -n, 64 to 1024); above, new connections are closed",
            16, 1_000_000, "descriptors", static (l, n) => l with { ReservedDescriptors = (int)n }),
    ];

    /// <summary>All supported keys, in the order of the help text.</summary>
    public static readonly ConfigKey[] Honoured =
    [
        new("dataDir", "folder of the data", static (d, v) => d.DataDir = v.Folder()),
        new("dataLogDir", "folder of the journal (dataDir)", static (d, v) => d.DataLogDir = v.Folder()),
        new("datadir.autocreate", "false: the server does not start if dataDir or dataLogDir is missing (true)",
            static (d, v) => d.CreatesFolders = v.Boolean()),
        new("clientPort", "port for clients; 0 for none", static (d, v) => d.ClientPort = Port(v)),
        new("clientPortAddress", "address or name of this machine to listen on; default in a zoo.cfg: every address",
            static (d, v) => d.ClientPortAddress = v.Text("an address or a name of this machine")),
        new("secureClientPort", "port for clients with TLS; 0 for none", static (d, v) => d.SecureClientPort = Port(v)),
        new("secureClientPortAddress", "address or name of this machine to listen on with TLS",
            static (d, v) => d.SecureClientPortAddress = v.Text("an address or a name of this machine")),
        new("clientPortListenBacklog", "connections that may wait to be accepted; -1 for the system's default",
            static (d, v) => d.Backlog = v.Number(-1, int.MaxValue, "or -1 for the system's default")),
        Limit("maxClientCnxns", "connections from the same address (60); 0 for no limit",
            -1, int.MaxValue, "0 for no limit", static (l, n) => l with { ConnectionsPerAddress = (int)Math.Max(0, n) }),
        Limit("maxCnxns", "connections in total; 0 for a limit by the memory",
            0, 1_000_000, "0 for a limit by the memory", static (l, n) => l with { Connections = n > 0 ? (int)n : l.Connections }),
        new("tickTime", "milliseconds (3000 in a zoo.cfg, else 2000); the unit of the session timeouts",
            static (d, v) => d.TickTime = v.Number(1, Day, "milliseconds")),
        new("minSessionTimeout", "milliseconds (2 ticks); -1 for the default", static (d, v) => d.MinSessionTimeout = Timeout(v)),
        new("maxSessionTimeout", "milliseconds (20 ticks); -1 for the default", static (d, v) => d.MaxSessionTimeout = Timeout(v)),
        new("jute.maxbuffer", "bytes of the largest request (1048575)",
            static (d, v) => d.FrameBytes = v.Bytes(1024, Limits.FrameBytesMax)),
        Limit("globalOutstandingLimit", "unanswered requests of all clients; at the limit, the server stops reading from clients",
            1, int.MaxValue, "requests", static (l, n) => l with { RequestsOutstanding = (int)n }),
        .. OwnLimits,
        Setting("snapCount", "writes between two snapshots (100000)",
            static (s, v) => s with { SnapshotEveryEntries = v.Number(2, int.MaxValue, "writes") }),
        Setting("snapSizeLimitInKb", "kilobytes of journal between two snapshots; 0 or less for no limit",
            static (s, v) => s with { SnapshotEveryBytes = BytesOrNoLimit(v) }),
        new("preAllocSize", "kilobytes reserved for each journal segment (65536)",
            static (d, v) => d.SegmentKilobytes = v.Number(1, 16 << 20, "kilobytes")),
        new("autopurge.snapRetainCount", "snapshots to keep (3, the minimum)",
            static (d, v) => d.SnapshotsKept = v.Number(1, 1000, "snapshots")),
        Setting("forceSync", "yes: writes are on disk before they are acknowledged; no: a crash may lose the latest writes",
            static (s, v) => s with { FlushBeforeReply = v.Value is "true" or "" || v.YesOrNo() }),
        new("fsync.warningthresholdms", "duration in milliseconds from which a flush is logged as slow (1000)",
            static (d, v) => d.SlowFlush = v.Number(0, int.MaxValue, "milliseconds")),
        Setting("4lw.commands.whitelist", "four-letter words that are answered, separated by commas; * for all (srvr)",
            // As in ZooKeeper, where zkServer.sh needs srvr.
            static (s, v) => s with { FourLetterWordsAllowed = v.List() is [_, ..] words ? [.. words.Union(["srvr"])] : [] }),
        new("admin.enableServer", "true: opens the HTTP port admin.serverPort for operators (false, or true if that port is set)",
            static (d, v) => d.Http.EnableServer = v.Boolean()),
        new("admin.serverPort", "HTTP port for commands, metrics and health (8080 if enabled); 0 for none",
            static (d, v) => d.Http.ServerPort = Port(v)),
        new("admin.serverAddress", "address or name of this machine for that port (127.0.0.1); 0.0.0.0 for every address",
            static (d, v) => d.Http.ServerAddress = v.Text("an address or a name of this machine")),
        Http("quorate.httpHostNames", "further DNS names under which that port shows the page and the commands, separated by commas",
            static (o, v) => o with { HostNames = v.Value.Length > 0 ? v.List() : throw v.Refused("DNS names") }),
        Http("admin.commandURL", "path of the commands on that port (/commands)", static (o, v) => o with { CommandPath = CommandUrl(v) }),
        Http("admin.idleTimeout", "milliseconds after which an idle HTTP connection is closed (30000)",
            static (o, v) => o with { IdleTimeout = TimeSpan.FromMilliseconds(v.Number(1, Day, "milliseconds")) }),
        new("admin.forceHttps", "true: closes that port, because it has no TLS (false)",
            static (d, v) => d.Http.ForceHttps = v.Boolean() ? v : null),
        new("metricsProvider.className", "a class PrometheusMetricsProvider opens the HTTP port metricsProvider.httpPort",
            static (d, v) => d.Http.Provider = v),
        new("metricsProvider.httpPort", "HTTP port for metrics and health alone (7000); 0 for none",
            static (d, v) => d.Http.MetricsPort = Port(v)),
        new("metricsProvider.httpHost", "address or name of this machine for that port (127.0.0.1); 0.0.0.0 for every address",
            static (d, v) => d.Http.MetricsHost = v.Text("an address or a name of this machine")),
        Http("quorate.otlpEndpoint", "URL to which the metrics are sent by OTLP, as in http://collector:4318",
            static (o, v) => o with { Otlp = Url(v) }),
        Setting("extendedTypesEnabled", "true: TTL znodes may be created (true)", static (s, v) => s with { ExtendedTypes = v.Boolean() }),
        Setting("enforceQuota", "true: hard quotas refuse writes (false)", static (s, v) => s with { EnforceQuota = v.Boolean() }),
        Setting("skipACL", "yes: access control lists are ignored (no)",
            static (s, v) => s with { SkipAcl = v.Value is not ("false" or "") && v.YesOrNo() }),
        Setting("readonlymode.enabled", "true: a member without a leader serves reads to clients that accept a read-only server (false)",
            static (s, v) => s with { ReadOnlyMode = v.Boolean() }),
        Setting("quorate.probationUntil", "time until which new sessions get ZooKeeper's guessable passwords, to survive an export (none)",
            static (s, v) => s with { RollbackWindowEnd = v.Time() }),
        new("audit.enable", "true: the log says which client has changed or tried to change what (false)",
            static (d, v) => d.Audit = v.Boolean()),
        Setting("reconfigEnabled", "true: clients may change the members with reconfig (false)",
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
        Setting("DigestAuthenticationProvider.digestAlg", "hash of the digest scheme: SHA1, SHA256 or SHA512 (SHA1)",
            static (s, v) => s with { DigestAlgorithm = DigestAlgorithm(v) }),
        Setting("DigestAuthenticationProvider.enabled", "false: all digest credentials are refused (true)",
            static (s, v) => s with { DigestEnabled = v.Boolean() }),
        Setting("X509AuthenticationProvider.superUser", "distinguished name in the client certificate of the superuser",
            static (s, v) => s with { SuperX509 = v.Text("a distinguished name") }),
        new("enforce.auth.enabled", "true: clients must authenticate with one of enforce.auth.schemes (false)",
            static (d, v) => d.EnforceAuth = v.Boolean()),
        new("quorate.closed", "true: clients need a verified identity, and only the super user changes the root and /zookeeper (false)",
            static (d, v) => d.IsClosed = v.Boolean()),
        new("quorate.digestFile", "file with the digest identities that count as verified, a line USER:HASH for each",
            static (d, v) => d.DigestFile = v.Text("a file")),
        new("enforce.auth.schemes", "schemes for enforce.auth.enabled, separated by commas", Schemes),
        Setting("ensembleAuthName", "names of this ensemble, separated by commas; clients that ask for another name are refused",
            static (s, v) => s with { EnsembleNames = v.List() is [_, ..] names ? names : throw v.Refused("at least one name") }),
        new("java.security.auth.login.config", "JAAS file with the users and the Kerberos key for SASL, in the section Server",
            static (d, v) => d.JaasFile = v.FilePath is "" ? throw v.Refused("a file") : v.FilePath),
        new("sasl.serverconfig", "name of that section (Server)",
            static (d, v) => d.Sasl = d.Sasl with { Section = v.Text("the name of a section") }),
        new("sessionRequireClientSASLAuth", "true: clients must authenticate with SASL (false)",
            static (d, v) => d.RequireSasl = v.Boolean()),
        Setting("allowSaslFailedClients", "true: clients whose SASL exchange fails are served without a sasl identity (false)",
            static (s, v) => s with { ServesAfterFailedSasl = v.Boolean() }),
        new("superUser", "sasl identity of the superuser; superUser.N for further ones",
            static (d, v) => d.SuperSasl.Add(v.Text("a user or a Kerberos principal"))),
        new("kerberos.removeHostFromPrincipal", "true: sasl identities of Kerberos clients have no host (false)",
            static (d, v) => d.Sasl = d.Sasl with { RemovesHost = v.Boolean() }),
        new("kerberos.removeRealmFromPrincipal", "true: sasl identities of clients in the default realm have no realm (false)",
            static (d, v) => d.Sasl = d.Sasl with { RemovesRealm = v.Boolean() }),
        new("security.auth_to_local", "rules that map Kerberos principals to short names (DEFAULT)",
            static (d, v) => d.Sasl = d.Sasl with { Rules = PrincipalRules.Parse(v.Value) ?? throw v.Refused(PrincipalRules.Expected) }),
        .. TlsKeys("ssl.", "clients", static d => d.Tls),
        new("client.certReload", "false: changed certificates for clients are read only after SIGHUP (true)",
            static (d, v) => d.Tls.Options = d.Tls.Options with { WatchesFiles = v.Boolean() }),
        new("ssl.clientAuth", "whether clients must show a certificate: none, want or need (need)",
            static (d, v) => d.Tls.ClientCertificates =
                v.Value is "" ? ClientCertificates.Need : (ClientCertificates)v.OneOf("none", "want", "need")),
        new("ssl.clientHostnameVerification", "true: a client's certificate must name its address, or the DNS name of that (false)",
            static (d, v) => d.Tls.VerifiesClientHosts = v.Boolean()),
        new("ssl.hostnameVerification", "false: turns ssl.clientHostnameVerification off (true)",
            static (d, v) => d.Tls.VerifiesHosts = v.Boolean()),
        new("client.portUnification", "true: clientPort accepts clients with TLS, too (false)",
            static (d, v) => d.Tls.UnifiesPort = v.Boolean()),
        new("dynamicConfigFile", "file with the server.N lines, if they are not in the zoo.cfg", static (d, v) => d.Ensemble.LinesFile = v),
        new("quorate.autopilot", "true: the leader accepts new disks, and takes the members from dynamicConfigFile (false)",
            static (d, v) => d.Ensemble.Autopilot = v.Boolean() ? v : null),
        new("quorate.founders", "ids of the servers that may start a new ensemble, if they are those of the server lines",
            static (d, v) => d.Ensemble.Founders = v),
        new("quorate.myId", "id of this server, in place of the file myid", static (d, v) => d.Ensemble.OwnId = v),
        new("peerType", "participant or observer; the role in the server.N line takes precedence",
            static (d, v) => d.Ensemble.IsObserver = v.OneOf("participant", "observer") == 1),
        new("standaloneEnabled", "false: a single server.N line is an ensemble that others can join (true)",
            static (d, v) => d.Ensemble.StandaloneEnabled = v.Boolean()),
        new("quorumListenOnAllIPs", "true: other members may connect through every address of this machine (false)",
            static (d, v) => d.Ensemble.ListenOnAll = v.Boolean()),
        Setting("quorate.electionTimeout", "milliseconds without a leader before an election (500); up to 8 times that on slow machines",
            static (s, v) => s with { ElectionTimeout = TimeSpan.FromMilliseconds(v.Number(20, Day, "milliseconds")) }),
        Setting("quorate.priority", "0 to 7: a leader hands the leadership over to a healthy voter with a higher priority (0)",
            static (s, v) => s with { Priority = v.Number(0, 7, "the highest leads") }),
        new("quorate.heartbeat", "milliseconds between two heartbeats of a leader (100, or a sixth of minSessionTimeout)",
            static (d, v) => d.Heartbeat = v.Number(1, Day, "milliseconds")),
        new("quorate.leaderlessTimeout",
            "milliseconds without a leader before client connections are closed (3000, or six election timeouts if that is longer)",
            static (d, v) => d.LeaderlessTimeout = v.Number(20, Day, "milliseconds")),
        Setting("quorate.linearizableReads", "true: every read sees all writes that were acknowledged before it (false)",
            static (s, v) => s with { LinearizableReads = v.Boolean() }),
        new("quorate.peerSecret", "secret that all members share, 16 characters or more", static (d, v) => d.Ensemble.Secret = v),
        new("quorate.peerSecretFile", "file with that secret; while you change it, with the new one on a second line",
            static (d, v) => d.Ensemble.SecretFile = v),
        new("quorate.peerInsecure", "true: members on other machines need no authentication (false)",
            static (d, v) => d.Ensemble.Insecure = v.Boolean()),
        new("sslQuorum", "true: members use TLS and certificates among each other (false)",
            static (d, v) => d.Ensemble.IsEncrypted = v.Boolean()),
        new("sslQuorumReloadCertFiles", "false: changed certificates of members are read only after SIGHUP (true)",
            static (d, v) => d.Ensemble.Tls.Options = d.Ensemble.Tls.Options with { WatchesFiles = v.Boolean() }),
        .. TlsKeys("ssl.quorum.", "members", static d => d.Ensemble.Tls),
        new("ssl.quorum.hostnameVerification", "true: a member's certificate must name the host of its server line (true)",
            static (d, v) => d.Ensemble.VerifyHostNames = v.Boolean()),
        new("portUnification", "true: the peer port accepts members with and without TLS, while you change sslQuorum (false)",
            static (d, v) => d.Ensemble.Tls.UnifiesPort = v.Boolean()),
    ];

    private static readonly Dictionary<string, ConfigKey> ByName = Honoured.ToDictionary(static key => key.Name, StringComparer.Ordinal);

    /// <summary>Returns the supported key with a name; null if there is none.</summary>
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

    /// <summary>Returns the keys that TLS has both for clients and for members.</summary>
    private static ConfigKey[] TlsKeys(string prefix, string peers, Func<ServerOptionsBuilder, TlsOptionsBuilder> of)
    {
        return
        [
            Key("keyStore.location", $"PEM, PKCS#12 or JKS file with the certificate that the server shows to {peers}, and its key",
                static (o, v) => o with { KeyStore = v.Text("a file") }),
            Key("keyStore.password", "password of that file", static (o, v) => o with { KeyStorePassword = v.Value }),
            Key("keyStore.passwordPath", "file with that password",
                static (o, v) => o with { KeyStorePassword = v.FileText(), KeyStorePasswordFile = v.Value }),
            Key("trustStore.location", $"PEM, PKCS#12 or JKS file with the authorities that issue the certificates of {peers}",
                static (o, v) => o with { TrustStore = v.Text("a file") }),
            Key("trustStore.password", "password of that file", static (o, v) => o with { TrustStorePassword = v.Value }),
            Key("trustStore.passwordPath", "file with that password",
                static (o, v) => o with { TrustStorePassword = v.FileText(), TrustStorePasswordFile = v.Value }),
            Key("crl", $"true: revoked certificates of {peers} are refused (false)", Revocation),
            Key("ocsp", $"true: revoked certificates of {peers} are refused (false)", Revocation),
            Key("protocol", "TLS version: TLSv1.2, TLSv1.3, or TLS for both (both)", static (o, v) => o with { Protocols = Protocols(v) }),
            new(prefix + "enabledProtocols", "TLS versions, separated by commas", (d, v) => of(d).EnabledProtocols = Protocols(v)),
            new(prefix + "ciphersuites", "allowed cipher suites, separated by commas (the system's)", (d, v) => of(d).CipherSuites = v),
        ];

        ConfigKey Key(string name, string description, Func<TlsOptions, ConfigValue, TlsOptions> set) =>
            new(prefix + name, description, (d, v) => of(d).Options = set(of(d).Options, v));

        static TlsOptions Revocation(TlsOptions o, ConfigValue v) => o with { CheckRevocation = o.CheckRevocation | v.Boolean() };
    }

    private static long BytesOrNoLimit(ConfigValue value) =>
        value.Number(int.MinValue, int.MaxValue, "kilobytes, 0 or less for no limit") is > 0 and var size ? size * 1024L : long.MaxValue;

    private static int Port(ConfigValue value) => value.Number(0, 65_535, "0 for none");

    private static string CommandUrl(ConfigValue value) =>
        value.Value is ['/', not '/', ..] && !value.Value.EndsWith('/') ? value.Value : throw value.Refused("a path, as in /commands");

    private static Uri Url(ConfigValue value) =>
        Uri.TryCreate(value.Value, UriKind.Absolute, out var url) && (url.Scheme == Uri.UriSchemeHttp || url.Scheme == Uri.UriSchemeHttps)
            ? url
            : throw value.Refused("a URL, as in http://collector:4318");

    private static int? Timeout(ConfigValue value)
    {
        var milliseconds = value.Number(-1, int.MaxValue, "milliseconds, or -1 for the default");
        return milliseconds < 0 ? null : Math.Max(1, milliseconds);
    }

    private static string SuperDigest(ConfigValue value) =>
        value.Value.Contains(':', StringComparison.Ordinal) ? value.Value : throw value.Refused("user:base64, with the digest in base64");

    private static string DigestAlgorithm(ConfigValue value) =>
        value.OneOf("SHA1", "SHA-1", "SHA256", "SHA-256", "SHA512", "SHA-512") switch
        {
            0 or 1 => "SHA1",
            2 or 3 => "SHA256",
            _ => "SHA512",
        };

    private static void Schemes(ServerOptionsBuilder draft, ConfigValue value) =>
        draft.Schemes = value.List().All(static scheme => scheme is "digest" or "x509" or "ip" or "sasl")
            ? value.List() : throw value.Refused("a list of digest, x509, ip, sasl");

    private static SslProtocols Protocols(ConfigValue value) => value.List()
        .Except(["SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1"]).DefaultIfEmpty().Aggregate(SslProtocols.None, (all, it) => all | it switch
        {
            "TLSv1.2" => SslProtocols.Tls12,
            "TLSv1.3" => SslProtocols.Tls13,
            "TLS" => SslProtocols.Tls12 | SslProtocols.Tls13,
            _ => throw value.Refused("TLSv1.2, TLSv1.3 or TLS"),
        });
}
