using System.Globalization;

namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// Runs Kafka brokers in ZooKeeper mode, with one topic replicated on all of them. The application's leader is the Kafka controller.
/// </summary>
internal sealed class Kafka(string hosts, int nodes) : Store(nodes)
{
    private static readonly string Jars = Solr.Jars("cross-dc-manager/lib", "modules/cross-dc/lib", "server/lib");

    private readonly int _firstPort = ServerProcess.FreePorts(nodes), _clientPort = ServerProcess.FreePort();
    private int _topics;

    public override string LeaderPath => "/kafka/controller";

    protected override async Task Create()
    {
        LaunchAll();
        await Compile("KafkaClient", Jars);
        var brokers = string.Join(',', Started.Select(node => $"127.0.0.1:{_firstPort + node}"));
        Run("client", Java(Jars, "KafkaClient", $"{_clientPort}", brokers));
        await Call("create/numbers");
    }

    protected override async Task Recover()
    {
        // Create and delete a topic to check that the controller can still use ZooKeeper, which both operations require.
        await Call($"create/topic{++_topics}");
        await Call($"delete/topic{_topics}");
        await Call("inSync");
    }

    protected override void Launch(int node) => Run(NameOf(node), Java(Jars, "-Dlog4j2.level=WARN", "kafka.Kafka", Folder.Write(
        $"{NameOf(node)}.properties", $"""
        broker.id={node}
        listeners=PLAINTEXT://127.0.0.1:{_firstPort + node}
        log.dirs={Folder[NameOf(node)]}
        zookeeper.connect={hosts}/kafka
        zookeeper.connection.timeout.ms=240000
        min.insync.replicas={Nodes / 2 + 1}
        auto.create.topics.enable=false
        log.cleaner.enable=false
        log.index.size.max.bytes=65536
        num.io.threads=2
        num.network.threads=1
        """)));

    protected override async Task<int?> Leader() =>
        int.Parse(await Ask(_clientPort, "controller"), CultureInfo.InvariantCulture) is >= 0 and var node ? node : null;

    protected override Task Write(int node, int record) => Ask(_clientPort, $"write/{record}");

    protected override async Task<IEnumerable<int>> Read(int node) => Numbers(await Ask(_clientPort, "read"));

    private Task Call(string path) => Until($"Kafka's client says true to {path}", async () => await Ask(_clientPort, path) == "true");
}
