using System.Text.Json.Nodes;

namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// Runs Spark with an active and a standby master, one worker, and a driver that keeps submitting jobs. The masters store the driver's
/// registration in ZooKeeper.
/// </summary>
internal sealed class Spark(string hosts) : Application(nodes: 2)
{
    private static readonly string Home = Path.Combine(Tools.SparkPackage, "pyspark"), Jars = Path.Combine(Home, "jars", "*");

    // Ports for the two masters, their web UIs, and the worker's web UI.
    private readonly int _firstPort = ServerProcess.FreePorts(5);
    private string? _application;

    public override string LeaderPath => "/spark/leader_election";

    /// <summary>False, because Spark's active master exits whenever it loses its ZooKeeper connection.</summary>
    public override bool KeepsSessions => false;

    public override async Task Start()
    {
        var masters = $"spark://127.0.0.1:{_firstPort},127.0.0.1:{_firstPort + 1}";
        LaunchAll();
        await Compile("SparkJobs", Jars);
        await Until("a master leads", async () => await Leader() is not null);
        RunSpark("worker", "org.apache.spark.deploy.worker.Worker", "--host", "127.0.0.1", "--webui-port", $"{_firstPort + 4}",
            "--cores", "1", "--memory", "1g", "--work-dir", Folder["work"], masters);
        RunSpark("driver", "SparkJobs", masters);
        await Until("the application is registered", async () => (_application = (string?)(await Running())["id"]) is not null);
    }

    public override async Task Work()
    {
        var jobs = 0;
        await Until("the driver has run a job", () => (jobs = Printed("driver", "counted ").Length) > 0);
        await Until("the driver has run further jobs", () => Printed("driver", "counted ").Length > jobs + 1);
        await Until($"{_application} runs", async () =>
            await Running() is var running && (string?)running["id"] == _application && (string?)running["state"] == "RUNNING");
        foreach (var node in Started)
            await Until($"master {node} answers", async () => await Leader() is not null && await State(node) is not null);
    }

    public override Task<string> Verify()
    {
        var counts = Printed("driver", "counted ");
        Assert.All(counts, static count => Assert.Equal("3", count));
        return Task.FromResult($"the same application ran {counts.Length} jobs through all steps");
    }

    protected override void Launch(int node) => RunSpark(
        NameOf(node), "-Dspark.deploy.recoveryMode=ZOOKEEPER", $"-Dspark.deploy.zookeeper.url={hosts}", "-Dspark.master.rest.enabled=false",
        "org.apache.spark.deploy.master.Master", "--host", "127.0.0.1", "--port", $"{_firstPort + node}", "--webui-port",
        $"{_firstPort + 2 + node}");

    /// <summary>Returns the active master. First restarts any master that has exited, as a supervisor would.</summary>
    protected override Task<int?> Leader()
    {
        foreach (var node in Started.Where(node => HasEnded(NameOf(node))))
            Launch(node);
        return FirstNode(async node => (string?)(await State(node))["status"] == "ALIVE");
    }

    private Task<JsonNode> State(int node) => AskJson(_firstPort + 2 + node, "json/");

    private async Task<JsonNode> Running() => (await State((await Leader())!.Value))["activeapps"]!.AsArray().Single()!;

    private void RunSpark(string name, params string[] arguments) => Run(
        name, Java(Jars, [.. OpenModules, .. arguments]), ("SPARK_HOME", Home), ("SPARK_SCALA_VERSION", "2.13"),
        ("SPARK_LOCAL_IP", "127.0.0.1"), ("SPARK_LOCAL_DIRS", Folder.Path));
}
