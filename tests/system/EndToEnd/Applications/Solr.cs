using System.Text;
using System.Text.Json.Nodes;

namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>Runs SolrCloud with one collection that has a replica on each node. The application's leader is Solr's overseer.</summary>
internal sealed class Solr(string hosts, int nodes) : Store(nodes)
{
    private static readonly string Home = Path.Combine(Tools.SolrPackage, "libexec", "apache-solr");

    // Each node needs two ports: one for HTTP, and Solr's STOP_PORT.
    private readonly int _firstPort = ServerProcess.FreePorts(2 * nodes);
    private int _aliases;

    public override string LeaderPath => "/solr/overseer_elect/election";

    /// <summary>Returns a class path with the given directories of the Solr package, the ZooKeeper client and the logger.</summary>
    public static string Jars(params string[] folders) => string.Join(
        ':', from folder in folders.Concat(["server/solr-webapp/webapp/WEB-INF/lib", "server/lib/ext"]) select $"{Home}/{folder}/*");

    protected override async Task Create()
    {
        // Start the nodes one at a time. Otherwise they would race to upload the default configuration to ZooKeeper.
        for (var node = 0; node < Nodes; node++)
        {
            Launch(node);
            await Until($"Solr's node {node} lives", async () => (await Cluster())["live_nodes"]!.AsArray().Count > node);
        }
        await Until("the collection exists", async () => (await Cluster())["collections"]!["numbers"] is not null
            || await Collections($"CREATE&name=numbers&numShards=1&replicationFactor={Nodes}&collection.configName=_default") is not null);
    }

    protected override async Task Recover()
    {
        await Until("all replicas are active", async () => (await Cluster())["collections"]!["numbers"]!["shards"]!["shard1"]!["replicas"]!
            .AsObject().Count(static replica => (string?)replica.Value!["state"] == "active") == Nodes);
        // Create an alias to check that the overseer works, since it receives that command through a queue in ZooKeeper.
        var alias = $"alias{++_aliases}";
        await Until("an alias is created", async () => await Collections($"CREATEALIAS&name={alias}&collections=numbers") is not null);
        await Until("Solr's page calls the ensemble green", async () =>
        {
            var status = (await AskJson(_firstPort, "solr/admin/zookeeper/status"))["zkStatus"]!;
            Assert.True((string?)status["status"] == "green", status.ToJsonString());
            return true;
        });
    }

    protected override void Launch(int node)
    {
        var home = Directory.CreateDirectory(Folder[NameOf(node)]).FullName;
        Run(NameOf(node), [$"{Home}/bin/solr", "start", "-f", "--force", "-z", $"{hosts}/solr", "-p", $"{_firstPort + node}"],
            ("SOLR_HOME", home), ("SOLR_LOGS_DIR", $"{home}-logs"), ("SOLR_PID_DIR", home), ("TMPDIR", Folder.Path),
            ("SOLR_HOST", "127.0.0.1"), ("STOP_PORT", $"{_firstPort + Nodes + node}"), ("ZK_CREATE_CHROOT", "true"),
            ("GC_TUNE", string.Join(' ', JavaOptions)), ("SOLR_OPTS", "-DmetricsEnabled=false -DzkConnectTimeout=240000"),
            ("SOLR_LOG_LEVEL", "WARN"), ("SOLR_ULIMIT_CHECKS", "false"), ("SOLR_SECURITY_MANAGER_ENABLED", "false"));
    }

    protected override async Task<int?> Leader()
    {
        var overseer = (string?)(await Collections("OVERSEERSTATUS"))["leader"];
        return await FirstNode(node => Task.FromResult(overseer == $"127.0.0.1:{_firstPort + node}_solr"));
    }

    protected override Task Write(int node, int record) => Update(node, "", $$"""[{"id":"{{record}}"}]""");

    protected override async Task<IEnumerable<int>> Read(int node)
    {
        await Update(node, "?commit=true", "[]");
        return Numbers(await Ask(_firstPort + node, "solr/numbers/select?q=*:*&fl=id&rows=100000&distrib=false&wt=csv&csv.header=false"));
    }

    private Task<string> Update(int node, string query, string documents) =>
        Ask(_firstPort + node, $"solr/numbers/update{query}", new StringContent(documents, Encoding.UTF8, "application/json"));

    private async Task<JsonNode> Cluster() => (await Collections("CLUSTERSTATUS"))["cluster"]!;

    private Task<JsonNode> Collections(string action) => AskJson(_firstPort + Started.First(), $"solr/admin/collections?action={action}");
}
