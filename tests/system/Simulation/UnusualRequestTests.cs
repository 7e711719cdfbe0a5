using Quorate.Simulation;
using Quorate.Simulation.Checking;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that the unusual workloads of <see cref="SwarmClients"/> provoke the error codes that they are designed for, and pass all
/// checkers.
/// </summary>
public class UnusualRequestTests
{
    [Theory]
    [InlineData("quotas", "settings enforceQuota=yes", ErrorCode.QuotaExceeded)]
    [InlineData("acls", "members 1\nlimits stateBytes=3000", ErrorCode.QuotaExceeded)]
    [InlineData("extremes", "limits listBytes=20", ErrorCode.SystemError)]
    [InlineData("raw", "settings sasl=yes", ErrorCode.MarshallingError)]
    [InlineData("raw", "settings requiredSchemes=sasl,digest", ErrorCode.SessionClosedRequireSaslAuth)]
    [InlineData("raw", "settings readOnly=yes\nat 2s kill 1 for 9s\nat 2s kill 2 for 9s", ErrorCode.NotReadOnly)]
    public void Each_workload_provokes_the_error_code_that_it_targets(string workload, string lines, ErrorCode error) =>
        Assert.Contains(Run(workload, lines).HistoryCheckers.History.Operations, operation => operation.Answer?.Error == error);

    [Fact]
    public void The_linearizability_checker_covers_every_subtree_of_the_registers_workload() =>
        Assert.Equal((2, 0), Run("registers", "at 3s kill leader for 1s").ActiveCheckers.OfType<WingGong>().Single().Count);

    [Fact]
    public void FinalTree_reports_a_znode_that_differs_from_the_model_even_if_no_client_reads_it()
    {
        var world = Run("registers", "");
        var tree = world.Leader!.Server!.Machine.Tree;
        tree.Overwrite(tree.Find("/zookeeper/quota"u8), "x"u8);
        var checker = new FinalTree(world);
        checker.RunEnding(world.Now);
        Assert.Contains("/zookeeper/quota differs", checker.Finding, StringComparison.Ordinal);
    }

    private static World Run(string workload, string lines)
    {
        var clients = Enumerable.Range(1, 3).Select(number => $"client {number} workload={workload} think=40ms operations=400\n");
        var world = new World(ScenarioText.Parse($"seed 1\nmembers 3\nwarm-up 2s\nstorm 10s\n{string.Concat(clients)}{lines}\n"));
        Assert.Null(world.Run().Violation);
        return world;
    }
}
