namespace Quorate.Simulation;

/// <summary>A message in the inbox of a computer.</summary>
internal readonly record struct Message(int Kind, ulong Subject, DiskOutcome Outcome, PooledBytes Bytes);

/// <summary>
/// A computer with one process and its own clocks. Messages wait in its inbox until the process is free. A process that was busy or paused
/// then gets all of them as one batch.
/// </summary>
/// <remarks>
/// The computer schedules a wake-up event when a message arrives while it is busy, and for the process's next deadline, measured on the
/// computer's own clock. If the event fires before the process can or needs to run, it is rescheduled.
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

    /// <summary>
    /// Whether the machine is powered on. While its process is down, a powered machine refuses connections rather than ignoring them.
    /// </summary>
    public bool IsPowered { get; protected set; } = true;

    /// <summary>
    /// The number of process starts so far, which identifies the current process. Messages for an earlier process are not delivered to the
    /// current one.
    /// </summary>
    public uint ProcessNumber { get; protected set; }

    /// <summary>The earliest time at which a paused process continues.</summary>
    public TrueTime PausedUntil { get; private set; }

    /// <summary>The time that a DNS lookup takes before this computer opens a connection.</summary>
    public TimeSpan LookupTime { get; set; }

    /// <summary>The sequence number of the oldest message still in the inbox. All messages with lower numbers have been dequeued.</summary>
    public long Taken => _inbox.OldestPosition;

    /// <summary>The sequence number that the next message posted to the inbox will get.</summary>
    public long Posted => _inbox.Added;

    /// <inheritdoc cref="InputQueue{T}.TakenInOrder"/>
    protected long TakenInOrder => _inbox.TakenInOrder;

    /// <summary>
    /// Whether all messages in the inbox arrived while the process was paused. On a real host they would still be in the socket buffers, so
    /// the process would not know about them yet.
    /// </summary>
    protected bool IsInboxUnseen { get; set; }

    /// <summary>The longest estimated time to drain the inbox so far, excluding pauses.</summary>
    public TimeSpan LongestWait { get; private set; }

    public int InboxCount => _inbox.Count;
    public long InboxBytes { get; private set; }

    /// <summary>The number of active faults that keep the computer down. It can start only when this is zero.</summary>
    protected int DownFaults { get; set; }

    protected virtual bool HasWork => _inbox.Count > 0;

    /// <summary>The next deadline of the process, by the computer's clock.</summary>
    protected abstract Instant NextDeadline { get; }

    /// <summary>Handles queued messages and any deadline that has passed. Returns the simulated CPU time that this takes.</summary>
    protected abstract TimeSpan Process(in ClockReading now);

    /// <summary>Returns whether a message may overtake others in the inbox.</summary>
    protected virtual bool HasPriority(in Message message) => false;

    public abstract void Start();

    /// <summary>
    /// Models CPU contention with another thread that now starts a task of length <paramref name="work"/>. Delays the current batch by the
    /// time that the two overlap, and returns that overlap so that the caller can delay the task too.
    /// </summary>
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

    /// <summary>Adds a message to the inbox. Call <see cref="Wake"/> afterwards, unless the process is posting to itself.</summary>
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

    /// <summary>Schedules the process to run as soon as it is free, for work that does not arrive through the inbox.</summary>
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
