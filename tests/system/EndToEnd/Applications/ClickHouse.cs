namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// Runs two ClickHouse servers with a ReplicatedMergeTree table. The application's leader is the replica that assigns merges.
/// </summary>
internal sealed class ClickHouse(string hosts) : Store(nodes: 2)
{
    // Each node needs three ports: HTTP, inter-replica traffic, and the native protocol. A replica never becomes active without the native
    // port.
    private readonly int _firstPort = ServerProcess.FreePorts(6);

    public override string LeaderPath => "/clickhouse/numbers/leader_election";

    /// <summary>ClickHouse opens a new session whenever it loses its connection.</summary>
    public override bool KeepsSessions => false;

    protected override async Task Create()
    {
        Folder.Write("users.xml", """
            <yandex>
              <profiles><default/></profiles>
              <quotas><default/></quotas>
              <users><default>
                <password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
              </default></users>
            </yandex>
            """);
        LaunchAll();
        foreach (var node in Started)
            await Until("the table exists", async () => await Query(node, $"""
                CREATE TABLE IF NOT EXISTS numbers (n UInt64) ENGINE = ReplicatedMergeTree('/clickhouse/numbers', '{node}') ORDER BY n
                """) == "");
    }

    protected override async Task Recover()
    {
        foreach (var node in Started)
            await Until($"replica {node} takes writes, and both are active", async () =>
                await Query(node, "SELECT is_readonly, is_session_expired, active_replicas FROM system.replicas") == "0\t0\t2\n");
    }

    protected override void Launch(int node)
    {
        var members = hosts.Split(',').Select(static host => $"<node><host>127.0.0.1</host><port>{host.Split(':')[1]}</port></node>");
        Run(NameOf(node), [Tools.ClickHouse!, "--config-file=" + Folder.Write($"{NameOf(node)}.xml", $"""
            <yandex>
              <logger><level>warning</level><console>1</console></logger>
              <listen_host>127.0.0.1</listen_host>
              <http_port>{_firstPort + node}</http_port>
              <interserver_http_host>127.0.0.1</interserver_http_host>
              <interserver_http_port>{_firstPort + 2 + node}</interserver_http_port>
              <tcp_port>{_firstPort + 4 + node}</tcp_port>
              <path>{Folder[NameOf(node)]}/</path>
              <users_config>users.xml</users_config>
              <mark_cache_size>10000000</mark_cache_size>
              <zookeeper>{string.Concat(members)}</zookeeper>
            </yandex>
            """)]);
    }

    protected override Task<int?> Leader() => FirstNode(async node => await Query(node, "SELECT is_leader FROM system.replicas") == "1\n");

    protected override Task Write(int node, int record) => Query(node, $"INSERT INTO numbers VALUES ({record})");

    protected override async Task<IEnumerable<int>> Read(int node) => Numbers(await Query(node, "SELECT n FROM numbers"));

    private Task<string> Query(int node, string sql) => Ask(_firstPort + node, "", new StringContent(sql));
}
