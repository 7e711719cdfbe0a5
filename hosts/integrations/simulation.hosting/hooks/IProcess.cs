using Microsoft.Extensions.Logging;

namespace Quorate.Simulation.Hooks;

/// <summary>A simulated process. This interface is the runtime hooks' only access to the simulator.</summary>
internal interface IProcess
{
    /// <summary>The process whose code runs on this thread. If it is null, the hooks run the original methods.</summary>
    [field: ThreadStatic]
    static IProcess? Current { get; set; }

    /// <summary>The name of the simulated machine.</summary>
    string Name { get; }

    int Id { get; }

    /// <summary>The environment variables that the process has in addition to the real ones.</summary>
    Dictionary<string, string> Variables { get; }

    /// <summary>The simulated machine's wall clock and monotonic clock. Timestamps are in <see cref="TimeSpan"/> ticks.</summary>
    TimeProvider Clock { get; }

    /// <summary>Maps the runtime's timers, HTTP handlers and SQLite connections to their simulated replacements in this process.</summary>
    Dictionary<object, IDisposable> Substitutes { get; }

    ulong NextRandom();

    void Queue(Action work);

    IDisposable StartTimer(Action callback, TimeSpan due, TimeSpan period);

    ValueTask<Stream> ConnectAsync(DnsEndPoint server, CancellationToken cancellationToken);

    /// <summary>
    /// Blocks the caller in simulated time until the given task completes. Fails the run if the caller is not allowed to block.
    /// </summary>
    void Block(Task until);

    void Exit(int code);

    /// <summary>Notes that the process has begun to build a generic host.</summary>
    void BuildsHost();

    /// <summary>Records a faulted task, so that its exception can be reported if the application never observes it.</summary>
    void TaskFailed(Task task);

    /// <summary>Records a log message from any logging library.</summary>
    /// <param name="level">The log level.</param>
    /// <param name="exception">The logged exception, or null.</param>
    /// <param name="text">Formats the message lazily, because few runs need the text.</param>
    void Logged(LogLevel level, Exception? exception, Func<string> text);

    /// <summary>
    /// Fails the run because the application did something that cannot be simulated. Returns the exception for the caller to throw.
    /// </summary>
    /// <param name="what">The unsupported action and its remedy, worded to follow "it" in the failure message.</param>
    Exception Refuse(string what);
}
