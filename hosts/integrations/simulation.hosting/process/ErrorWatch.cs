using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging;

namespace Quorate.Simulation.Applications;

/// <summary>
/// Decides which non-fatal exceptions fail the test. See hosts/docs/dotnet/chaos-tests.md#when-an-exception-fails-the-test.
/// </summary>
/// <remarks>
/// Kestrel and leader services only log exceptions, and faulted tasks only store them, so a successful retry would hide a bug.
/// </remarks>
internal sealed class ErrorWatch(ApplicationProcess process, ChaosApplication application)
{
    private const string Advice = "\nIf this exception is not a bug, declare it with ExpectException.";

    private const string DriverAdvice =
        "\nThe simulated database is SQLite, which this driver cannot open. For EF Core, call UseDbContext. "
        + "Otherwise, take your connections from a service, and replace it in ConfigureServices with one that opens a SqliteConnection "
        + "and uses SqlFence.Sqlite.";

    /// <summary>
    /// How long HTTP and socket errors are tolerated after a call to an instance that was not running. One such call can cause later
    /// errors, through retries or through services that call each other.
    /// </summary>
    private static readonly TimeSpan EarlyCallAftermath = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long after fault injection (a storm) ends that logged errors are still blamed on the faults. After that they fail the run,
    /// unless they come from a failed network or database call.
    /// </summary>
    private static readonly TimeSpan StormAftermath = TimeSpan.FromMinutes(1);

    /// <summary>
    /// These libraries start no background work, so an unobserved task from them means that the application missed an await.
    /// </summary>
    private static readonly string[] DataLibraries = ["Microsoft.EntityFrameworkCore", "Dapper", "Quorate.Simulation.Sql"];

    private static readonly ConditionalWeakTable<Assembly, UserCode> UserCodeOfTests = [];

    private readonly List<(Task Task, TaskFailure Failure)> _failedTasks = [];

    private ChaosRun Run => application.Run;

    /// <summary>Records a call to an instance that is not up, so that the resulting errors are not reported as bugs.</summary>
    public void CalledTooEarly() => Run.LastEarlyCall = Run.Now;

    /// <summary>
    /// Logs a probe error to the given logger, and fails the run if this class does not see it, because real errors would go unnoticed too.
    /// </summary>
    public void RequireVisible(ILogger logger)
    {
        var probe = new Probe();
        logger.Log(LogLevel.Critical, default, probe.Message, probe, static (text, _) => text);
        if (!probe.IsSeen)
            throw process.Refuse(
                $"logs to {logger.GetType().Name}, where the test cannot see its errors. Its container must keep the ILoggerFactory and "
                + "the ILogger<T> from its service collection");
    }

    /// <summary>Decides whether an exception that was logged as an error fails the run.</summary>
    public void Logged(Exception problem)
    {
        if (problem is Probe probe)
            probe.IsSeen = true;
        if (problem is Probe || ReportOtherDriver(problem) || IsExcused(problem))
            return;
        if (IsProgrammingError(problem))
            process.Computer.Fail(problem, Advice);
        else if (!Run.HasHadFault)
            process.Computer.Fail(problem, $"\nIt logged this error before any fault was injected.{Advice}");
        else if (Run.TimeSinceStorm >= StormAftermath && !Causes(problem).Any(IsFailedCall))
            process.Computer.Fail(problem, $"\nIt logged this error after a minute without faults.{Advice}");
    }

    /// <summary>
    /// Fails the run, and returns true, if the driver of another database has rejected its connection string. Declaring that exception
    /// would only let an application pass that never reaches its database.
    /// </summary>
    public bool ReportOtherDriver(Exception problem)
    {
        var isOfOtherDriver = Causes(problem).OfType<ArgumentException>().SelectMany(TypesOnStack)
            .Where(static type => type.IsSubclassOf(typeof(DbConnectionStringBuilder)) || type.IsSubclassOf(typeof(DbConnection)))
            .Any(static type => type.Assembly != typeof(SqliteConnection).Assembly);
        if (isOfOtherDriver)
            process.Computer.Fail(problem, DriverAdvice);
        return isOfOtherDriver;
    }

