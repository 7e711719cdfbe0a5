using System.Diagnostics;
using System.Net;

namespace Quorate.Tests.Support;

/// <summary>Runs a real Apache ZooKeeper server as a child process, optionally in a network namespace.</summary>
internal sealed class ZooKeeperProcess(IReadOnlyDictionary<string, string> settings, IPAddress? address = null, string? space = null)
    : ServerProcess(settings, address)
{
    /// <summary>
    /// The jars from Debian's packages that make up the class path. The Netty jars may be missing, because only a TLS port needs them.
    /// ZooKeeper's AdminServer needs servlet-api.
    /// </summary>
    private static readonly string[] DebianJars = ["zookeeper", "netty-codec", "netty-resolver", "slf4j-simple", "servlet-api"];

    /// <summary>The jars of the server. The default is ZOOKEEPER_CLASSPATH, or else Debian's package.</summary>
    public string ClassPath { get; init; } = Environment.GetEnvironmentVariable("ZOOKEEPER_CLASSPATH")
        ?? string.Join(':', DebianJars.Select(static jar => $"{Tools.JarFolder}/{jar}.jar"));

    public override bool IsZooKeeper => true;

    protected override ProcessStartInfo Command
    {
        get
        {
            string[] java = [Tools.Java!, "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];
            var command = space is null ? new ProcessStartInfo(java[0], java[1..]) : new("ip", ["netns", "exec", space, .. java]);
            // znode.container.* and java.* are system properties without the "zookeeper." prefix, so zoo.cfg cannot set them.
            foreach (var (key, value) in settings)
                if (key.StartsWith("znode.container.", StringComparison.Ordinal) || key.StartsWith("java.", StringComparison.Ordinal))
                    command.ArgumentList.Add($"-D{key}={value}");
            command.ArgumentList.Add("-cp");
            command.ArgumentList.Add(ClassPath);
            command.ArgumentList.Add("org.apache.zookeeper.server.quorum.QuorumPeerMain");
            command.ArgumentList.Add(Config);
            return command;
        }
    }
}
