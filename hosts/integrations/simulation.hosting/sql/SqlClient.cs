using System.Data;
using Microsoft.Data.Sqlite;

namespace Quorate.Simulation.Sql;

/// <summary>
/// The application's end of a simulated database connection. It sends the commands of a <see cref="SqliteConnection"/> over the simulated
/// network to a server-side <c>SqlSession</c>.
/// </summary>
/// <remarks>
/// Schema statements bypass the simulated network, as does the rest of a transaction that has changed the schema. So instances that start
/// together create the schema one at a time, and no fault can leave EF Core's migration lock held.
/// </remarks>
internal sealed class SqlClient : IDisposable
{
    private readonly ApplicationProcess _process;
    private readonly ChaosSqlDatabase _database;
    private readonly SqliteConnection _connection;
    private readonly SqlSession _session;
    private readonly UserFunctions _functions;
    private Transaction? _transaction;

    /// <summary>
    /// Whether the database has already committed, and Commit is being called only to update the SqliteTransaction object.
    /// </summary>
    private bool _isCompletingCommit;

    public SqlClient(ApplicationProcess process, ChaosSqlDatabase database, SqliteConnection connection)
    {
        (_process, _database, _connection) = (process, database, connection);
        _session = process.Outside(() => database.Server.Open(connection.ConnectionString));
        _functions = new(connection, _session.Connection);
    }

    /// <summary>Whether SQLite is substituting for the database that the application was written for, such as PostgreSQL.</summary>
    public bool IsStandIn => _process.StandInDatabases.Contains(_database);

    /// <summary>
    /// Emulates READ COMMITTED: until its first write, the new transaction takes no locks and sees other transactions' commits.
    /// </summary>
    public void UseReadCommitted() => _transaction?.AwaitsFirstWrite = true;

    /// <summary>Runs a synchronous command. Fails the run if the command would need a network round trip after startup.</summary>
    public SqliteDataReader ExecuteReader(SqliteCommand command, CommandBehavior behavior) => ToReader(Execute(command), behavior);

    public async Task<SqliteDataReader> ExecuteReaderAsync(SqliteCommand command, CommandBehavior behavior, CancellationToken cancel) =>
        ToReader(await ExecuteAsync(command, cancel), behavior);

    public async Task<int> ExecuteNonQueryAsync(SqliteCommand command, CancellationToken cancel) =>
        (await ExecuteAsync(command, cancel)).RecordsAffected;

    public async Task<object?> ExecuteScalarAsync(SqliteCommand command, CancellationToken cancel) =>
        (await ExecuteAsync(command, cancel)).Scalar;

    public async Task CommitAsync(SqliteTransaction transaction, CancellationToken cancel)
    {
        using var command = new SqliteCommand("COMMIT", _connection, transaction);
        await ExecuteAsync(command, cancel);
        _isCompletingCommit = true;
        try
        {
            transaction.Commit();
        }
        finally
        {
            _isCompletingCommit = false;
        }
    }

    /// <summary>Closes the session after its in-flight requests. Called when the connection is closed or the process exits.</summary>
    public void Dispose() => _database.Run.Deliver(TimeSpan.Zero, () =>
    {
        _session.Close();
        _database.Server.Serve(_session);
    });

    private SqlAnswer Execute(SqliteCommand command)
    {
        if (_isCompletingCommit)
            return SqlAnswer.Empty;
        var statement = Prepare(command);
        switch (statement.Kind)
        {
            // These statements return nothing, so they are sent with the next request, as other database drivers do.
            case SqlKind.Begin:
            case SqlKind.Savepoint or SqlKind.RollbackToSavepoint when _transaction is not null:
                (_transaction ??= new()).Prelude.Enqueue(statement);
                return SqlAnswer.Empty;
            case SqlKind.Rollback:
                _ = Send(statement, command.CommandTimeout);
                _transaction = null;
                return SqlAnswer.Empty;
        }
        if (!IsImmediate(statement) && !_process.MayWaitForDatabase)
            throw _process.Refuse(
                $"runs a statement synchronously, which cannot wait in simulated time and would hide races: {statement.Describe()}. Use "
                + "the asynchronous method, such as SaveChangesAsync, ToListAsync, ExecuteAsync or CommitAsync");
        return ExecuteAsync(command, statement, CancellationToken.None).GetAwaiter().GetResult();
    }

    private async Task<SqlAnswer> ExecuteAsync(SqliteCommand command, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        return await ExecuteAsync(command, Prepare(command), cancel);
    }

    private async Task<SqlAnswer> ExecuteAsync(SqliteCommand command, SqlStatement statement, CancellationToken cancel)
    {
        if (IsEarlyRead(statement))
            statement = statement with { NeedsTransaction = false };
        var answering = Send(statement, command.CommandTimeout);
        // A COMMIT or ROLLBACK sent as plain SQL ends the transaction now, whatever its outcome. With a SqliteTransaction object, wait for
        // the response instead, because the object stays open after a failed commit until it is disposed.
        if (statement.EndsTransaction && command.Transaction is null)
            _transaction = null;
        var answer = await answering.WaitAsync(cancel);
        if (answer.Error is { } error)
            throw error;
        if (answer.IsInTransaction)
            _transaction ??= new() { HasTravelled = true };
        else if (statement.NeedsTransaction)
            _transaction = null;
        if (answer.HasChangedSchema)
            _transaction?.HasChangedSchema = true;
        return answer;
    }

