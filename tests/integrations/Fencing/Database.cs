using System.Data.Common;

namespace Quorate.Tests.Integrations.Fencing;

/// <summary>A SQL database that belongs to one test. It has a table named <c>ledger</c>.</summary>
internal sealed record Database(SqlFence Fence, DbProviderFactory Driver, string ConnectionString)
{
    /// <summary>A SQL fragment to put after FROM, which selects this test's PostgreSQL sessions.</summary>
    public const string Sessions = "pg_stat_activity WHERE application_name = current_setting('application_name')";

    public static async Task Execute(DbTransaction transaction, string sql)
    {
        await using var command = transaction.Connection!.CreateCommand();
        (command.Transaction, command.CommandText) = (transaction, sql);
        await command.ExecuteNonQueryAsync(Cancel);
    }

    public DbConnection Connection()
    {
        var connection = Driver.CreateConnection()!;
        connection.ConnectionString = ConnectionString;
        return connection;
    }

    public async Task<DbConnection> Open()
    {
        var connection = Connection();
        await connection.OpenAsync(Cancel);
        return connection;
    }

    /// <summary>Runs a statement. Returns the first column of its rows.</summary>
    public async Task<List<string>> Query(string sql)
    {
        await using var connection = await Open();
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        await using var rows = await command.ExecuteReaderAsync(Cancel);
        return [.. rows.Cast<DbDataRecord>().Select(static row => $"{row[0]}")];
    }

    public Task<List<string>> Entries() => Query("SELECT entry FROM ledger ORDER BY entry");

    /// <summary>Inserts a ledger row in a transaction that first checks the given fencing token.</summary>
    public async Task Write(long token, string entry, string resource = "ledger")
    {
        await using var connection = await Open();
        await using var transaction = await connection.BeginTransactionAsync(Cancel);
        await Fence.GuardAsync(transaction, resource, token, Cancel);
        await Execute(transaction, $"INSERT INTO ledger VALUES ('{entry}')");
        await transaction.CommitAsync(Cancel);
    }

    /// <summary>
    /// Waits until the given operation is blocked on a PostgreSQL lock. Fails the test if the operation completes instead.
    /// </summary>
    public async Task AssertWaits(Task operation)
    {
        await Until(async () =>
            operation.IsCompleted || (await Query($"SELECT pid FROM {Sessions} AND wait_event_type = 'Lock'")).Count > 0);
        Assert.False(operation.IsCompleted, $"The operation did not wait. {operation.Exception}");
    }
}
