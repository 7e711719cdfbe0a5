using System.Data.Common;
using Microsoft.SqlServer.TransactSql.ScriptDom;
using Npgsql;
using IsolationLevel = System.Data.IsolationLevel;

namespace Quorate.Tests.Integrations.Fencing;

/// <summary>Tests SQL fencing: a transaction never commits after one that has a higher fencing token for the same resource.</summary>
[Slow]
public sealed class SqlFenceTests(Databases databases)
{
    // These tokens are equal as doubles, so the tests fail if a token is ever converted to floating point.
    private const long Old = 1L << 60, New = Old + 1;

    public static MatrixTheoryData<IsolationLevel, bool> Races =>
        new([IsolationLevel.ReadCommitted, IsolationLevel.RepeatableRead, IsolationLevel.Serializable], [false, true]);

    [Theory, InlineData(Databases.PostgreSql), InlineData(Databases.Sqlite)]
    public async Task A_write_is_rejected_only_if_its_resource_has_seen_a_higher_token(string kind)
    {
        var database = await databases.Create(kind);
        await database.Write(Old, "a");
        await database.Write(New, "b");
        var stale = await Assert.ThrowsAsync<StaleFencingTokenException>(() => database.Write(Old, "stale"));
        Assert.Equal(("ledger", Old, New), (stale.Resource, stale.Token, stale.HighestToken));
        await database.Write(New, "c");
        await database.Write(Old, "d", resource: "Ledger");
        Assert.Equal(["a", "b", "c", "d"], await database.Entries());
    }

    [Theory, InlineData(Databases.PostgreSql, false), InlineData(Databases.PostgreSql, true), InlineData(Databases.Sqlite, true)]
    public async Task A_transaction_with_a_stale_token_cannot_commit_or_retry_GuardAsync(string kind, bool isAsync)
    {
        var database = await databases.Create(kind);
        await database.Write(New, "new");
        await using var connection = await database.Open();
        await using var transaction = await connection.BeginTransactionAsync(Cancel);
        await Database.Execute(transaction, "DELETE FROM ledger");
        if (isAsync)
            await Assert.ThrowsAsync<StaleFencingTokenException>(() => database.Fence.GuardAsync(transaction, "ledger", Old, Cancel));
        else
            Assert.Throws<StaleFencingTokenException>(() => database.Fence.Guard(transaction, "ledger", Old));
        await Assert.ThrowsAsync<InvalidOperationException>(() => transaction.CommitAsync(Cancel));
        await Assert.ThrowsAsync<InvalidOperationException>(() => database.Fence.GuardAsync(transaction, "ledger", New, Cancel));
        Assert.Equal(["new"], await database.Entries());
    }

    [Theory, MemberData(nameof(Races))]
    public async Task A_higher_token_waits_for_a_running_transaction_and_never_uses_a_stale_snapshot(IsolationLevel level, bool hasRow) =>
        Assert.Equal(level == IsolationLevel.ReadCommitted ? "passes" : "retries", await Race(level, hasRow, Old, New));

    [Theory, MemberData(nameof(Races))]
    public async Task A_stale_token_fails_when_it_races_with_the_commit_of_a_higher_token(IsolationLevel level, bool hasRow) =>
        Assert.Equal(level == IsolationLevel.ReadCommitted ? "is refused" : "retries", await Race(level, hasRow, New, Old));

    [Fact]
    public async Task The_PostgreSQL_idle_timeout_aborts_the_transaction_of_a_paused_leader()
    {
        var database = await databases.Create(Databases.PostgreSql);
        await using var connection = await database.Open();
        await using var paused = await connection.BeginTransactionAsync(Cancel);
        await Database.Execute(paused, "INSERT INTO ledger VALUES ('stale')");
        await database.Fence.WithIdleTimeout(TimeSpan.FromMilliseconds(200)).GuardAsync(paused, "ledger", Old, Cancel);
        await database.Write(New, "new");
        await Assert.ThrowsAnyAsync<NpgsqlException>(() => paused.CommitAsync(Cancel));
        Assert.Equal(["new"], await database.Entries());
    }

    [Fact]
    public async Task A_leader_that_stops_reading_a_large_result_does_not_block_its_successor()
    {
        var database = await databases.Create(Databases.PostgreSql);
        await using var connection = await database.Open();
        await connection.BeginTransactionAsync(Cancel);
        // Only the TCP timeout may end the transaction.
        await using var command = new NpgsqlCommand(
            $"{database.Fence.WithIdleTimeout(TimeSpan.FromSeconds(1)).GuardSql} SET LOCAL idle_in_transaction_session_timeout = 0; "
            + "SELECT repeat('x', 1000) FROM generate_series(1, 100000)", (NpgsqlConnection)connection);
        command.Parameters.AddWithValue("resource", "ledger");
        command.Parameters.AddWithValue("token", Old);
        var rows = await command.ExecuteReaderAsync(Cancel);
        await database.Write(New, "new");
        await Assert.ThrowsAnyAsync<NpgsqlException>(rows.CloseAsync);
    }

