namespace Quorate.Tests.Support;

/// <summary>Lines of a zoo.cfg that several tests share.</summary>
internal static class ServerSettings
{
    /// <summary>The settings of the recorded transcripts.</summary>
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
    /// The same settings with long session timeouts, for nearly all tests. On a slow machine, session expiry and disconnects must not
    /// break tests of other features.
    /// </summary>
    public static IReadOnlyDictionary<string, string> LongSessions { get; } = new Dictionary<string, string>(Recording)
    {
        ["maxSessionTimeout"] = "60000",
    };

    /// <summary>The same settings, but empty containers are not deleted, which would disturb tests with random operations.</summary>
    public static IReadOnlyDictionary<string, string> Undisturbed { get; } = new Dictionary<string, string>(LongSessions)
    {
        ["znode.container.checkIntervalMs"] = "3600000",
    };
}
