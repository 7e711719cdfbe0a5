using Microsoft.Extensions.Logging;

namespace Quorate.Simulation.Hooks;

/// <summary>A simulated process. This is all that the hooks know of the simulator.</summary>
internal interface IProcess
{
    /// <summary>The process whose code runs on this thread. Where it is null, each hook leaves its method as it is.</summary>
    [field: ThreadStatic]
    static IProcess? Current { get; set; }

    /// <summary>The name of the computer.</summary>
    string Name { get; }

    int Id { get; }

    /// <summary>The environment variables that the process has in addition to the real ones.</summary>
    Dictionary<string, string> Variables { get; }

    /// <summary>The clocks. A timestamp counts the ticks of a <see cref="TimeSpan"/>.</summary>
    TimeProvider Clock { get; }

    /// <summary>The objects that do the work of the runtime's timers and HTTP handlers in this process.</summary>
    Dictionary<object, IDisposable> Substitutes { get; }

    ulong NextRandom();

    void Queue(Action work);

    IDisposable StartTimer(Action callback, TimeSpan due, TimeSpan period);

    ValueTask<Stream> ConnectAsync(DnsEndPoint server, CancellationToken cancellationToken);

    /// <summary>Blocks the caller in simulated time until a task has ended, or refuses to.</summary>
    void Block(Task until);

    void Exit(int code);

    /// <summary>Notes that the process has begun to build a generic host.</summary>
    void BuildsHost();

    /// <summary>Notes a task that has ended with an exception.</summary>
    void TaskFailed(Task task);

    /// <summary>Notes a line of any log.</summary>
    /// <param name="level">The level of the line.</param>
    /// <param name="exception">The exception of the line, or null.</param>
    /// <param name="text">Formats the line. Few runs need the text.</param>
    void Logged(LogLevel level, Exception? exception, Func<string> text);

    /// <summary>Fails the run for something that cannot be simulated, and returns the exception for the caller.</summary>
    /// <param name="what">What the process does and what would help, as the rest of a sentence that begins with "it".</param>
    Exception Refuse(string what);
}
