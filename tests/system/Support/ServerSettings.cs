namespace Quorate.Tests.Support;

/// <summary>Lines of a zoo.cfg that several tests share.</summary>
internal static class ServerSettings
{
    /// <summary>The settings that ZooKeeper ran with when the protocol transcripts were recorded.</summary>
    public static IReadOnlyDictionary<string, string> Recording { get; } = new Dictionary<string, string>
    {
        ["tickTime"] = "500",
        ["maxClientCnxns"] = "0",
        ["extendedTypesEnabled"] = "true",
        ["reconfigEnabled"] = "true",
        ["4lw.commands.whitelist"] = "*",
        ["admin.enableServer"] = "false",
        ["enforceQuota"] = "true",
        ["znode.container.checkIntervalMs"] = "500",
        ["DigestAuthenticationProvider.superDigest"] = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=",
    };

    /// <summary>
    /// The <c>Recording</c> settings with long session timeouts. Nearly all tests use these, so that a slow machine does not fail them
    /// through unrelated session expiries or disconnects.
    /// </summary>
    public static IReadOnlyDictionary<string, string> LongSessions { get; } = new Dictionary<string, string>(Recording)
    {
        ["maxSessionTimeout"] = "60000",
    };

    /// <summary>
    /// The <c>LongSessions</c> settings with container cleanup effectively off, because deleting empty container znodes in the background
    /// would disturb tests that run random operations.
    /// </summary>
    public static IReadOnlyDictionary<string, string> Undisturbed { get; } = new Dictionary<string, string>(LongSessions)
    {
        ["znode.container.checkIntervalMs"] = "3600000",
    };
}