    [Fact]
    public async Task Terminating_the_backend_frees_the_row_of_a_leader_that_is_paused_in_COPY()
    {
        var database = await databases.Create(Databases.PostgreSql);
        await using var connection = (NpgsqlConnection)await database.Open();
        var paused = await connection.BeginTransactionAsync(Cancel);
        await database.Fence.GuardAsync(paused, "ledger", Old, Cancel);
        var import = await connection.BeginBinaryImportAsync("COPY ledger FROM STDIN (FORMAT BINARY)", Cancel);
        var successor = database.Write(New, "new");
        await database.AssertWaits(successor);
        await database.Query($"SELECT pg_terminate_backend({connection.ProcessID})");
        await successor;
        await Assert.ThrowsAnyAsync<NpgsqlException>(() => import.CompleteAsync(Cancel).AsTask());
    }

    [Theory]
    [InlineData("0", null, "10000"), InlineData("60000", null, "10000"), InlineData("9000", null, "9000"), InlineData("0", -1, "0")]
    public Task GuardAsync_sets_a_TCP_timeout_for_its_transaction_only(string ofConnection, int? milliseconds, string expected) =>
        AssertSetInTransaction("tcp_user_timeout", ofConnection, milliseconds, expected);

    [Theory]
    [InlineData("0", null, "10s"), InlineData("1h", null, "10s"), InlineData("9s", null, "9s")]
    [InlineData("0", 120_000, "2min"), InlineData("0", -1, "0"), InlineData("1h", -1, "1h")]
    public Task GuardAsync_sets_an_idle_timeout_for_its_transaction_only(string ofConnection, int? milliseconds, string expected) =>
        AssertSetInTransaction("idle_in_transaction_session_timeout", ofConnection, milliseconds, expected);

    [Fact]
    public async Task CreateTableAsync_succeeds_when_another_connection_creates_the_table_concurrently()
    {
        var database = await databases.Create(Databases.PostgreSql, hasFences: false);
        await using DbConnection first = await database.Open(), second = await database.Open();
        await using var transaction = await first.BeginTransactionAsync(Cancel);
        await Database.Execute(transaction, database.Fence.CreateTableSql);
        var creating = database.Fence.CreateTableAsync(second, Cancel);
        await database.AssertWaits(creating);
        await transaction.CommitAsync(Cancel);
        await creating;
    }

    [Fact]
    public void The_statements_for_SQL_Server_have_the_syntax_of_version_2012()
    {
        Assert.IsType<TryCatchStatement>(Parse(SqlFence.SqlServer.CreateTableSql));
        Assert.IsType<MergeStatement>(Parse(SqlFence.SqlServer.GuardSql));

        static TSqlStatement Parse(string sql)
        {
            var script = (TSqlScript)new TSql110Parser(initialQuotedIdentifiers: true).Parse(new StringReader(sql), out var errors);
            Assert.Empty(errors.Select(static error => error.Message));
            return Assert.Single(Assert.Single(script.Batches).Statements);
        }
    }

    private async Task AssertSetInTransaction(string setting, string ofConnection, int? milliseconds, string expected)
    {
        var database = await databases.Create(Databases.PostgreSql);
        var fence = milliseconds is { } limit ? database.Fence.WithIdleTimeout(TimeSpan.FromMilliseconds(limit)) : database.Fence;
        await using var connection = await database.Open();
        await using var command = connection.CreateCommand();
        command.CommandText = $"SET {setting} = '{ofConnection}'";
        await command.ExecuteNonQueryAsync(Cancel);
        command.CommandText = $"SHOW {setting}";
        // Cover both paths: GuardAsync inserts the token row in the first round, and updates it in the second.
        for (var round = 0; round < 2; round++)
        {
            await using var transaction = await connection.BeginTransactionAsync(Cancel);
            await fence.GuardAsync(transaction, "ledger", New, Cancel);
            Assert.Equal(expected, await command.ExecuteScalarAsync(Cancel));
            await transaction.CommitAsync(Cancel);
            Assert.Equal(ofConnection, await command.ExecuteScalarAsync(Cancel));
        }
    }

    /// <summary>
    /// Checks <paramref name="arrivingToken"/> in one transaction while another transaction with <paramref name="runningToken"/> is open.
    /// Then commits the open transaction, and returns the outcome of the check.
    /// </summary>
    private async Task<string> Race(IsolationLevel level, bool hasRow, long runningToken, long arrivingToken)
    {
        var database = await databases.Create(Databases.PostgreSql);
        if (hasRow)
            await database.Write(Old, "earlier");
        await using DbConnection first = await database.Open(), second = await database.Open();
        await using var arriving = await second.BeginTransactionAsync(level, Cancel);
        await using var running = await first.BeginTransactionAsync(level, Cancel);
        await database.Fence.WithIdleTimeout(Timeout.InfiniteTimeSpan).GuardAsync(running, "ledger", runningToken, Cancel);
        var guard = database.Fence.GuardAsync(arriving, "ledger", arrivingToken, Cancel);
        await database.AssertWaits(guard);
        await running.CommitAsync(Cancel);
        return await Record.ExceptionAsync(() => guard) switch
        {
            null => "passes",
            StaleFencingTokenException => "is refused",
            PostgresException { SqlState: PostgresErrorCodes.SerializationFailure } => "retries",
            var other => other.ToString(),
        };
    }
}
