using System.IO.Enumeration;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// The ZooKeeper configuration keys that have no effect in Quorate, each with the explanation that is logged if it is set.
/// </summary>
internal static class IgnoredKeys
{
    private const string TimeoutKeys = "quorate.electionTimeout and quorate.heartbeat set how long members wait for each other";
    private const string Proof = "members authenticate with quorate.peerSecretFile or sslQuorum";
    private const string OneCertificate = "members use ssl.quorum.keyStore and ssl.quorum.trustStore in both directions, so they need "
        + "one certificate for both serverAuth and clientAuth, or a peer secret (quorate.peerSecretFile) instead of sslQuorum";
    private const string OneLink = "each pair of members uses one connection for elections, replication and forwarding";
    private const string Learner = "the speed at which members catch up adapts automatically";
    private const string Jvm = "it configures ZooKeeper's Java networking";
    private const string Throttle = "under overload the server stops reading from clients";
    private const string Cache = "replies come from memory, without a cache";

    /// <summary>Key patterns, in which * is a wildcard, each with the reason why matching keys are ignored. The first match wins.</summary>
    private static readonly (string Pattern, string Reason)[] All =
    [
        ("initLimit", TimeoutKeys),
        ("syncLimit", TimeoutKeys),
        ("connectToLearnerMasterLimit", TimeoutKeys),
        ("maxTimeToWaitForEpoch", TimeoutKeys),
        ("cnxTimeout", TimeoutKeys),
        ("version", "the cluster tracks the member list version itself"),
        ("electionAlg", "there is only one election algorithm"),
        ("group.*", "every participant has one vote, and a majority decides"),
        ("weight.*", "every participant has one vote, and a majority decides"),
        ("syncEnabled", "observers always write to disk"),
        ("leaderServes", "every member serves clients"),
        ("quorum.*", Proof),
        ("ssl.quorum.clientAuth", "members always present certificates to each other"),
        ("ssl.quorum.client.*", OneCertificate),
        ("ssl.quorum.server.*", OneCertificate),
        ("ssl.*Store.type", "the file format is detected automatically"),
        ("ssl.quorum.clientHostnameVerification", "ssl.quorum.hostnameVerification applies to both sides"),
        ("ssl.quorum.*", Jvm),
        ("learner.*", Learner),
        ("observer.*", Learner),
        ("follower.*", Learner),
        ("leader.*", Learner),
        ("commitLogCount", Learner),
        ("observerMasterPort", OneLink),
        ("multiAddress.*", OneLink),
        ("fastleader.*", OneLink),
        ("electionPortBindRetry", "a member waits indefinitely for its own hostname to resolve"),
        ("fips-mode", "the system's OpenSSL configuration controls this"),
        ("enableEagerACLCheck", "every member checks access control lists when a write is applied"),
        ("autopurge.purgeInterval", "old snapshots and journal segments are deleted after every new snapshot"),
        ("localSessions*Enabled", "all sessions are global: they are known to every member and survive a restart"),
        ("emulate353TTLNodes", "it applies only to ZooKeeper 3.5.3 data"),
        ("TTLFormat", "it applies only to ZooKeeper 3.5.3 data"),
        ("admin.snapshot.enabled", "use quorate snapshot to take backups"),
        ("admin.restore.enabled", "use quorate restore to restore backups"),
        ("admin.rateLimiterIntervalInMS", "it rate-limits the snapshot and restore commands, which are not available over HTTP"),
        ("admin.*", "the HTTP port does not support TLS, and only admin.enableServer=false closes it"),
        ("metricsProvider.exportJvmInfo", "there is no JVM; the process_* metrics describe the process"),
        ("metricsProvider.httpsPort", "the admin HTTP ports do not support TLS"),
        ("metricsProvider.ssl.*", "the admin HTTP ports do not support TLS"),
        ("metricsProvider.*", "it configures ZooKeeper's Java metrics classes"),
        ("sasl.*", "it is a client setting"),
        ("kerberos.*", "it is a client setting"),
        ("jaasLoginRenew", "the server has no Kerberos ticket that could expire"),
        ("digest.enabled", "the state digest is always computed"),
        ("digestEnabled", "the state digest is always computed"),
        ("closeSessionTxn.enabled", "a session is always closed in a single transaction"),
        ("snapshot.*", "snapshots use a different format"),
        ("serializeLastProcessedZxid.enabled", "snapshots use a different format"),
        ("preAllocSizeFactor", "preAllocSize sets the segment size"),
        ("txnLogSizeLimitInKb", "preAllocSize sets the segment size"),
        ("request_throttle*", Throttle),
        ("requestThrottle*", Throttle),
        ("throttled*", Throttle),
        ("connectionMaxTokens", Throttle),
        ("connectionToken*", Throttle),
        ("connectionFreeze*", Throttle),
        ("connectionDecreaseRatio", Throttle),
        ("connection_throttle_*", Throttle),
        ("connectionThrottle*", Throttle),
        ("largeRequest*", "jute.maxbuffer limits each request, and separate limits apply to the memory used by pending requests"),
        ("jute.maxbuffer.extrasize", "jute.maxbuffer limits each request"),
        ("maxResponseCacheSize", Cache),
        ("maxGetChildrenResponseCacheSize", Cache),
        ("serverCnxnFactory", "the same implementation serves plain and TLS connections"),
        ("client.*", "it is a client setting"),
        ("clientTcpKeepAlive", Jvm),
        ("tcpKeepAlive", Jvm),
        ("nio.*", Jvm),
        ("netty.*", $"{Jvm}; quorate.maxTlsHandshakes limits the handshakes"),
        ("commitProcessor.*", Jvm),
        ("flushDelay", "flushes adapt to the disk automatically"),
        ("maxWriteQueuePollTime", "flushes adapt to the disk automatically"),
        ("maxBatchSize", "flushes adapt to the disk automatically"),
        ("watchManagerName", "a single watch table holds all kinds of watches"),
        ("watcher*", "a single watch table holds all kinds of watches"),
        ("bitHashCacheSize", "a single watch table holds all kinds of watches"),
        ("ssl.context.supplier.class", Jvm),
        ("ssl.handshakeDetectionTimeoutMillis", Jvm),
        ("ssl.authProvider", "secureClientPort enables x509 identities"),
        ("com.sun.net.ssl.checkRevocation", "ssl.crl and ssl.quorum.crl replace it"),
        ("javax.net.ssl.trustStore", "ssl.trustStore.location and ssl.quorum.trustStore.location replace it"),
        ("jdk.tls.*", "the ssl.* keys and the system's OpenSSL configuration replace it"),
        ("java.security.properties", "the ssl.* keys and the system's OpenSSL configuration replace it"),
        ("java.security.krb5.conf", "use the KRB5_CONFIG environment variable to specify that file"),
        ("audit.impl.*", "audit events go to the server log"),
        ("dbSizeLimit", "memory has its own limits"),
        ("data.dir.*", "the data directory is created if it does not exist"),
        ("intBufferStartingSizeBytes", Jvm),
        ("test.*", "it is for ZooKeeper's own tests"),
    ];

    /// <summary>Returns why the given key has no effect in Quorate; null if it is not a known ignored key.</summary>
    public static string? Reason(string name) =>
        Array.Find(All, key => FileSystemName.MatchesSimpleExpression(key.Pattern, name, ignoreCase: false)).Reason;
}
