using Microsoft.Data.Sqlite;
using Quorate.Simulation.Timelines;
using SQLitePCL;

namespace Quorate.Simulation.Sql;

/// <summary>Which message is lost when the connection breaks.</summary>
internal enum Loss { None, Request, Answer }

/// <summary>The simulated network delays and loss for a request and its response.</summary>
/// <param name="There">The time until the request arrives.</param>
/// <param name="Back">The time that the answer takes. After a loss, the time from sending until the sender notices the loss.</param>
/// <param name="Loss">What is lost.</param>
internal readonly record struct Transit(TimeSpan There, TimeSpan Back, Loss Loss = Loss.None);

/// <summary>A SQL command that is in flight to the database, or queued there.</summary>
/// <param name="Statement">The statement whose result is returned to the application.</param>
/// <param name="Prelude">The deferred BEGIN and savepoint statements, which run before <paramref name="Statement"/>.</param>
/// <param name="Act">The request's entry in the failure report.</param>
/// <param name="LockTimeout">How long the request waits for the write lock; zero for no limit.</param>
/// <param name="Loss">What the network loses.</param>
/// <param name="Reply">Sends the answer.</param>
internal sealed record SqlRequest(
    SqlStatement Statement, Queue<SqlStatement> Prelude, TimedAct Act, TimeSpan LockTimeout, Loss Loss, Action<SqlAnswer> Reply)
{
    public bool HasArrived { get; set; }

    public bool HasWaited { get; set; }

    public bool IsTimedOut { get; set; }
}

/// <summary>A transient database error, which injected faults can cause even in correct code.</summary>
internal sealed class TransientSqlException(string message, int code) : SqliteException(message, code)
{
    public override bool IsTransient => true;

    public static TransientSqlException ConnectionLost(string database) =>
        new($"The connection to the database {database} was lost. The statement may have run.", raw.SQLITE_IOERR);

    public static TransientSqlException RolledBack(string database) =>
        new($"The database {database} rolled back this transaction after an error.", raw.SQLITE_ABORT);

    public static TransientSqlException Locked(string database) =>
        new($"The database {database} is locked: another transaction was open for the whole command timeout.", raw.SQLITE_BUSY);
}
