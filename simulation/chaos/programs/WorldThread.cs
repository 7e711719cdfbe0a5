namespace Quorate.Simulation.Programs;

/// <summary>The thread of a world, shared by all its programs.</summary>
internal sealed class WorldThread
{
    private static readonly TimeSpan PoolTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan NameTimeout = TimeSpan.FromMilliseconds(200);

    private Escape? _escape, _escapeOfDescription;

    /// <summary>The managed id of the thread that may run simulated code. It changes while control is handed to a helper thread.</summary>
    public int Id { get; set; } = Environment.CurrentManagedThreadId;

    /// <summary>Whether the caller runs on another thread.</summary>
    public bool IsElsewhere => Environment.CurrentManagedThreadId != Id;

    /// <summary>The computer whose program runs now, or null.</summary>
    public ProgramComputer? Current { get; set; }

    /// <summary>Whether a computer runs an application. Other threads read it.</summary>
    public bool HasApplications { get; set; }

    /// <summary>The first escape detected in this world.</summary>
    /// <remarks>
    /// With applications, escapes from the test's own code are ignored, because it may use libraries such as EF Core that clean up on the
    /// thread pool.
    /// </remarks>
    public Escape? Escape => Volatile.Read(ref _escape) ?? (HasApplications ? null : Volatile.Read(ref _escapeOfDescription));

    /// <summary>Whether the run has ended, so that later escapes are ignored.</summary>
    public bool IsOver { get; set; }

    /// <summary>The executed steps of all programs, to compare two runs, or null.</summary>
    public List<ProgramTurn>? Turns { get; init; }

    /// <summary>Records code that runs on another thread or returns from one. It can be called on any thread.</summary>
    public void Escaped(Escape escape) => Record(ref _escape, escape);

    /// <summary>Records that the test's own code has escaped to another thread. It can be called on any thread.</summary>
    public void DescriptionEscaped(Escape escape) => Record(ref _escapeOfDescription, escape);

    /// <summary>Waits briefly for the escaped code to reveal its method name, for the report.</summary>
    public void AwaitName() => SpinWait.SpinUntil(() => Escape is not { Method: null }, NameTimeout);

    /// <summary>
    /// Waits until the thread pool has started all earlier work, so that programs that left the simulation are detected there. It waits
    /// twice, since the work that started first may be detected last.
    /// </summary>
    public void AwaitPool()
    {
        for (var round = 0; round < 2 && Escape is null; round++)
        {
            var begun = new ManualResetEventSlim();   // not disposed, since the pool may use it after the timeout
            using (ExecutionContext.SuppressFlow())
                ThreadPool.UnsafeQueueUserWorkItem(static begun => begun.Set(), begun, preferLocal: false);
            begun.Wait(PoolTimeout);
        }
    }

    /// <summary>Throws if the caller runs on another thread.</summary>
    public void RequireWorldThread(string program)
    {
        if (!IsElsewhere)
            return;
        Escaped(Programs.Escape.Here(program));
        throw new InvalidOperationException(
            $"{program} runs outside the simulation thread. Do not use ConfigureAwait(false) or "
            + "Task.Run, and use computer.Time for all delays.");
    }

    private void Record(ref Escape? first, Escape escape)
    {
        // The first escape counts. A later one replaces it only if it adds the missing name of the method.
        if (!IsOver && Interlocked.CompareExchange(ref first, escape, null) is { Method: null } unnamed && escape.Method is not null)
            Interlocked.CompareExchange(ref first, escape, unnamed);
    }
}

/// <summary>A step of a program.</summary>
internal readonly record struct ProgramTurn(Times.TrueTime At, int Node, int Steps);
