namespace Quorate.Simulation.Programs;

/// <summary>
/// A simulated process: one machine's programs from startup until a crash, with their queued continuations and their timers, which use the
/// machine's clock. A crash discards all of this, so no further continuation, finally block or timer runs.
/// </summary>
internal class ProgramRun(ProgramComputer computer) : RunQueue(computer.Name, computer.WorldThread)
{
    private readonly PriorityQueue<(Timer Timer, int Setting), (long Due, long Number)> _timers = new();
    private long _set;

    public ProgramComputer Computer => computer;

    /// <summary>The tasks that the programs returned.</summary>
    public List<Task> Roots { get; } = [];

    /// <summary>Whether this is an application that has yet to start its host.</summary>
    public virtual bool IsStarting => false;

    /// <summary>Whether this is an application that was asked to shut down.</summary>
    public virtual bool IsShuttingDown => false;

    /// <summary>When the first timer is due.</summary>
    public Instant NextDeadline
    {
        get
        {
            while (_timers.TryPeek(out var next, out var key))
            {
                if (next.Timer.Setting == next.Setting)
                    return new(key.Due);
                _timers.Dequeue();
            }
            return Instant.Never;
        }
    }

    protected override int ProcessId { get; } = (int)computer.ProcessNumber + 1;

    /// <summary>Creates a timer, which captures the current execution context.</summary>
    public ITimer NewTimer(TimerCallback callback, object? state, TimeSpan due, TimeSpan period)
    {
        var timer = new Timer(this, callback, state);
        timer.Change(due, period);
        return timer;
    }

    public void FireDue(Instant now)
    {
        while (!IsOver && NextDeadline <= now)
            _timers.Dequeue().Timer.Fire();
    }

    /// <summary>Fires the timers that are due, except those of Quorate's client.</summary>
    public void FireDueOfProgram(Instant now)
    {
        List<((Timer, int), (long, long))> held = [];
        while (!IsOver && NextDeadline <= now && _timers.TryDequeue(out var next, out var key))
            if (next.Timer.IsOfClient)
                held.Add((next, key));
            else
                next.Timer.Fire();
        _timers.EnqueueRange(held);
    }

    /// <summary>Returns the exceptions of an application's tasks that nobody has awaited so far, the oldest first.</summary>
    public virtual IEnumerable<TaskFailure> UnawaitedFailures() => [];

    /// <summary>
    /// Calls the given test or simulator function in the middle of a program's step, without treating it as that program's code.
    /// </summary>
    public virtual T Outside<T>(Func<T> function) => function();

    /// <summary>Asks an application to shut down, as SIGTERM does. Plain programs ignore it.</summary>
    public virtual void ShutDown() { }

    /// <summary>Resets the connections to other programs.</summary>
    public virtual void ResetConnections() { }

    /// <summary>Frees unmanaged resources, such as threads, after the simulation has ended.</summary>
    public virtual void Release() { }

    protected override void Posted() => computer.HasMore();

    private void Set(Timer timer, TimeSpan due) => _timers.Enqueue((timer, timer.Setting), ((computer.Now.Instant + due).Ticks, ++_set));

    /// <summary>
    /// A simulated timer. Changing it increments <c>Setting</c>, which invalidates the timer's earlier entries in the queue.
    /// </summary>
    private sealed class Timer(ProgramRun process, TimerCallback callback, object? state) : ITimer
    {
        private readonly ExecutionContext? _context = ExecutionContext.Capture();
        private TimeSpan _period;

        public int Setting { get; private set; }

        /// <summary>Whether the timer belongs to Quorate's client rather than to the program. Both use the same time provider.</summary>
        public bool IsOfClient => callback.Target?.GetType().Assembly == typeof(QuorateSession).Assembly;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            process.WorldThread.RequireWorldThread(process.Name);
            Setting++;
            _period = period;
            if (dueTime >= TimeSpan.Zero)
                process.Set(this, dueTime);
            return true;
        }

        public void Fire()
        {
            Setting++;
            if (_period > TimeSpan.Zero)
                process.Set(this, _period);
            if (_context is null)
                callback(state);
            else
                ExecutionContext.Run(_context, state => callback(state), state);
        }

        public void Dispose() => Setting++;

        public ValueTask DisposeAsync()
        {
            Setting++;
            return default;
        }
    }
}
