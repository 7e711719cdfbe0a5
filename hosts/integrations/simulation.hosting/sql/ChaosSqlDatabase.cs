using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Microsoft.Data.Sqlite;

namespace Quorate.Simulation;

/// <summary>
/// Represents a real SQLite database behind a simulated network. It starts out empty and survives machine crashes. Applications access it
/// with Microsoft.Data.Sqlite, either directly or through EF Core or Dapper. During a storm, statements can be delayed or lost, and their
/// responses can be lost.
/// </summary>
/// <remarks>
/// Resource requirements apply to transactions guarded by a <see cref="SqlFence"/>. <see cref="ChaosResource.NeverTwoActors"/> counts a
/// transaction when its guard is sent; the other requirements count it when it commits.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The end of the world releases the database.")]
public sealed class ChaosSqlDatabase : ChaosResource
{
    /// <summary>The databases of all running simulations, keyed by directory name.</summary>
    private static readonly ConcurrentDictionary<string, ChaosSqlDatabase> All = new(StringComparer.Ordinal);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorate-sql-");
    private readonly SqliteConnection _queries;

    // comparesTokens is false because SqlFence compares the tokens itself, in SQL.
    internal ChaosSqlDatabase(ChaosRun run, string name)
        : base(run, name, comparesTokens: false)
    {
        Run = run;
        Server = new(this);
        Functions = new(run, name);
        ConnectionString = new SqliteConnectionStringBuilder { DataSource = FilePath, Pooling = false, Vfs = SqliteClock.Vfs }.ToString();
        // Create the database. SQLite treats an empty file as a valid, empty database.
        File.Create(FilePath).Dispose();
        All[_folder.Name] = this;
        _queries = new(ConnectionString);
        _queries.Open();
        // Use WAL mode, so that an application's open transaction does not block the test's queries.
        Query<string>("PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; SELECT name FROM sqlite_schema;");
    }

    /// <summary>
    /// Gets the connection string for Microsoft.Data.Sqlite. The test can also use it; the test's statements run immediately and see only
    /// committed data. The test can write until the first storm or calm period begins. After that, an application may be holding the only
    /// write lock.
    /// </summary>
    public string ConnectionString { get; }

    internal ChaosRun Run { get; }

    internal SqlServer Server { get; }

    internal RandomFunctions Functions { get; }

    /// <summary>
    /// The connections that applications have opened and not closed. A crashed process's connections stay open until the simulation ends.
    /// </summary>
    internal HashSet<SqliteConnection> OpenConnections { get; } = [];

    /// <summary>The types of the EF Core contexts whose schema has been created.</summary>
    internal HashSet<Type> CreatedSchemas { get; } = [];

    /// <summary>The tables of all EF Core contexts that use the database.</summary>
    internal HashSet<(string? Schema, string Name)> ModelTables { get; } = [];

    internal bool IsDeleted => !File.Exists(FilePath);

    private string FilePath => Path.Combine(_folder.FullName, "database.db");

    /// <summary>Returns the guarded transactions for a single fenced resource, such as an order or a partition.</summary>
    /// <param name="key">The resource name that your code passes to <see cref="SqlFence.GuardAsync"/>.</param>
    public ChaosResource Key(string key)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        var name = $"{Name}/{key}";
        return Run.ResourceOf(name, () => new ChaosResource(Run, name, comparesTokens: false, this));
    }

    /// <summary>Runs a statement against the committed data on behalf of the test, and returns the first column of each row.</summary>
    /// <typeparam name="T">The type of the column, such as <see cref="string"/> or <see cref="long"/>.</typeparam>
    /// <exception cref="SqliteException">The statement failed.</exception>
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

    /// <summary>Creates a requirement that a query against the committed data returns no rows.</summary>
    /// <param name="name">The name of the requirement in reports.</param>
    /// <param name="sql">The query. Its first column describes the violation.</param>
    public Requirement NoRows(string name, string sql)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(sql);
        return Requirement.That(name, () => Query<object?>(sql) is [var first, ..] ? Describe(first) : null);

        static string Describe(object? value) => string.Create(CultureInfo.InvariantCulture, $"{value ?? "The query returned a row."}");
    }

    /// <summary>Returns the simulated database of a connection, or null if the connection is not to a simulated database.</summary>
    internal static ChaosSqlDatabase? Of(SqliteConnection connection) =>
        All.GetValueOrDefault(Path.GetFileName(Path.GetDirectoryName(connection.DataSource)) ?? "");

    // Match the message, because SQLite has no specific error code for a missing table or column.
    internal override bool IsPremature(Exception problem) =>
        problem is SqliteException && problem.Message.Contains("no such ", StringComparison.Ordinal);

    internal override void Release()
    {
        Server.Stop();
        _queries.Dispose();
        All.TryRemove(_folder.Name, out _);
        // Close leftover connections, because Windows cannot delete an open file. Dispose only the native handle, so that no application
        // code, such as an event handler, runs.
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
