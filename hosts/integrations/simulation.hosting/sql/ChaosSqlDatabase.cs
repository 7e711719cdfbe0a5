using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Microsoft.Data.Sqlite;

namespace Quorate.Simulation;

/// <summary>
/// A real SQLite database behind a simulated network. It is empty when the world begins, and outlives the crashes of computers. An
/// application uses it with Microsoft.Data.Sqlite, directly or through EF Core or Dapper. During a storm its statements can be late, be
/// lost, or lose their answer.
/// </summary>
/// <remarks>
/// The requirements of a resource cover the transactions that a <see cref="SqlFence"/> guards. Such a transaction counts for
/// <see cref="ChaosResource.NeverTwoActors"/> when its guard is sent, and for the others when it commits.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The end of the world releases the database.")]
public sealed class ChaosSqlDatabase : ChaosResource
{
    /// <summary>The databases of all worlds that run now, by the name of their folder.</summary>
    private static readonly ConcurrentDictionary<string, ChaosSqlDatabase> All = new(StringComparer.Ordinal);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorate-sql-");
    private readonly SqliteConnection _queries;

    // The fence compares the tokens, in the database.
    internal ChaosSqlDatabase(ChaosRun run, string name)
        : base(run, name, comparesTokens: false)
    {
        Run = run;
        Server = new(this);
        Functions = new(run, name);
        ConnectionString = new SqliteConnectionStringBuilder { DataSource = FilePath, Pooling = false, Vfs = SqliteClock.Vfs }.ToString();
        // An empty file is an empty database.
        File.Create(FilePath).Dispose();
        All[_folder.Name] = this;
        _queries = new(ConnectionString);
        _queries.Open();
        // With a write-ahead log, a transaction that is open keeps no reader waiting.
        Query<string>("PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; SELECT name FROM sqlite_schema;");
    }

    /// <summary>
    /// The connection string for Microsoft.Data.Sqlite. The test can use it too: its own statements run at once, and see committed data
    /// only. It can write until the first storm or calm begins. Later, an application may hold the only write lock.
    /// </summary>
    public string ConnectionString { get; }

    internal ChaosRun Run { get; }

    internal SqlServer Server { get; }

    internal RandomFunctions Functions { get; }

    /// <summary>The connections that applications have not closed. Those of a crashed process stay open until the world ends.</summary>
    internal HashSet<SqliteConnection> OpenConnections { get; } = [];

    /// <summary>The types of the EF Core contexts whose schema has been created.</summary>
    internal HashSet<Type> CreatedSchemas { get; } = [];

    /// <summary>The tables of all EF Core contexts that use the database.</summary>
    internal HashSet<(string? Schema, string Name)> ModelTables { get; } = [];

    internal bool IsDeleted => !File.Exists(FilePath);

    private string FilePath => Path.Combine(_folder.FullName, "database.db");

    /// <summary>Returns the guarded transactions of one resource of the fence, such as an order or a partition.</summary>
    /// <param name="key">The name that your code passes to <see cref="SqlFence.GuardAsync"/> as the resource.</param>
    public ChaosResource Key(string key)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        var name = $"{Name}/{key}";
        return Run.ResourceOf(name, () => new ChaosResource(Run, name, comparesTokens: false, this));
    }

    /// <summary>Runs a statement of the test on the committed data, and returns the first column of its rows.</summary>
    /// <typeparam name="T">The type of the column, such as <see cref="string"/> or <see cref="long"/>.</typeparam>
    /// <exception cref="SqliteException">The statement has failed.</exception>
    public IReadOnlyList<T> Query<T>(string sql)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(sql);
        using var command = new SqliteCommand(sql, _queries);
        using var reader = command.ExecuteReader();
        var values = new List<T>();
        do
            while (reader.Read())
                values.Add(reader.IsDBNull(0) && default(T) is null ? default! : reader.GetFieldValue<T>(0));
        while (reader.NextResult());
        return values;
    }

    /// <summary>Creates the requirement that a query of the committed data finds no rows.</summary>
    /// <param name="name">The name of the requirement in reports.</param>
    /// <param name="sql">The query. Its first column says what is wrong.</param>
    public Requirement NoRows(string name, string sql)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(sql);
        return Requirement.That(name, () => Query<object?>(sql) is [var first, ..] ? Describe(first) : null);

        static string Describe(object? value) => string.Create(CultureInfo.InvariantCulture, $"{value ?? "The query has found a row."}");
    }

    /// <summary>Returns the simulated database of a connection, or null if the connection leads to another one.</summary>
    internal static ChaosSqlDatabase? Of(SqliteConnection connection) =>
        All.GetValueOrDefault(Path.GetFileName(Path.GetDirectoryName(connection.DataSource)) ?? "");

    // SQLite has no code for a missing table or column.
    internal override bool IsPremature(Exception problem) =>
        problem is SqliteException && problem.Message.Contains("no such ", StringComparison.Ordinal);

    internal override void Release()
    {
        Server.Stop();
        _queries.Dispose();
        All.TryRemove(_folder.Name, out _);
        // Windows cannot delete an open file. Closing only the handle runs no code of the application.
        foreach (var connection in OpenConnections)
            connection.Handle?.Dispose();
        try
        {
            _folder.Delete(recursive: true);
        }
        catch (IOException) when (OperatingSystem.IsWindows())
        {
            // An undisposed reader or a virus scanner still has the file open. A leftover temporary file must not fail the test.
        }
    }
}
