using System.Diagnostics;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Tests that Curator keeps its configured connection string when the cluster's server lines have no client ports, as in the Helm chart. If
/// /zookeeper/config listed client ports, Curator would replace its connection string with those addresses.
/// </summary>
[Slow]
public sealed class CuratorServersTests
{
    [Fact(Timeout = 300_000)]
    public async Task Curator_keeps_its_connection_string_when_a_member_with_a_client_port_is_added_and_a_server_restarts()
    {
        Tools.NeedCurator();
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate();
        await trio.Start(cancel);
        var first = trio.Members[0];
        var third = trio.Members[2];
        var line = File.ReadLines(third.Config).Single(static line => line.StartsWith("server.3=", StringComparison.Ordinal));
        await Members("remove", "3");

        var jars = $"{Tools.JarFolder}/curator-recipes.jar:{Tools.JarFolder}/zookeeper.jar:{Tools.JarFolder}/slf4j-nop.jar";
        string[] options = ["-XX:TieredStopAtLevel=1", "-cp", jars];
        var program = Script.PathOf("CuratorServers.java");
        using var curator = Process.Start(new ProcessStartInfo(Tools.Java!, [.. options, program, first.Endpoint])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        try
        {
            Assert.Equal(first.Endpoint, await ServersOfCurator());
            await Members("add", $"{line};{third.Port}");
            Assert.Equal(first.Endpoint, await ServersOfCurator());
            await first.Terminate(cancel);
            await trio.Restart(first, cancel);
            Assert.Equal(first.Endpoint, await ServersOfCurator());
        }
        finally
        {
            curator.Kill();
        }

        async Task Members(string verb, string argument)
        {
            var (code, _, errors) = await QuorateProcess.Run(cancel, "members", verb, argument, "--wait", "120", "--dir", first.Data);
            Assert.True(code == 0, errors);
        }

        async Task<string?> ServersOfCurator()
        {
            await curator.StandardInput.WriteLineAsync();
            return await curator.StandardOutput.ReadLineAsync(cancel);
        }
    }
}
