using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Runs the third-party client tests in a production-like setup: over TLS, against a follower of a cluster that requires authentication.
/// Session timeouts are very long, so a stalled connection times the test out before a ping can unblock it.
/// </summary>
[Slow]
public sealed class ForeignClientsInProduction(ProductionCluster cluster) : ForeignClients, IClassFixture<ProductionCluster>
{
    private protected override Task<string> Endpoint() => cluster.FollowerEndpoint(Cancel);

    private protected override ProcessStartInfo Command(string program, params string[] arguments) => new(program, arguments)
    {
        Environment =
        {
            ["TLS_FOLDER"] = cluster.Authority.Folder,
            ["CLOSED_CLUSTER"] = "true",
            ["SESSION_TIMEOUT_MS"] = ProductionCluster.SessionTimeout,
        },
    };

    private protected override ProcessStartInfo JavaCommand(params string[] arguments)
    {
        Tools.NeedNetty();
        return Command(Tools.Java!, [.. cluster.Authority.JavaOptions("TLSv1.3"), .. arguments]);
    }

    /// <summary>
    /// Runs the Java shell's main class directly, because zkCli.sh has a fixed class path that lacks two Netty jars needed for TLS.
    /// </summary>
    private protected override ProcessStartInfo JavaShellCommand(string endpoint) =>
        JavaCommand("org.apache.zookeeper.ZooKeeperMain", "-server", endpoint, "-timeout", ProductionCluster.SessionTimeout);

    /// <summary>Preloads a library that adds TLS, because Debian builds the C client without it.</summary>
    private protected override async Task<ProcessStartInfo> CCommand(TempFolder folder, string program, params string[] arguments)
    {
        Tools.NeedOpenSslHeaders();
        await Compile("tls_preload.c", folder["tls_preload.so"], "-shared", "-fPIC", "-lssl", "-lcrypto");
        var command = Command(program, arguments);
        command.Environment["LD_PRELOAD"] = folder["tls_preload.so"];
        return command;
    }
}
