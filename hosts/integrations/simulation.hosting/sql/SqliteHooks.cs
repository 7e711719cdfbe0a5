using System.Data;
using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Quorate.Simulation.Sql;

/// <summary>The hooks that redirect Microsoft.Data.Sqlite commands to a <see cref="SqlClient"/>, and reject other databases.</summary>
/// <remarks>All synchronous methods call ExecuteReader, including those that begin and end a transaction.</remarks>
internal sealed class SqliteHooks : HookGroup
{
    public override void Install()
    {
        // Microsoft.Data.Sqlite starts a global timer on first use. Trigger that now, outside any simulated process, so that it gets a real
        // timer.
        new SqliteConnection().Dispose();
        Before(Methods(typeof(SqliteConnection), "set_ConnectionString"), SetConnectionString);
        Before(Methods(typeof(SqliteConnection), nameof(SqliteConnection.Open)), Open);
        After(Methods(typeof(SqliteConnection), nameof(SqliteConnection.Close)), Closed);
        var begin = Methods(typeof(SqliteConnection), nameof(SqliteConnection.BeginTransaction), typeof(IsolationLevel), typeof(bool));
        Before(begin, ChooseIsolation);
        After(begin, Begun);
        Before(Methods(typeof(SqliteCommand), nameof(SqliteCommand.Prepare)), Prepare);
        Before(Methods(typeof(SqliteCommand), nameof(SqliteCommand.ExecuteReader), typeof(CommandBehavior)), ExecuteReader);
        Before(
            Methods(typeof(SqliteCommand), nameof(SqliteCommand.ExecuteReaderAsync), typeof(CommandBehavior), typeof(CancellationToken)),
            ExecuteReaderAsync);
        Before(Methods(typeof(DbCommand), nameof(DbCommand.ExecuteNonQueryAsync), typeof(CancellationToken)), ExecuteNonQueryAsync);
        Before(Methods(typeof(DbCommand), nameof(DbCommand.ExecuteScalarAsync), typeof(CancellationToken)), ExecuteScalarAsync);
        Before(Methods(typeof(DbTransaction), nameof(DbTransaction.CommitAsync)), CommitAsync);
        Before(Methods(typeof(SqliteDataReader), nameof(SqliteDataReader.GetSchemaTable)), GetSchemaTable);
        Before(Methods(typeof(SqliteConnection), nameof(SqliteConnection.BackupDatabase)), RefuseDirectAccess);
        Before(Methods(typeof(SqliteBlob), ".ctor"), RefuseDirectAccess);
    }

    public override void Test(SelfTest test)
    {
        using var connection = new SqliteConnection("Data Source=:memory:");
        test.Expect(nameof(IProcess.Refuse), () => connection.Open());
        connection.Open();
        // The async hooks need no self-test. If one were missing, its method would fall back to ExecuteReader, which rejects synchronous
        // calls.
        using var command = new SqliteCommand("SELECT 1", connection);
        test.Expect(nameof(IProcess.Refuse), () => command.ExecuteScalar());
        test.Expect(nameof(IProcess.Refuse), () => command.ExecuteNonQuery());
        test.Expect(nameof(IProcess.Refuse), () => command.ExecuteReader().Dispose());
    }

    /// <summary>Runs the setter outside the simulation, because it may wait for a lock that a thread of another test holds.</summary>
    private static bool SetConnectionString(SqliteConnection __instance, string? __0)
    {
        if (ApplicationProcess.Current is not { } process)
            return RunOriginal;
        process.Outside(() => __instance.ConnectionString = __0);
        return SkipOriginal;
    }

    private static void Open(SqliteConnection __instance)
    {
        var database = ChaosSqlDatabase.Of(__instance);
        if (database is { IsDeleted: true })
        {
            const string Advice = "Each run begins with an empty database, so remove EnsureDeleted";
            Refuse($"has deleted {database.Name}. {Advice}");
            throw new InvalidOperationException($"{database.Name} was deleted. {Advice}.");
        }
        if (database is null)
            DatabaseHooks.RefuseDatabase("SQLite");
        else if (IProcess.Current is null)
            database.Functions.AddTo(__instance);
        else
            database.OpenConnections.Add(__instance);
    }

