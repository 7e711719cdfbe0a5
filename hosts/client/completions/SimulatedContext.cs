namespace Quorate;

/// <summary>The synchronization context of a simulation, whose code must stay on the simulator's thread.</summary>
/// <remarks>
/// Outside a simulation, the client never resumes on its caller's context or task scheduler, whose thread may be blocked waiting for the
/// reply, or may have exited. In client code that is shared with the simulator, every await is therefore configured with
/// <see cref="IsSimulated"/>.
/// </remarks>
internal abstract class SimulatedContext : SynchronizationContext
{
    /// <summary>Whether the caller runs in a simulation.</summary>
    public static bool IsSimulated => Current is SimulatedContext;

    /// <summary>
    /// The transport of the simulated application that runs on this thread, or null. Such an application has no synchronization context,
    /// and passes no transport to its clients.
    /// </summary>
    [field: ThreadStatic]
    public static ClientTransport? SimulatedTransport { get; set; }

    /// <summary>The simulated process that runs the code. A simulated application gets both values from the environment.</summary>
    public abstract (string MachineName, int Id) Process { get; }
}
