namespace Quorate.Simulation.Programs;

/// <summary>
/// Identifies the simulation thread, on which all programs of a run must execute, and records code that escapes to another thread.
/// </summary>
internal sealed class WorldThread
{
    private static readonly TimeSpan PoolTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan NameTimeout = TimeSpan.FromMilliseconds(200);

    private Escape? _escape, _escapeOfDescription;

    /// <summary>The managed id of the thread that may run simulated code. It changes while control is handed to a helper thread.</summary>
    public int Id { get; set; } = Environment.CurrentManagedThreadId;

    /// <summary>Whether the caller is running on a thread other than the simulation thread.</summary>
    public bool IsElsewhere => Environment.CurrentManagedThreadId != Id;

    /// <summary>The computer whose program runs now, or null.</summary>
    public ProgramComputer? Current { get; set; }

    /// <summary>
    /// Whether any machine runs a whole application (<c>RunApplication</c>). Other threads, such as the watchdog, also read this.
    /// </summary>
    public bool HasApplications { get; set; }

    /// <summary>The first report of code that ran outside the simulation thread, or null if there is none.</summary>
    /// <remarks>
    /// With applications, escapes from the test's own code are ignored, because it may use libraries such as EF Core that clean up on the
    /// thread pool.
    /// </remarks>
    public Escape? Escape => Volatile.Read(ref _escape) ?? (HasApplications ? null : Volatile.Read(ref _escapeOfDescription));

    /// <summary>Whether the run has ended, so that later escapes are ignored.</summary>
    public bool IsOver { get; set; }

    /// <summary>
    /// A record of when each machine ran, used to find where two runs of a seed diverge. Null if this run is not compared with another.
    /// </summary>
    public List<ProgramTurn>? Turns { get; init; }

    /// <summary>
    /// Records that a program has run outside the simulation thread, or was resumed from another thread. It can be called on any thread.
    /// </summary>
    public void Escaped(Escape escape) => Record(ref _escape, escape);

    /// <summary>Records that the test's own code has escaped to another thread. It can be called on any thread.</summary>
    public void DescriptionEscaped(Escape escape) => Record(ref _escapeOfDescription, escape);

    /// <summary>
    /// If the recorded escape does not name the offending method, waits briefly for the other thread to report an escape that does.
    /// </summary>
    public void AwaitName() => SpinWait.SpinUntil(() => Escape is not { Method: null }, NameTimeout);

    /// <summary>
    /// Waits until the thread pool has started all work queued so far, because user code that escaped to the pool is detected only once it
    /// runs. It queues a marker item and waits for it twice, since an item that was dequeued before the first marker may not have reported
    /// its escape yet.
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

    /// <summary>Records an escape and throws if the caller is not on the simulation thread.</summary>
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

/// <summary>One scheduling turn of a simulated machine: when it ran, and how many messages and continuations it processed.</summary>
internal readonly record struct ProgramTurn(Times.TrueTime At, int Node, int Steps);
