using System.Data.Common;

namespace Quorate;

/// <summary>
/// Represents a guard that lets a SQL transaction commit only if no transaction with a higher fencing token has committed.
/// </summary>
/// <remarks>
/// The <c>quorate_fences</c> table stores the highest token for each resource. The guard writes the resource's row even if the token is
/// unchanged. As a result, the row stays locked until the transaction completes, and a transaction fails if its snapshot does not include
/// an earlier guarded transaction.
/// </remarks>
public sealed class SqlFence
{
    private readonly bool _isPostgreSql;

    private SqlFence(string createTable, string guard) => (CreateTableSql, GuardSql) = (createTable, guard);

    // The script checks for the table and takes an advisory lock, because CREATE TABLE IF NOT EXISTS alone fails if two sessions run it
    // concurrently, or if the user may not create tables.
    // A session that is sending a result is not idle, so the guard also sets tcp_user_timeout, which exists since PostgreSQL 12.
    private SqlFence(int idleMilliseconds) => (_isPostgreSql, CreateTableSql, GuardSql) = (
        true,
        """
        DO $$ BEGIN
            IF to_regclass('quorate_fences') IS NULL THEN
                PERFORM pg_advisory_xact_lock(hashtext('quorate_fences'));
                CREATE TABLE IF NOT EXISTS quorate_fences (resource text PRIMARY KEY, token bigint NOT NULL);
            END IF;
        END $$;
        """,
        $"""
        INSERT INTO quorate_fences (resource, token) VALUES (@resource, @token)
        ON CONFLICT (resource) DO UPDATE SET token = GREATEST(quorate_fences.token, excluded.token)
        RETURNING token, CASE WHEN {idleMilliseconds} > 0
            AND current_setting('idle_in_transaction_session_timeout')::interval NOT BETWEEN '1 ms' AND '{idleMilliseconds} ms'
            THEN set_config('idle_in_transaction_session_timeout', '{idleMilliseconds}', true) END,
            CASE WHEN {idleMilliseconds} > 0 AND current_setting('tcp_user_timeout', true)::int NOT BETWEEN 1 AND {idleMilliseconds}
            THEN set_config('tcp_user_timeout', '{idleMilliseconds}', true) END;
        """);

    /// <summary>
    /// Gets the guard for PostgreSQL 9.6 or later. The database aborts a guarded transaction that is idle for 10 seconds, or whose
    /// client stops reading a large result for that long, so that a paused leader does not block its successor. Use
    /// <see cref="WithIdleTimeout"/> to change this timeout.
    /// </summary>
    public static SqlFence PostgreSql { get; } = new(idleMilliseconds: 10_000);

    /// <summary>Gets the guard for SQL Server 2012 or later. Its syntax is tested, but it has not been run against SQL Server.</summary>
    // Error 2714 is ignored, because it means that another session has just created the table. MERGE needs HOLDLOCK, or two sessions could
    // both decide to insert the same row.
    public static SqlFence SqlServer { get; } = new(
        """
        BEGIN TRY
            IF OBJECT_ID(N'quorate_fences', N'U') IS NULL
                CREATE TABLE quorate_fences (resource nvarchar(450) COLLATE Latin1_General_100_BIN2 PRIMARY KEY, token bigint NOT NULL);
        END TRY
        BEGIN CATCH
            IF ERROR_NUMBER() <> 2714 THROW;
        END CATCH;
        """,
        """
        MERGE quorate_fences WITH (HOLDLOCK) AS fence
        USING (VALUES (@token)) AS sent (token) ON fence.resource = @resource
        WHEN MATCHED THEN UPDATE SET token = IIF(fence.token > sent.token, fence.token, sent.token)
        WHEN NOT MATCHED THEN INSERT (resource, token) VALUES (@resource, sent.token)
        OUTPUT inserted.token;
        """);

    /// <summary>Gets the guard for SQLite 3.35 or later.</summary>
    public static SqlFence Sqlite { get; } = new(
        "CREATE TABLE IF NOT EXISTS quorate_fences (resource TEXT NOT NULL PRIMARY KEY, token INTEGER NOT NULL);",
        """
        INSERT INTO quorate_fences (resource, token) VALUES (@resource, @token)
        ON CONFLICT (resource) DO UPDATE SET token = max(quorate_fences.token, excluded.token)
        RETURNING token;
        """);

