namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// Runs two processes with Hadoop's ActiveStandbyElector, the leader election used by the NameNode's failover controller and YARN's
/// ResourceManager. They record the last active node in a znode with a digest ACL, and each new active node must first fence that one.
/// </summary>
internal sealed class Hadoop(string hosts) : Application(nodes: 2)
{
    private static readonly string Jars = Solr.Jars("modules/hadoop-auth/lib");

    public override string LeaderPath => "/hadoop-ha/numbers/ActiveStandbyElectorLock";

    public override async Task Start()
    {
        await Compile("HadoopElector", Jars);
        LaunchAll();
    }

    public override Task Work() =>
        Until("one node is active and one stands by", () => Started.Select(StateOf).Order().SequenceEqual(["active", "standby"]));

    public override Task<string> Verify()
    {
        var (active, fenced, changes) = ("", "", 0);
        foreach (var line in File.ReadLines(Folder["states.log"]))
        {
            if (line.Split(' ') is [_, "fences", var former])
                fenced = former;
            if (line.Split(' ') is not [var node, "active"] || node == active)
                continue;
            Assert.True(fenced == active, $"{node} became active without fencing {active}");
            (active, changes) = (node, changes + 1);
        }
        return Task.FromResult($"the active node changed {changes - 1} times, and each new one fenced the former first");
    }

    protected override void Launch(int node) => Run(NameOf(node), Java(Jars, "HadoopElector", hosts, NameOf(node), Folder["states.log"]));

    protected override Task<int?> Leader() => FirstNode(node => Task.FromResult(StateOf(node) == "active"));

    private string StateOf(int node) => Printed("states", $"{NameOf(node)} ")[^1];
}
