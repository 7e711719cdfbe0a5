using Microsoft.Data.Sqlite;
using Quorate.Simulation.Timelines;
using SQLitePCL;

namespace Quorate.Simulation.Sql;

/// <summary>The database's end of a connection. It runs requests in the order in which they were sent, outside of all processes.</summary>
/// <remarks>It has a SQLite connection of its own, because a request can arrive after its sender has closed or crashed.</remarks>
internal sealed class SqlSession : IDisposable
{
    private const int BusySnapshot = raw.SQLITE_BUSY | (2 << 8);

    /// <summary>A command timeout that fails immediately instead of waiting for a lock in real time. Zero would wait forever.</summary>
    private const int NoWait = -1;

    private readonly ChaosSqlDatabase _database;
    private readonly Queue<SqlRequest> _requests = [];

    /// <summary>
    /// The fencing token checks that have passed in the open transaction, by resource. They are reported to their resources on commit.
    /// </summary>
    private readonly Dictionary<ChaosResource, TimedAct> _guards = [];

    private bool _isClosed, _hasCommitted;

    public SqlSession(ChaosSqlDatabase database, string connectionString)
    {
        _database = database;
        var options = new SqliteConnectionStringBuilder(connectionString) { Pooling = false, Cache = SqliteCacheMode.Private };
        Connection = new(options.ToString());
        Connection.Open();
        raw.sqlite3_exec(Connection.Handle, "PRAGMA synchronous = OFF");
        raw.sqlite3_set_authorizer(Connection.Handle, (delegate_authorizer)Authorize, null);
        raw.sqlite3_commit_hook(Connection.Handle, Committing, null);
    }

    public SqliteConnection Connection { get; }

    public bool IsFinished => _isClosed && _requests.Count == 0;

    private bool IsInTransaction => raw.sqlite3_get_autocommit(Connection.Handle) == 0;

    /// <summary>
    /// Queues a request at the moment it is sent, to preserve send order. It runs once it and all earlier requests have arrived.
    /// </summary>
    public void Expect(SqlRequest request) => _requests.Enqueue(request);

    /// <summary>Marks the session to close once its pending requests have run. Closing rolls back any open transaction.</summary>
    public void Close() => _isClosed = true;

    /// <summary>Runs the requests that have arrived. Returns false if one of them must wait for the write lock.</summary>
    public bool TryRunRequests()
    {
        while (_requests.TryPeek(out var request) && request.HasArrived)
        {
            if (TryRun(request) is not { } answer)
            {
                StartTimeout(request);
                return false;
            }
            _requests.Dequeue();
            Finish(request, answer);
        }
        return true;
    }

    public void Dispose() => Connection.Dispose();

    private void StartTimeout(SqlRequest request)
    {
        if (request.HasWaited || request.LockTimeout <= TimeSpan.Zero)
            return;
        request.HasWaited = true;
        _database.Run.Deliver(request.LockTimeout, () =>
        {
            request.IsTimedOut = true;
            if (_requests.TryPeek(out var first) && ReferenceEquals(first, request))
                _database.Server.Serve(this);
        });
    }

    /// <summary>Returns the answer to a request, or null if the request must wait.</summary>
    private SqlAnswer? TryRun(SqlRequest request)
    {
        if (request.Loss == Loss.Request)
            return SqlAnswer.Empty;
        if (request.IsTimedOut)
            return SqlAnswer.Of(TransientSqlException.Locked(_database.Name));
        for (; request.Prelude.TryPeek(out var statement); request.Prelude.Dequeue())
        {
            var answer = TryRun(statement);
            if (answer is not { Error: null })
                return answer;
        }
        return TryRun(request.Statement);
    }

