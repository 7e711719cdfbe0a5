using System.Globalization;

namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>Runs two PostgreSQL servers under Patroni, with synchronous replication. The application's leader is the primary.</summary>
internal sealed class Patroni(string hosts) : Store(nodes: 2)
{
    /// <summary>SIGQUIT: PostgreSQL stops without a checkpoint, as in a crash, but frees its shared memory.</summary>
    private const int Quit = 3;

    /// <summary>
    /// A command prefix that switches to the postgres user if the tests run as root, because PostgreSQL refuses to run as root.
    /// </summary>
    private static readonly string[] AsUser =
        Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] : [];

    // Each node needs two ports: one for PostgreSQL and one for Patroni's REST API.
    private readonly int _firstPort = ServerProcess.FreePorts(4);

    public override string LeaderPath => "/service/numbers/leader";

    protected override async Task Create()
    {
        if (Environment.IsPrivilegedProcess)
            await Script.Run(new("chown", ["postgres", Folder.Path]), Cancel);
        LaunchAll();
        await Recover();
        await Until("the table exists", async () =>
            await Query((await Leader())!.Value, "CREATE TABLE IF NOT EXISTS numbers (n int)") is not null);
    }

    protected override Task Recover() => Until("there are a primary and a synchronous standby", async () =>
    {
        var primary = (await Leader())!.Value;
        await Ask(_firstPort + 2 + (1 - primary), "synchronous");
        return await Query(primary, "SELECT sync_state FROM pg_stat_replication") == "sync\n";
    });

    protected override void Launch(int node) => Run(NameOf(node), [.. AsUser, Tools.Patroni!, Folder.Write($"{NameOf(node)}.yml", $$"""
        scope: numbers
        name: {{NameOf(node)}}
        zookeeper: { hosts: "{{hosts}}" }
        restapi: { listen: "127.0.0.1:{{_firstPort + 2 + node}}", connect_address: "127.0.0.1:{{_firstPort + 2 + node}}" }
        watchdog: { mode: "off" }
        bootstrap:
          initdb: [data-checksums, no-sync, { auth: trust }, { locale: C }]
          dcs:
            ttl: 20
            loop_wait: 4
            retry_timeout: 8
            synchronous_mode: true
            synchronous_mode_strict: true
            postgresql: { use_pg_rewind: true }
        postgresql:
          listen: 127.0.0.1:{{_firstPort + node}}
          connect_address: 127.0.0.1:{{_firstPort + node}}
          data_dir: {{Folder[NameOf(node)]}}
          bin_dir: {{Tools.PostgreSqlFolder}}
          pgpass: {{Folder[$"{NameOf(node)}.pgpass"]}}
          authentication: { superuser: { username: postgres }, replication: { username: replicator } }
          parameters: { unix_socket_directories: "", shared_buffers: 16MB }
        """)], ("HOME", Folder.Path));

    /// <summary>
    /// Kills Patroni and PostgreSQL, as if their machine had failed. PostgreSQL needs its own signal, because it is not in Patroni's
    /// process tree.
    /// </summary>
    protected override async Task Kill(int node)
    {
        await base.Kill(node);
        var file = Folder[$"{NameOf(node)}/postmaster.pid"];
        if (!File.Exists(file))
            return;
        Signals.Send(int.Parse(File.ReadLines(file).First(), CultureInfo.InvariantCulture), Quit);
        await Until("PostgreSQL has ended", () => !File.Exists(file));
    }

    protected override Task<int?> Leader() =>
        FirstNode(async node => (string?)(await AskJson(_firstPort + 2 + node, "patroni"))["role"] is "master" or "primary");

    protected override Task Write(int node, int record) => Query(node, $"INSERT INTO numbers VALUES ({record})");

    protected override async Task<IEnumerable<int>> Read(int node) => Numbers(await Query(node, "SELECT n FROM numbers"));

    /// <summary>
    /// Runs a SQL statement with psql. A slow statement is never cancelled in the server, because cancelling a commit that waits for the
    /// synchronous standby makes it report success without being replicated.
    /// </summary>
    private async Task<string> Query(int node, string sql)
    {
        string[] arguments = ["-XAqt", "-h", "127.0.0.1", "-p", $"{_firstPort + node}", "-U", "postgres", "-c", sql];
        var (exit, output) = await Script.Run(new($"{Tools.PostgreSqlFolder}/psql", arguments), Cancel, TimeSpan.FromSeconds(30));
        Assert.True(exit == 0, output);
        return string.Concat(output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line + "\n"));
    }
}
