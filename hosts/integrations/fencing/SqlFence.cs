using System.Data.Common;

namespace Quorate;

/// <summary>A guard that lets a SQL transaction commit only if no transaction with a higher fencing token has committed.</summary>
/// <remarks>
/// The table <c>quorate_fences</c> has a row with the highest token of each resource. The guard writes that row, also if the token is the
/// same. So the row is locked until the transaction ends, and a transaction whose snapshot lacks an earlier guarded transaction fails.
/// </remarks>
public sealed class SqlFence
{
    private readonly bool _isPostgreSql;

    private SqlFence(string createTable, string guard) => (CreateTableSql, GuardSql) = (createTable, guard);

    // IF NOT EXISTS alone fails if two sessions run it at once, or if the user may not create tables.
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
            THEN set_config('idle_in_transaction_session_timeout', '{idleMilliseconds}', true) END;
        """);

    /// <summary>
    /// The guard for PostgreSQL 9.6 or newer. The database ends a guarded transaction that is idle for 10 s, so that a paused leader does
    /// not block its successor. <see cref="WithIdleTimeout"/> changes that time.
    /// </summary>
    public static SqlFence PostgreSql { get; } = new(idleMilliseconds: 10_000);

    /// <summary>The guard for SQL Server 2012 or newer. Its syntax is tested, but it has not run on a SQL Server.</summary>
    // Error 2714: another session has just created the table. Without HOLDLOCK, two sessions can both decide to insert the row.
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

    /// <summary>The guard for SQLite 3.35 or newer.</summary>
    public static SqlFence Sqlite { get; } = new(
        "CREATE TABLE IF NOT EXISTS quorate_fences (resource TEXT NOT NULL PRIMARY KEY, token INTEGER NOT NULL);",
        """
        INSERT INTO quorate_fences (resource, token) VALUES (@resource, @token)
        ON CONFLICT (resource) DO UPDATE SET token = max(quorate_fences.token, excluded.token)
        RETURNING token;
        """);

    /// <summary>The statement that creates the table if it does not exist, for a migration.</summary>
    public string CreateTableSql { get; }

    /// <summary>The statement of the guard, with the parameters <c>@resource</c> and <c>@token</c>. It returns the highest token.</summary>
    public string GuardSql { get; }

    /// <summary>
    /// Returns a guard with another limit on the time between the statements of a guarded transaction. A shorter limit of the connection
    /// stays. SQL Server and SQLite have no such limit, so their guards return themselves.
    /// </summary>
    /// <param name="timeout">From 1 ms to 24 days; <see cref="Timeout.InfiniteTimeSpan"/> leaves the connection's setting alone.</param>
    public SqlFence WithIdleTimeout(TimeSpan timeout) => timeout.TotalMilliseconds is not (-1 or (>= 1 and <= int.MaxValue))
        ? throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "Use 1 ms to 24 days, or Timeout.InfiniteTimeSpan.")
        : _isPostgreSql ? new(Math.Max(0, (int)timeout.TotalMilliseconds)) : this;

    /// <summary>Creates the table if it does not exist. Several programs can call this at the same time.</summary>
    /// <param name="connection">An open connection without a transaction.</param>
    /// <param name="cancellationToken">Cancels the statement.</param>
    /// <exception cref="DbException">The statement has failed.</exception>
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
    /// Checks and records a token in a transaction. Call it before the transaction reads or writes. It waits for other guarded
    /// transactions of the resource.
    /// </summary>
    /// <param name="transaction">Your transaction, at any isolation level.</param>
    /// <param name="resource">The name of what the lock protects, case-sensitive. All its tokens must come from the same lock.</param>
    /// <param name="token">The fencing token of the lock or leadership.</param>
    /// <exception cref="StaleFencingTokenException">The resource has seen a higher token. The transaction was rolled back.</exception>
    /// <exception cref="DbException">The statement has failed. After a serialization failure, retry the whole transaction.</exception>
    /// <exception cref="InvalidOperationException">The transaction has ended.</exception>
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
        // Npgsql keeps the connection of an ended transaction, and would run the guard outside of it. This property throws in that case.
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