    /// <summary>Gets the statement that creates the table if it does not exist, for use in migrations.</summary>
    public string CreateTableSql { get; }

    /// <summary>
    /// Gets the guard statement, which takes the <c>@resource</c> and <c>@token</c> parameters and returns the highest token.
    /// </summary>
    public string GuardSql { get; }

    /// <summary>
    /// Returns a guard with a different timeout for an idle or stalled client in a guarded transaction. A shorter one set on the connection
    /// still applies. SQL Server and SQLite have no such timeout, so their guards are returned unchanged.
    /// </summary>
    /// <param name="timeout">
    /// A timeout from 1 ms to 24 days, or <see cref="Timeout.InfiniteTimeSpan"/> to keep the connection's setting.
    /// </param>
    public SqlFence WithIdleTimeout(TimeSpan timeout) => timeout.TotalMilliseconds is not (-1 or (>= 1 and <= int.MaxValue))
        ? throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "Use 1 ms to 24 days, or Timeout.InfiniteTimeSpan.")
        : _isPostgreSql ? new(Math.Max(0, (int)timeout.TotalMilliseconds)) : this;

    /// <summary>Creates the table if it does not exist. Multiple processes can call this method concurrently.</summary>
    /// <param name="connection">An open connection with no active transaction.</param>
    /// <param name="cancellationToken">A token to cancel the statement.</param>
    /// <exception cref="DbException">The statement failed.</exception>
    public async Task CreateTableAsync(DbConnection connection, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connection);
        using var command = connection.CreateCommand();
        command.CommandText = CreateTableSql;
        await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc cref="Guard"/>
    public async Task GuardAsync(DbTransaction transaction, string resource, long token, CancellationToken cancellationToken = default)
    {
        using var command = GuardCommand(transaction, resource, token);
        var highest = (long)(await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false))!;
        if (highest == token)
            return;
        await transaction.RollbackAsync(CancellationToken.None).ConfigureAwait(false);
        throw new StaleFencingTokenException(resource, token, highest);
    }

    /// <summary>
    /// Checks and records a token in a transaction. Call this method before the transaction reads or writes anything. It waits for other
    /// guarded transactions on the same resource.
    /// </summary>
    /// <param name="transaction">The transaction to guard, at any isolation level.</param>
    /// <param name="resource">
    /// The case-sensitive name of the protected resource. All tokens for a resource must come from the same lock.
    /// </param>
    /// <param name="token">The fencing token of the lock or leadership.</param>
    /// <exception cref="StaleFencingTokenException">The resource has seen a higher token. The transaction was rolled back.</exception>
    /// <exception cref="DbException">The statement failed. After a serialization failure, retry the entire transaction.</exception>
    /// <exception cref="InvalidOperationException">The transaction has already completed.</exception>
    public void Guard(DbTransaction transaction, string resource, long token)
    {
        using var command = GuardCommand(transaction, resource, token);
        var highest = (long)command.ExecuteScalar()!;
        if (highest == token)
            return;
        transaction.Rollback();
        throw new StaleFencingTokenException(resource, token, highest);
    }

    private DbCommand GuardCommand(DbTransaction transaction, string resource, long token)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        ArgumentException.ThrowIfNullOrEmpty(resource);
        // Reading IsolationLevel makes Npgsql throw if the transaction has completed. The null check below is not enough: Npgsql still
        // returns the connection, so the guard would run outside the transaction.
        _ = transaction.IsolationLevel;
        var command = transaction.Connection?.CreateCommand()
            ?? throw new InvalidOperationException($"Cannot guard '{resource}': the transaction has ended. Begin a new transaction.");
        command.Transaction = transaction;
        command.CommandText = GuardSql;
        Add("@resource", resource);
        Add("@token", token);
        return command;

        void Add(string name, object value)
        {
            var parameter = command.CreateParameter();
            parameter.ParameterName = name;
            parameter.Value = value;
            command.Parameters.Add(parameter);
        }
    }
}
