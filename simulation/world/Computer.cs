namespace Quorate.Simulation;

/// <summary>A message in the inbox of a computer.</summary>
internal readonly record struct Message(int Kind, ulong Subject, DiskOutcome Outcome, PooledBytes Bytes);

/// <summary>
/// A computer with one process and its own clocks. Messages wait in its inbox until the process is free. A process that was busy or paused
/// then gets all of them as one batch.
/// </summary>
/// <remarks>
/// All work is triggered by one kind of event. It is scheduled when a message arrives, and for the next deadline of the process by the
/// computer's clock. An event that fires too early is scheduled again.
/// </remarks>
internal abstract class Computer(World world, string name, int node, DriftingClock clock) : IEventTarget
{
    private readonly InputQueue<Message> _inbox = new();
    private TrueTime _scheduledAt = TrueTime.Never;
    private TrueTime _freeAt;
    private TimeSpan _batchTime;
    private RandomStream _lateness = new(world.Seed, "lateness " + name);

    public World World { get; } = world;

    public string Name { get; } = name;

    public int Node { get; } = node;

    public DriftingClock Clock { get; } = clock;

    /// <summary>Whether the process runs, paused or not.</summary>
    public bool IsUp { get; protected set; }

    /// <summary>Whether the computer has power. If it has, it refuses connections when no process runs.</summary>
    public bool IsPowered { get; protected set; } = true;

    /// <summary>The number of processes so far. Messages for an earlier process are not delivered to the current one.</summary>
    public uint ProcessNumber { get; protected set; }

    /// <summary>The earliest time at which a paused process continues.</summary>
    public TrueTime PausedUntil { get; private set; }

    /// <summary>How long the computer waits for its name server before it opens a connection.</summary>
    public TimeSpan LookupTime { get; set; }

    /// <summary>The position of the oldest message in the inbox. All earlier messages have left the inbox.</summary>
    public long Taken => _inbox.OldestPosition;

    /// <summary>The position of the next message that arrives.</summary>
    public long Posted => _inbox.Added;

    /// <inheritdoc cref="InputQueue{T}.TakenInOrder"/>
    protected long TakenInOrder => _inbox.TakenInOrder;

    /// <summary>Whether all messages in the inbox arrived during a pause. A real host would have them in its sockets, unseen.</summary>
    protected bool IsInboxUnseen { get; set; }

    /// <summary>The longest estimated time to drain the inbox so far, excluding pauses.</summary>
    public TimeSpan LongestWait { get; private set; }

    public int InboxCount => _inbox.Count;
    public long InboxBytes { get; private set; }

    /// <summary>The active faults that keep the computer down.</summary>
    protected int DownFaults { get; set; }

    protected virtual bool HasWork => _inbox.Count > 0;

    /// <summary>The next deadline of the process, by the computer's clock.</summary>
    protected abstract Instant NextDeadline { get; }

    /// <summary>Processes the inbox or a deadline. Returns how long that takes.</summary>
    protected abstract TimeSpan Process(in ClockReading now);

    /// <summary>Returns whether a message may overtake others in the inbox.</summary>
    protected virtual bool HasPriority(in Message message) => false;

    public abstract void Start();

    /// <summary>Shares the processor with work that another thread begins now. Returns by how much each delays the other.</summary>
    public TimeSpan ShareProcessor(TimeSpan work)
    {
        if (_freeAt <= World.Now || PausedUntil > World.Now)
            return TimeSpan.Zero;
        var overlap = TrueTime.Earlier(_freeAt, World.Now + work) - World.Now;
        _freeAt += overlap;
        CountWait(_batchTime + overlap);
        return overlap;
    }

    /// <summary>Ends a fault that kept the computer down.</summary>
    public void AllowUp()
    {
        DownFaults--;
        Start();
    }

    /// <summary>Adds a message to the inbox. Unless the process itself does this, call <see cref="Wake"/> afterwards.</summary>
    public void Post(in Message message)
    {
        if (!IsUp)
        {
            World.Pool.Return(message.Bytes);
            return;
        }
        _inbox.Enqueue(message, HasPriority(message));
        InboxBytes += message.Bytes.Length;
    }

    /// <summary>Schedules the processing of the inbox.</summary>
    public void Wake()
    {
        if (!IsUp || _inbox.Count == 0)
            return;
        if (World.Now >= _freeAt)
            RunProcess();
        else
            ScheduleBy(_freeAt);
    }

    /// <summary>Schedules work that no message triggers.</summary>
    protected void ScheduleNow()
    {
        if (IsUp)
            ScheduleBy(TrueTime.Later(_freeAt, World.Now));
    }

    /// <summary>Pauses the process until at least the given time.</summary>
    public void Pause(TrueTime until)
    {
        IsInboxUnseen |= _inbox.Count == 0;
        _freeAt = TrueTime.Later(_freeAt, until);
        PausedUntil = TrueTime.Later(PausedUntil, until);
    }

    /// <summary>Ends all pauses of the process.</summary>
    public void Resume()
    {
        _freeAt = PausedUntil = World.Now;
        ScheduleBy(World.Now);
    }

    /// <summary>Schedules the next deadline again after a change of the clock, since it may now be earlier.</summary>
    public void ClockChanged() => ScheduleNext();

    /// <inheritdoc/>
    public virtual void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (World.Now != _scheduledAt)
            return;
        _scheduledAt = TrueTime.Never;
        if (!IsUp)
            return;
        if (World.Now < _freeAt)
            ScheduleBy(_freeAt);
        else if (HasWork || Clock.Read(World.Now).Instant >= NextDeadline)
            RunProcess();
        else
            ScheduleNext();
    }

    protected bool TryDequeue(out Message message)
    {
        message = default;
        if (_inbox.Count == 0)
            return false;
        message = _inbox.Dequeue();
        InboxBytes -= message.Bytes.Length;
        return true;
    }

    /// <summary>Starts a process, and runs its first step immediately.</summary>
    protected void Begin()
    {
        IsUp = IsPowered = true;
        ProcessNumber++;
        _freeAt = World.Now;
        RunProcess();
    }

    /// <summary>Ends the process and discards its inbox.</summary>
    protected void End(bool powered)
    {
        IsUp = false;
        IsPowered = powered;
        while (TryDequeue(out var message))
            World.Pool.Return(message.Bytes);
    }

    private void RunProcess()
    {
        var busy = Process(Clock.Read(World.Now));
        _freeAt = TrueTime.Later(_freeAt, World.Now + busy);
        CountWait(busy);
        ScheduleNext();
    }

    private void CountWait(TimeSpan batchTime)
    {
        _batchTime = batchTime;
        LongestWait = new(Math.Max(LongestWait.Ticks, batchTime.Ticks * (1 + _inbox.Count / World.Scenario.BatchInputs)));
    }

    private void ScheduleNext()
    {
        if (!IsUp)
            return;
        if (HasWork)
            ScheduleBy(TrueTime.Later(_freeAt, World.Now));
        else if (NextDeadline is var deadline && deadline != Instant.Never)
            ScheduleBy(TrueTime.Later(_freeAt,
                TrueTime.Later(World.Now, Clock.When(deadline)) + _lateness.Exponential(World.Scenario.TimerLateness)));
    }

    private void ScheduleBy(TrueTime at)
    {
        if (at >= _scheduledAt)
            return;
        _scheduledAt = at;
        World.Events.Add(at, this, 0);
    }
}
