namespace Quorate.Simulation.Programs;

/// <summary>
/// Runs the continuations of simulated async code in order, on the simulation thread. It provides that code's SynchronizationContext and
/// TaskScheduler.
/// </summary>
/// <remarks>After <c>End</c>, no continuation runs any more, as on a machine that has lost power.</remarks>
internal class RunQueue(string name, WorldThread thread)
{
    /// <summary>
    /// Tags simulated code with its queue. The value flows with the ExecutionContext, so if the change handler sees it on another thread,
    /// the code has escaped the simulation.
    /// </summary>
    private static readonly AsyncLocal<RunQueue?> Origin = new(Moved);

    private readonly Queue<(SendOrPostCallback Callback, object? State)> _ready = new(), _urgent = new();

    public string Name { get; } = name;

    public WorldThread WorldThread { get; } = thread;

    /// <summary>The id of the simulated process that runs the code.</summary>
    protected virtual int ProcessId => 0;

    private Scheduler OwnScheduler => field ??= new(this);

    /// <summary>Whether a continuation is ready to run.</summary>
    public bool HasWork => !IsOver && _ready.Count + _urgent.Count > 0;

    public bool IsOver { get; private set; }

    /// <summary>Ends the queue. No queued or later continuation runs.</summary>
    public virtual void End() => IsOver = true;

    /// <summary>Queues a continuation. Urgent continuations run before all others.</summary>
    public void Post(SendOrPostCallback callback, object? state, bool isUrgent = false)
    {
        if (WorldThread.IsElsewhere)
        {
            WorldThread.Escaped(Escape.Back(Name, state));
            return;
        }
        if (IsOver)
            return;
        var queue = isUrgent ? _urgent : _ready;
        queue.Enqueue((callback, state));
        Posted();
    }

    /// <summary>Runs a function with the context and the scheduler of this queue.</summary>
    public virtual void Enter(Action what)
    {
        var before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new TurnContext(this));
        try
        {
            var turn = new Task(what, TaskCreationOptions.DenyChildAttach);
            turn.RunSynchronously(OwnScheduler);
            turn.GetAwaiter().GetResult();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    /// <summary>
    /// Starts the given async code, and tags its ExecutionContext with this queue so that a move to another thread is detected. Call this
    /// within <see cref="Enter"/>.
    /// </summary>
    public Task Begin(Func<Task> code)
    {
        Origin.Value = this;
        return code();
    }

    /// <summary>Runs the next continuation. Returns false if there is none.</summary>
    public bool RunNext() => RunNext(_urgent.Count > 0 ? _urgent : _ready);

    /// <summary>Runs the next continuation that is not urgent. Returns false if there is none.</summary>
    public bool RunNextOrdinary() => RunNext(_ready);

    private bool RunNext(Queue<(SendOrPostCallback Callback, object? State)> queue)
    {
        if (IsOver || !queue.TryDequeue(out var next))
            return false;
        RunStep(next.Callback, next.State);
        return true;
    }

    /// <summary>Runs a dequeued continuation under a new synchronization context.</summary>
    protected virtual void RunStep(SendOrPostCallback callback, object? state)
    {
        SynchronizationContext.SetSynchronizationContext(new TurnContext(this));
        callback(state);
    }

    private void Run(SendOrPostCallback callback, object? state)
    {
        WorldThread.RequireWorldThread(Name);
        callback(state);
    }

    /// <summary>Called when a continuation was added.</summary>
    protected virtual void Posted() { }

    private static void Moved(AsyncLocalValueChangedArgs<RunQueue?> change)
    {
        if (change is not { ThreadContextChanged: true, CurrentValue: { WorldThread: { IsOver: false, IsElsewhere: true } thread } queue })
            return;
        if (queue is ProgramRun)
            thread.Escaped(Escape.Here(queue.Name));
        else
            thread.DescriptionEscaped(Escape.Here(queue.Name));
    }

    /// <summary>
    /// A synchronization context that is created anew for each continuation, which forces .NET to post every awaiter's continuation to the
    /// queue. With one shared context, .NET would run the continuations of a completed task inline, deep in the stack of other code and
    /// without this queue's task scheduler.
    /// </summary>
    private sealed class TurnContext(RunQueue queue) : SimulatedContext
    {
        public override (string MachineName, int Id) Process => (queue.Name, queue.ProcessId);

        public override SynchronizationContext CreateCopy() => this;

        public override void Post(SendOrPostCallback d, object? state) => queue.Post(d, state);

        public override void Send(SendOrPostCallback d, object? state) => queue.Run(d, state);
    }

    /// <summary>Adds tasks that are started without an explicit scheduler to the queue.</summary>
    private sealed class Scheduler(RunQueue queue) : TaskScheduler
    {
        public override int MaximumConcurrencyLevel => 1;

        protected override void QueueTask(Task task) => queue.Post(_ => TryExecuteTask(task), null);

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) =>
            !taskWasPreviouslyQueued && !queue.WorldThread.IsElsewhere && TryExecuteTask(task);

        protected override IEnumerable<Task> GetScheduledTasks() => [];
    }
}
