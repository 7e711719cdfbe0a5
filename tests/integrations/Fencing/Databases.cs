using System.Diagnostics;
using Microsoft.Data.Sqlite;
using Npgsql;

[assembly: AssemblyFixture(typeof(Quorate.Tests.Integrations.Fencing.Databases))]

namespace Quorate.Tests.Integrations.Fencing;

/// <summary>
/// A fixture that creates test databases, each either a SQLite file or a schema in a real PostgreSQL server. The server starts on first
/// use.
/// </summary>
public sealed class Databases : IAsyncDisposable
{
    public const string PostgreSql = "PostgreSQL", Sqlite = "SQLite";

    private readonly TempFolder _files = new();
    private readonly string _cluster = Path.Combine(Path.GetTempPath(), $"quorate-test-{Guid.NewGuid():n}");
    private readonly Lazy<Task<int>> _port;

    public Databases() => _port = new(Start);

    /// <summary>Creates a database with an empty <c>ledger</c> table and, optionally, the table of fencing tokens.</summary>
    internal async Task<Database> Create(string kind, bool hasFences = true)
    {
        var name = $"test_{Guid.NewGuid():n}";
        Database database = new(SqlFence.Sqlite, SqliteFactory.Instance, $"Data Source={_files[name]};Pooling=false;Default Timeout=180");
        if (kind == PostgreSql)
        {
            Tools.NeedPostgreSql();
            database = new(SqlFence.PostgreSql, NpgsqlFactory.Instance, $"Host=127.0.0.1;Port={await _port.Value};Username=postgres;"
                + $"Search Path={name};Application Name={name};Timeout=180;Command Timeout=180;GSS Encryption Mode=Disable");
            await database.Query($"CREATE SCHEMA {name}");
        }
        await database.Query("CREATE TABLE ledger (entry text PRIMARY KEY)");
        if (hasFences)
            await database.Query(database.Fence.CreateTableSql);
        return database;
    }

    public async ValueTask DisposeAsync()
    {
        _files.Dispose();
        if (!_port.IsValueCreated)
            return;
        await Run("pg_ctl", "stop", "--mode=immediate");
        Directory.Delete(_cluster, recursive: true);
    }

    private async Task<int> Start()
    {
        await Run("initdb", "--auth=trust", "--username=postgres", "--no-sync", "--no-locale", "--encoding=UTF8");
        var port = ServerProcess.FreePort();
        await Run("pg_ctl", "start", "--timeout=180", $"--log={_cluster}/log", $"--options=-h 127.0.0.1 -p {port} -k '' -N 200 -F");
        return port;
    }

    private async Task Run(string program, params string[] arguments)
    {
        // PostgreSQL refuses to run as root.
        string[] user = Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] : [];
        string[] command = [.. user, Path.Combine(Tools.PostgreSqlFolder!, program), $"--pgdata={_cluster}", .. arguments];
        var (exit, output) = await Script.Run(new ProcessStartInfo(command[0], command[1..]) { WorkingDirectory = "/" }, default);
        Assert.True(exit == 0, output);
    }
}