    private SqlAnswer? TryRun(SqlStatement statement)
    {
        var wasInTransaction = IsInTransaction;
        if (!wasInTransaction && statement.Kind == SqlKind.Rollback)
            return SqlAnswer.Empty;
        // Reject the remaining statements of a rolled-back transaction, which would otherwise autocommit.
        if (!wasInTransaction && statement.NeedsTransaction)
            return SqlAnswer.Of(TransientSqlException.RolledBack(_database.Name));
        if (statement.Kind == SqlKind.RollbackToSavepoint)
            _guards.Clear();
        try
        {
            return statement.Kind == SqlKind.Schema ? ExecuteSchema(statement) : Execute(statement);
        }
        catch (SqliteException busy) when (busy is { SqliteErrorCode: raw.SQLITE_BUSY, SqliteExtendedErrorCode: not BusySnapshot })
        {
            // Another session holds the write lock, so this command is retried later. It has written nothing, but roll back any transaction
            // that it began, because the retry runs BEGIN again.
            if (!wasInTransaction)
                RollBack();
            return null;
        }
        catch (Exception error)
        {
            return SqlAnswer.Of(error);
        }
    }

    private SqlAnswer ExecuteSchema(SqlStatement statement)
    {
        var version = new SqlStatement("PRAGMA schema_version", [], NeedsTransaction: false);
        var before = Execute(version).Scalar;
        return Execute(statement) with { HasChangedSchema = !Equals(Execute(version).Scalar, before) };
    }

    private SqlAnswer Execute(SqlStatement statement)
    {
        using var command = new SqliteCommand(statement.Text, Connection) { CommandTimeout = NoWait };
        command.Parameters.AddRange(statement.Parameters);
        using var reader = command.ExecuteReader();
        return SqlAnswer.Read(reader) with { IsInTransaction = IsInTransaction };
    }

    private void Finish(SqlRequest request, SqlAnswer answer)
    {
        var hasCommitted = _hasCommitted;
        _hasCommitted = false;
        Record(request, answer);
        if (request.Statement.Kind == SqlKind.Commit && request.Act.IsAccepted)
            foreach (var (key, guard) in _guards)
                key.Arrive(guard with { What = request.Act.What });
        if (request.Loss == Loss.None)
            request.Reply(answer);
        else
            RollBack();
        if (!IsInTransaction)
            _guards.Clear();
        if (hasCommitted)
            _database.Run.CheckInvariants(request.Act);
    }

    private void Record(SqlRequest request, SqlAnswer answer)
    {
        var act = request.Act;
        var guard = request.Statement.Guard;
        var isStale = guard is not null && !Equals(answer.Scalar, guard.Value.Token);
        act.Arrived = _database.Run.Now;
        act.IsLost = request.Loss == Loss.Request;
        act.IsAccepted = !act.IsLost && !isStale && answer.Error is null;
        act.IsRoutine = guard is not null || request.Statement.Kind == SqlKind.Rollback;
        if (answer.Error is { } error)
            act.Remark = $": {error.Message}";
        else if (request.Loss == Loss.Answer)
            act.Remark = ", but the response was lost";
        if (guard is not null && act.IsAccepted)
            _guards[_database.Key(guard.Value.Resource)] = act;
        _database.Run.Acted(act.Who, act.Token ?? 0, act.What, $"{act.Who} sends {act.What} to {act.Resource}{act.Remark}");
    }

    private void RollBack()
    {
        if (IsInTransaction)
            raw.sqlite3_exec(Connection.Handle, "ROLLBACK");
    }

    private int Committing(object state)
    {
        _hasCommitted = true;
        return raw.SQLITE_OK;
    }

    /// <summary>Ignores PRAGMAs that would make SQLite wait in real time or block readers.</summary>
    private static int Authorize(object state, int action, utf8z name, utf8z value, utf8z database, utf8z trigger)
    {
        if (action != raw.SQLITE_PRAGMA)
            return raw.SQLITE_OK;
        return (name.utf8_to_string().ToUpperInvariant(), value.utf8_to_string()?.ToUpperInvariant()) switch
        {
            ("JOURNAL_MODE", not (null or "WAL")) => raw.SQLITE_IGNORE,
            ("BUSY_TIMEOUT" or "SYNCHRONOUS" or "LOCKING_MODE", not null) => raw.SQLITE_IGNORE,
            _ => raw.SQLITE_OK,
        };
    }
}
