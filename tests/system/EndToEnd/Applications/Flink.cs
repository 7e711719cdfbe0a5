using System.IO.Compression;
using System.Text;

namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// Runs Flink with an active and a standby JobManager, one TaskManager, and a counting job. Flink stores the pointers to the job's
/// checkpoints in ZooKeeper.
/// </summary>
internal sealed class Flink(string hosts) : Application(nodes: 2)
{
    private static readonly string Jars = Path.Combine(Tools.FlinkPackage, "pyflink", "lib", "*");

    private readonly int _firstPort = ServerProcess.FreePorts(2);
    private string? _job;

    public override string LeaderPath => "/flink/default/leader/latch";

    public override async Task Start()
    {
        LaunchAll();
        RunFlink("tasks", 0, "org.apache.flink.runtime.taskexecutor.TaskManagerRunner", "--configDir", Folder["tasks"]);
        await Compile("FlinkJob", Jars);
        await ZipFile.CreateFromDirectoryAsync(Folder["classes"], Folder["job.jar"], Cancel);
        await Until("there is a slot", async () => (int)(await AskJson(_firstPort, "overview"))["slots-total"]! > 0);
        RunFlink("client", 0, "org.apache.flink.client.cli.CliFrontend", "run", "--detached", "--class", "FlinkJob", "job.jar");
        await Until("the client has submitted the job, and closed its session", () => HasEnded("client"));
        await Until("the job exists", async () => (_job = (string?)(await AskJson(_firstPort, "jobs"))["jobs"]![0]!["id"]) is not null);
    }

    public override async Task Work()
    {
        foreach (var node in Started)
            await Until($"JobManager {node} answers", async () => await Ask(_firstPort + node, "overview") != "");
        // Wait for four more checkpoints. Flink's REST API caches its answers for a few seconds, so just one more could have completed
        // before the fault or migration under test.
        await Checkpoint("completed", await Checkpoint("completed", 0) + 4);
    }

    public override async Task FailOver(Func<Task> meanwhile)
    {
        var completed = await Checkpoint("completed", 0);
        await base.FailOver(meanwhile);
        await Checkpoint("restored", completed);
    }

    public override async Task<string> Verify()
    {
        Assert.Empty(Printed("tasks", "wrong "));
        Assert.NotEmpty(Printed("tasks", "counted "));
        return $"the job reached checkpoint {await Checkpoint("completed", 0)}, and no record was lost or counted twice";
    }

    protected override void Launch(int node) => RunFlink(
        NameOf(node), node, "org.apache.flink.runtime.entrypoint.StandaloneSessionClusterEntrypoint", "--configDir", Folder[NameOf(node)]);

    /// <summary>
    /// Finds the leading JobManager from the address that it publishes in ZooKeeper. The REST API cannot tell, because a standby answers as
    /// if it were the leader.
    /// </summary>
    protected override async Task<int?> Leader()
    {
        await using var client = await QuorateSession.ConnectAsync(hosts, Cancel);
        var published = await client.GetDataAsync("/flink/default/leader/rest_server/connection_info", Cancel);
        var address = Encoding.Latin1.GetString(published.Data);
        return await FirstNode(node => Task.FromResult(address.Contains($":{_firstPort + node}", StringComparison.Ordinal)));
    }

    /// <summary>Waits until the latest completed or restored checkpoint has at least the given id. Returns its id.</summary>
    private async Task<long> Checkpoint(string kind, long least)
    {
        long number = 0;
        await Until($"checkpoint {least} or a later one is {kind}", async () =>
            (number = (long)(await AskJson(_firstPort + Started.First(), $"jobs/{_job}/checkpoints"))["latest"]![kind]!["id"]!) >= least);
        return number;
    }

    /// <summary>
    /// Starts a Flink process. All memory sizes are set explicitly, because the installed PyFlink package lacks the launch scripts that
    /// normally compute them.
    /// </summary>
    private void RunFlink(string name, int node, params string[] arguments)
    {
        Directory.CreateDirectory(Folder[name]);
        Folder.Write($"{name}/config.yaml", $"""
            high-availability.type: zookeeper
            high-availability.zookeeper.quorum: {hosts}
            # By default a JobManager ends itself when the ensemble is gone for as long as the way back may take.
            high-availability.zookeeper.client.connection-timeout: 4 min
            high-availability.storageDir: file://{Folder["ha"]}
            execution.checkpointing.dir: file://{Folder["checkpoints"]}
            restart-strategy.type: fixed-delay
            restart-strategy.fixed-delay.attempts: 1000
            pekko.ask.timeout: 20 s
            rest.port: {_firstPort + node}
            rest.address: 127.0.0.1
            rest.bind-address: 127.0.0.1
            jobmanager.rpc.address: 127.0.0.1
            jobmanager.bind-host: 127.0.0.1
            taskmanager.host: 127.0.0.1
            taskmanager.bind-host: 127.0.0.1
            taskmanager.cpu.cores: 1
            taskmanager.memory.task.heap.size: 128m
            taskmanager.memory.task.off-heap.size: 0b
            taskmanager.memory.managed.size: 16m
            taskmanager.memory.network.min: 16m
            taskmanager.memory.network.max: 16m
            taskmanager.memory.framework.heap.size: 128m
            taskmanager.memory.framework.off-heap.size: 64m
            taskmanager.memory.jvm-metaspace.size: 256m
            taskmanager.memory.jvm-overhead.min: 64m
            taskmanager.memory.jvm-overhead.max: 64m
            """);
        Run(name, Java(Jars, [.. OpenModules, "-Dlog4j2.level=WARN", .. arguments]), ("FLINK_CONF_DIR", Folder[name]));
    }
}