    private static void Closed(SqliteConnection __instance)
    {
        if (IProcess.Current is not null)
            ChaosSqlDatabase.Of(__instance)?.OpenConnections.Remove(__instance);
        // A process that has exited has already closed its sessions.
        if (ApplicationProcess.Current is { IsOver: false })
            DisposeSubstitute(__instance);
    }

    private static void ChooseIsolation(SqliteConnection __instance, ref IsolationLevel __0)
    {
        if (ClientOf(__instance) is not { IsStandIn: true })
            return;
        __0 = __0 switch
        {
            IsolationLevel.Unspecified => IsolationLevel.ReadCommitted,
            IsolationLevel.Snapshot => IsolationLevel.Serializable,   // Microsoft.Data.Sqlite does not support Snapshot.
            _ => __0,
        };
    }

    private static void Begun(SqliteConnection __instance, IsolationLevel __0)
    {
        if (__0 is IsolationLevel.ReadCommitted or IsolationLevel.ReadUncommitted)
            ClientOf(__instance)?.UseReadCommitted();
    }

    /// <summary>
    /// Skips Prepare in a simulated process, because only the server-side session sees tables created in the open transaction.
    /// </summary>
    private static bool Prepare() => IProcess.Current is null;

    private static bool ExecuteReader(SqliteCommand __instance, CommandBehavior __0, ref SqliteDataReader __result)
    {
        if (ClientOf(__instance.Connection) is { } client)
        {
            __result = client.ExecuteReader(__instance, __0);
            return SkipOriginal;
        }
        if (__instance.Connection is { } connection && ChaosSqlDatabase.Of(connection) is { } database)
            SqliteClock.Now = database.Run.WallMilliseconds;
        return RunOriginal;
    }

    private static bool ExecuteReaderAsync(
        SqliteCommand __instance, CommandBehavior __0, CancellationToken __1, ref Task<SqliteDataReader> __result) =>
        Send(__instance.Connection, ref __result, client => client.ExecuteReaderAsync(__instance, __0, __1));

    private static bool ExecuteNonQueryAsync(DbCommand __instance, CancellationToken __0, ref Task<int> __result) =>
        __instance is not SqliteCommand command
        || Send(command.Connection, ref __result, client => client.ExecuteNonQueryAsync(command, __0));

    private static bool ExecuteScalarAsync(DbCommand __instance, CancellationToken __0, ref Task<object?> __result) =>
        __instance is not SqliteCommand command
        || Send(command.Connection, ref __result, client => client.ExecuteScalarAsync(command, __0));

    private static bool CommitAsync(DbTransaction __instance, CancellationToken __0, ref Task __result) =>
        __instance is not SqliteTransaction open || Send(open.Connection, ref __result, client => client.CommitAsync(open, __0));

    /// <summary>Runs GetSchemaTable outside the simulation, because it queries the local temporary table that backs the reader.</summary>
    private static bool GetSchemaTable(SqliteDataReader __instance, ref DataTable __result)
    {
        if (ApplicationProcess.Current is not { } process)
            return RunOriginal;
        __result = process.Outside(__instance.GetSchemaTable);
        return SkipOriginal;
    }

    private static void RefuseDirectAccess() => Refuse("uses SQLite without a statement, which is not simulated. Use a command");

    private static bool Send<T>(SqliteConnection? connection, ref T result, Func<SqlClient, T> send)
    {
        if (ClientOf(connection) is not { } client)
            return RunOriginal;
        result = send(client);
        return SkipOriginal;
    }

    /// <summary>
    /// Returns the current simulated process's <c>SqlClient</c> for the given connection. Returns null outside a simulated process, or if
    /// the connection is closed.
    /// </summary>
    private static SqlClient? ClientOf(SqliteConnection? connection)
    {
        if (IProcess.Current is null || connection is not { State: ConnectionState.Open })
            return null;
        // The Open hook misses an unsimulated database if the test opened the connection and passed it to the application, so check here
        // too.
        if (ChaosSqlDatabase.Of(connection) is not { } database || ApplicationProcess.Current is not { } process)
        {
            DatabaseHooks.RefuseDatabase("SQLite");
            return null;
        }
        if (process.IsOver)
            throw new InvalidOperationException($"The process that uses {database.Name} has exited.");
        if (!process.Substitutes.TryGetValue(connection, out var client))
            client = process.Substitutes[connection] = new SqlClient(process, database, connection);
        return (SqlClient)client;
    }
}
