using Microsoft.Extensions.Logging;

namespace Quorate.Simulation.Hooks;

/// <summary>A simulated process. This is all that the hooks know of the simulator.</summary>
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

    /// <summary>The clocks. A timestamp counts the ticks of a <see cref="TimeSpan"/>.</summary>
    TimeProvider Clock { get; }

    /// <summary>Maps the runtime's timers, HTTP handlers and SQLite connections to their simulated replacements in this process.</summary>
    Dictionary<object, IDisposable> Substitutes { get; }

    ulong NextRandom();

    void Queue(Action work);

    IDisposable StartTimer(Action callback, TimeSpan due, TimeSpan period);

    ValueTask<Stream> ConnectAsync(DnsEndPoint server, CancellationToken cancellationToken);

    /// <summary>Blocks the caller in simulated time until a task completes. Fails the run if the caller may not block.</summary>
    void Block(Task until);

    void Exit(int code);

    /// <summary>Notes that the process has begun to build a generic host.</summary>
    void BuildsHost();

    /// <summary>Notes a task that has ended with an exception.</summary>
    void TaskFailed(Task task);

    /// <summary>Records a log message from any logging library.</summary>
    /// <param name="level">The level of the line.</param>
    /// <param name="exception">The exception of the line, or null.</param>
    /// <param name="text">Formats the message lazily, because few runs need the text.</param>
    void Logged(LogLevel level, Exception? exception, Func<string> text);

    /// <summary>Fails the run for something that cannot be simulated, and returns the exception for the caller.</summary>
    /// <param name="what">The unsupported action and its remedy, worded to follow "it" in the failure message.</param>
    Exception Refuse(string what);
}
