using System.IO.Enumeration;

namespace Quorate.Hosts.Embedded;

/// <summary>The ZooKeeper keys that have no effect in Quorate, each with the reason for the log.</summary>
internal static class IgnoredKeys
{
    private const string TimeoutKeys = "quorate.electionTimeout and quorate.heartbeat set how long members wait for each other";
    private const string Proof = "members authenticate with quorate.peerSecretFile or sslQuorum";
    private const string OneLink = "members elect, replicate and forward over one link for each pair";
    private const string Learner = "the speed at which members catch up adapts automatically";
    private const string Jvm = "it configures ZooKeeper's Java networking";
    private const string Throttle = "under overload the server stops reading from clients";
    private const string Cache = "replies come from memory, without a cache";

    /// <summary>Names, in which * stands for any text, with their reasons.</summary>
    private static readonly (string Pattern, string Reason)[] All =
    [
        ("initLimit", TimeoutKeys),
        ("syncLimit", TimeoutKeys),
        ("connectToLearnerMasterLimit", TimeoutKeys),
        ("maxTimeToWaitForEpoch", TimeoutKeys),
        ("cnxTimeout", TimeoutKeys),
        ("version", "the ensemble keeps the version of its member list"),
        ("electionAlg", "there is only one election algorithm"),
        ("group.*", "every participant has one vote, and a majority decides"),
        ("weight.*", "every participant has one vote, and a majority decides"),
        ("syncEnabled", "observers always write to their disk"),
        ("leaderServes", "every member serves clients"),
        ("quorum.*", Proof),
        ("ssl.quorum.clientAuth", "members always show each other certificates"),
        ("ssl.*Store.type", "the format of a file is detected from its content"),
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
        ("electionPortBindRetry", "a member waits for its own name without a limit"),
        ("fips-mode", "the configuration of the system's OpenSSL decides that"),
        ("enableEagerACLCheck", "every member checks access control lists when a write is applied"),
        ("autopurge.purgeInterval", "old snapshots and journal segments are deleted after every new snapshot"),
        ("localSessions*Enabled", "all sessions are global: they are known to every member and survive a restart"),
        ("emulate353TTLNodes", "it concerns data of ZooKeeper 3.5.3"),
        ("TTLFormat", "it concerns data of ZooKeeper 3.5.3"),
        ("admin.snapshot.enabled", "quorate snapshot makes backups"),
        ("admin.restore.enabled", "quorate restore restores backups"),
        ("admin.rateLimiterIntervalInMS", "it limits the commands snapshot and restore, which the HTTP port does not have"),
        ("admin.*", "the HTTP port has no TLS, and only admin.enableServer=false closes it"),
        ("metricsProvider.exportJvmInfo", "there is no Java; the metrics process_* describe the process"),
        ("metricsProvider.httpsPort", "the HTTP ports for operators have no TLS"),
        ("metricsProvider.ssl.*", "the HTTP ports for operators have no TLS"),
        ("metricsProvider.*", "it configures the Java classes of ZooKeeper's metrics"),
        ("sasl.*", "it is a setting of clients"),
        ("kerberos.*", "it is a setting of clients"),
        ("jaasLoginRenew", "the server has no Kerberos ticket that could expire"),
        ("digest.enabled", "the digest of the state is always computed"),
        ("digestEnabled", "the digest of the state is always computed"),
        ("closeSessionTxn.enabled", "a session always ends with a single transaction"),
        ("snapshot.*", "snapshots have another format"),
        ("serializeLastProcessedZxid.enabled", "snapshots have another format"),
        ("preAllocSizeFactor", "segments have the size of preAllocSize"),
        ("txnLogSizeLimitInKb", "segments have the size of preAllocSize"),
        ("request_throttle*", Throttle),
        ("requestThrottle*", Throttle),
        ("throttled*", Throttle),
        ("connectionMaxTokens", Throttle),
        ("connectionToken*", Throttle),
        ("connectionFreeze*", Throttle),
        ("connectionDecreaseRatio", Throttle),
        ("connection_throttle_*", Throttle),
        ("connectionThrottle*", Throttle),
        ("largeRequest*", "jute.maxbuffer limits each request, and separate limits apply to the memory of waiting requests"),
        ("jute.maxbuffer.extrasize", "jute.maxbuffer limits each request"),
        ("maxResponseCacheSize", Cache),
        ("maxGetChildrenResponseCacheSize", Cache),
        ("serverCnxnFactory", "the same implementation serves plain and TLS connections"),
        ("client.*", "it is a setting of clients"),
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
        ("ssl.authProvider", "x509 identities come with secureClientPort"),
        ("com.sun.net.ssl.checkRevocation", "ssl.crl and ssl.quorum.crl replace it"),
        ("javax.net.ssl.trustStore", "ssl.trustStore.location and ssl.quorum.trustStore.location replace it"),
        ("jdk.tls.*", "the keys that begin with ssl. and the configuration of the system's OpenSSL replace it"),
        ("java.security.properties", "the keys that begin with ssl. and the configuration of the system's OpenSSL replace it"),
        ("java.security.krb5.conf", "the environment variable KRB5_CONFIG names that file"),
        ("audit.impl.*", "the audit log is part of the log"),
        ("dbSizeLimit", "separate limits apply to the memory"),
        ("data.dir.*", "the data folder is created if it does not exist"),
        ("intBufferStartingSizeBytes", Jvm),
        ("test.*", "it is for ZooKeeper's own tests"),
    ];

    /// <summary>Returns why a key has no effect; null if it is not one of these.</summary>
    public static string? Reason(string name) =>
        Array.Find(All, key => FileSystemName.MatchesSimpleExpression(key.Pattern, name, ignoreCase: false)).Reason;
}