    public void TaskFailed(Task task)
    {
        if (process.IsOver || SuspendedCode.UnobservedOf(task).LastOrDefault() is not { } problem)
            return;
        // Ignore network and database errors once faults have been injected. Correct code may stop awaiting a call, for example after a
        // timeout, and a fault may then fail the abandoned task.
        var isLeftCall = Run.HasHadFault && Causes(problem).Any(IsFailedCall);
        if (!isLeftCall && !IsExcused(problem))
            _failedTasks.Add((task, new(process.Name, Run.Now, problem)));
    }

    /// <inheritdoc cref="ProgramRun.UnawaitedFailures"/>
    public IEnumerable<TaskFailure> UnawaitedFailures() => _failedTasks
        .Where(failed => SuspendedCode.UnobservedOf(failed.Task).Any() && IsFromUserCode(failed.Failure.Problem))
        .Select(static failed => failed.Failure);

    /// <summary>Fails the run if a process that exits normally has an unobserved faulted task.</summary>
    public void ReportUnawaitedFailure()
    {
        if (UnawaitedFailures().FirstOrDefault() is { } failure)
            process.Computer.World.Checkers.Report("Exception", failure.Describe(), failure.At);
    }

    /// <summary>
    /// Discards the tasks that faulted shortly before the process exited, because it might have awaited them had it kept running.
    /// </summary>
    public void ProcessEnded() => _failedTasks.RemoveAll(failed => Run.Now - failed.Failure.At < TaskFailure.Patience);

    /// <summary>Returns the given exception and all its inner exceptions, recursively.</summary>
    private static IEnumerable<Exception> Causes(Exception problem) => problem switch
    {
        AggregateException all => all.InnerExceptions.SelectMany(Causes).Prepend(problem),
        { InnerException: { } inner } => Causes(inner).Prepend(problem),
        _ => [problem],
    };

    /// <summary>Returns whether an exception indicates a bug, regardless of injected faults.</summary>
    private static bool IsProgrammingError(Exception problem) => problem switch
    {
        AggregateException all => all.InnerExceptions.Any(IsProgrammingError),
        TargetInvocationException { InnerException: { } inner } => IsProgrammingError(inner),
        _ => problem is NullReferenceException or IndexOutOfRangeException or KeyNotFoundException or InvalidCastException
            or ArgumentException or ArithmeticException or NotImplementedException,
    };

    private static bool IsFailedCall(Exception problem) => ProgramComputer.IsCausedByFault(problem)
        || problem is HttpRequestException or IOException or SocketException or TimeoutException or OperationCanceledException
            or TransientSqlException;

    private bool IsExcused(Exception problem) => Causes(problem).Any(cause => application.Expects(cause) || IsEarlyCall(cause));

    private bool IsEarlyCall(Exception problem) => problem switch
    {
        HttpRequestException or SocketException => Run.LastEarlyCall is { } last && Run.Now - last < EarlyCallAftermath,
        // During warm-up, connections fail because the cluster is still electing its first leader.
        ConnectionLossException => process.Computer.World.Phase == Phase.WarmUp,
        _ => false,
    };

    // Only unobserved exceptions from the application's code or its database calls count as bugs. Other libraries may leave faulted tasks
    // unobserved, as they do in production.
    private bool IsFromUserCode(Exception problem)
    {
        var userCode = UserCodeOfTests.GetValue(Run.TestAssembly, static test => new(test, trusted: []));
        return TypesOnStack(problem).Any(type => type.Assembly == application.Assembly || userCode.Has(type) || IsOfDataLibrary(type));
    }

    private static IEnumerable<Type> TypesOnStack(Exception problem) =>
        new StackTrace(problem).GetFrames().Select(static frame => frame.GetMethod()?.DeclaringType).OfType<Type>();

    private static bool IsOfDataLibrary(Type type) =>
        type.Namespace is { } space && DataLibraries.Any(library => space.StartsWith(library, StringComparison.Ordinal));

    /// <summary>A marker exception that <see cref="RequireVisible"/> logs to verify that logged errors are intercepted.</summary>
    public sealed class Probe() : Exception("Quorate checks that it sees this log.")
    {
        public bool IsSeen { get; set; }
    }
}