    /// <summary>
    /// Validates the given command's transaction, and copies the command into a statement that can be sent to the session.
    /// </summary>
    /// <exception cref="InvalidOperationException">The command lacks the transaction of its connection, or has another one.</exception>
    private SqlStatement Prepare(SqliteCommand command)
    {
        using var nothing = new SqliteCommand(";", _connection, command.Transaction);
        _process.Outside(nothing.ExecuteNonQuery);
        var statement = SqlStatement.Of(command, needsTransaction: command.Transaction is not null || _transaction is not null);
        return IsStandIn ? statement.WithSqliteFence() : statement;
    }

    /// <summary>
    /// Returns whether the given statement is a query before the first write of a READ COMMITTED transaction. Such queries run outside
    /// SQLite's transaction, so that they see other transactions' commits.
    /// </summary>
    private bool IsEarlyRead(SqlStatement statement) => _transaction is { AwaitsFirstWrite: true } && statement.IsQuery;

    private bool IsImmediate(SqlStatement statement) => statement.Kind switch
    {
        SqlKind.Schema => true,
        SqlKind.Commit when _transaction is { HasTravelled: false } => true,
        _ => _transaction is { HasChangedSchema: true },
    };

    private Task<SqlAnswer> Send(SqlStatement statement, int timeoutSeconds)
    {
        _functions.CopyNew();
        var lockTimeout = TimeSpan.FromSeconds(timeoutSeconds);
        return IsImmediate(statement) ? SendAtOnce(statement, lockTimeout) : SendOverNetwork(statement, lockTimeout);
    }

    private Task<SqlAnswer> SendAtOnce(SqlStatement statement, TimeSpan lockTimeout)
    {
        SqlAnswer? given = null;
        TaskCompletionSource<SqlAnswer>? later = null;
        var request = NewRequest(statement, lockTimeout, Loss.None, Reply);
        _process.Outside(() =>
        {
            Arrive(request);
            return request;
        });
        if (given is not null)
            return Task.FromResult(given);
        // There is no response yet, because the request is waiting for the write lock or for an earlier request. Reply completes this task
        // later.
        later = new();
        return later.Task;

        void Reply(SqlAnswer answer)
        {
            given = answer;
            if (later is not null)
                _process.Queue(() => later.SetResult(answer));
        }
    }

    private Task<SqlAnswer> SendOverNetwork(SqlStatement statement, TimeSpan lockTimeout)
    {
        var answering = new TaskCompletionSource<SqlAnswer>();
        var transit = _database.Server.DrawTransit(
            _process.Name, mayBeDisturbed: statement.Kind != SqlKind.Rollback, holdsLock: _transaction is { HasTravelled: true });
        if (!IsEarlyRead(statement))
            _transaction?.HasTravelled = true;
        else if (transit.Loss != Loss.None)
            // The lost connection aborts the transaction. Drop its deferred BEGIN, so that the session rejects its remaining statements as
            // rolled back.
            _transaction = new() { HasTravelled = true };
        var request = NewRequest(statement, lockTimeout, transit.Loss, Reply);
        _database.Run.Deliver(transit.There, () => Arrive(request));
        if (transit.Loss != Loss.None)
            Reply(SqlAnswer.Of(TransientSqlException.ConnectionLost(_database.Name)));
        return answering.Task;

        void Reply(SqlAnswer answer) => _database.Run.Deliver(transit.Back, () => _process.Queue(() => answering.SetResult(answer)));
    }

    /// <summary>Records a request for the failure report, and queues it in the session in send order.</summary>
    private SqlRequest NewRequest(SqlStatement statement, TimeSpan lockTimeout, Loss loss, Action<SqlAnswer> reply)
    {
        if (statement.Guard is { } sent)
            _transaction?.Guard = sent;
        var guard = _transaction?.Guard;
        var resource = guard is null ? _database : _database.Key(guard.Value.Resource);
        var act = resource.Begin(guard?.Token, statement.Describe());
        if (statement.Guard is not null)
            resource.CheckSender(act);
        var request = new SqlRequest(statement, TakePrelude(statement), act, lockTimeout, loss, reply);
        _session.Expect(request);
        return request;
    }

    private Queue<SqlStatement> TakePrelude(SqlStatement statement)
    {
        if (_transaction is not { } transaction || IsEarlyRead(statement))
            return [];
        // The deferred BEGIN IMMEDIATE would wait for the write lock. A rollback, or the commit of a read-only transaction, must not block,
        // so omit the BEGIN or replace it with BEGIN DEFERRED.
        Queue<SqlStatement> prelude = statement.Kind switch
        {
            SqlKind.Rollback => [],
            SqlKind.Commit when transaction.AwaitsFirstWrite => new([new("BEGIN DEFERRED", [], NeedsTransaction: false)]),
            _ => new(transaction.Prelude),
        };
        transaction.Prelude.Clear();
        transaction.AwaitsFirstWrite = false;
        return prelude;
    }

    private void Arrive(SqlRequest request)
    {
        request.HasArrived = true;
        _database.Server.Serve(_session);
    }

    private SqliteDataReader ToReader(SqlAnswer answer, CommandBehavior behavior) =>
        _process.Outside(() => answer.ToReader(_connection, behavior));

    /// <summary>The transaction that the application believes to be open.</summary>
    private sealed class Transaction
    {
        /// <summary>The BEGIN and savepoint statements that are deferred until the next request.</summary>
        public Queue<SqlStatement> Prelude { get; } = [];

        /// <summary>The most recent SqlFence guard. The failure report attributes later statements to its resource and token.</summary>
        public (string Resource, long Token)? Guard { get; set; }

        /// <summary>Whether the transaction is READ COMMITTED and has not written yet. Its BEGIN is deferred until it does.</summary>
        public bool AwaitsFirstWrite { get; set; }

        public bool HasTravelled { get; set; }

        public bool HasChangedSchema { get; set; }
    }
}
