namespace Quorate.Simulation.Net;

/// <summary>
/// Runs the production <c>AdmissionGate</c> for a simulated member, and models the thread that accepts client connections and performs
/// their handshakes.
/// </summary>
/// <remarks>The thread shares one CPU with the server's batches. While both have work, each runs at half speed.</remarks>
internal sealed class SimGate(MemberComputer member) : IEventTarget
{
    private const int JobEnds = 0, TickIsDue = 1;

    /// <summary>How often a paused thread checks whether the pause was cut short.</summary>
    private static readonly TimeSpan PauseCheck = TimeSpan.FromMilliseconds(100);

    private readonly Queue<(TimeSpan Work, Action Done)> _jobs = new();
    private readonly Queue<PendingLink> _backlog = new();
    private TrueTime _jobEndsAt;
    private (AdmissionReport Report, bool IsOverloaded) _published;
    private bool _isTicking, _isAccepting;

    public AdmissionGate Rules { get; } = new(AdmissionLimits.ForClients(member.Settings, member.Limits, workers: 1));

    public Instant Now => member.Clock.Read(World.Now).Instant;

    /// <summary>Whether the listen backlog is full, so that the operating system drops new connection attempts.</summary>
    public bool IsBacklogFull => _backlog.Count > Rules.Backlog;

    private World World => member.World;

    private int AcceptsPerJob => 1 + (int)(PendingLink.StepTime(World.Scenario).Ticks / (World.Scenario.AcceptTime.Ticks + 1));

    /// <summary>Puts a new connection into the backlog of the port.</summary>
    public PendingLink Add(ClientLink link)
    {
        var pending = new PendingLink(this, link);
        _backlog.Enqueue(pending);
        AcceptNext();
        return pending;
    }

    /// <summary>
    /// Queues a job for the simulated accept thread. It takes <paramref name="work"/> of CPU time, and then calls <paramref name="done"/>.
    /// </summary>
    public void Run(TimeSpan work, Action done)
    {
        _jobs.Enqueue((work, done));
        if (_jobs.Count == 1)
            BeginJob();
    }

    /// <summary>
    /// Models CPU contention with a server batch that starts now. Delays the accept thread's current job by the time that the two overlap,
    /// and returns that overlap so that the caller can delay the batch too.
    /// </summary>
    public TimeSpan ShareProcessor(TimeSpan batch)
    {
        if (_jobEndsAt <= World.Now)
            return TimeSpan.Zero;
        var overlap = TrueTime.Earlier(_jobEndsAt, World.Now + batch) - World.Now;
        _jobEndsAt += overlap;
        return overlap;
    }

    /// <summary>Runs the gate's admission logic after a state change, and schedules its next tick if needed.</summary>
    public void Advance()
    {
        Rules.Advance(Now);
        Publish();
        AcceptNext();
        if (_isTicking || !Rules.NeedsTicks)
            return;
        _isTicking = true;
        World.Events.Add(World.Now + AdmissionGate.TickInterval, this, TickIsDue);
    }

    /// <inheritdoc/>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (member.Gate != this)
            return;
        if (member.PausedUntil > World.Now)
            World.Events.Add(TrueTime.Earlier(member.PausedUntil, World.Now + PauseCheck), this, what);
        else if (what == TickIsDue)
            Tick();
        else if (_jobEndsAt > World.Now)
            World.Events.Add(_jobEndsAt, this, JobEnds);
        else
            EndJob();
        member.Wake();
    }

    /// <summary>
    /// Accepts as many connections as fit in the duration of one handshake step. This approximates a real host, which has separate threads
    /// for accepting and for handshakes.
    /// </summary>
    private void AcceptNext()
    {
        if (_isAccepting || _backlog.Count == 0 || !Rules.MayAccept)
            return;
        _isAccepting = true;
        var count = Math.Min(_backlog.Count, AcceptsPerJob);
        Run(count * World.Scenario.AcceptTime, () =>
        {
            Rules.CountAccept(count * World.Scenario.Slowdown * World.Scenario.AcceptTime, wasBacklogEmpty: _backlog.Count == count);
            for (var i = 0; i < count; i++)
                _backlog.Dequeue().Accepted();
            _isAccepting = false;
        });
    }

    private void BeginJob()
    {
        var time = member.Processor.Spend(_jobs.Peek().Work);
        _jobEndsAt = World.Now + time + member.ShareProcessor(time);
        World.Events.Add(_jobEndsAt, this, JobEnds);
    }

    private void EndJob()
    {
        var done = _jobs.Dequeue().Done;
        if (_jobs.Count > 0)
            BeginJob();
        done();
        Advance();
    }

    private void Tick()
    {
        _isTicking = false;
        Rules.Tick(Now);
        Advance();
    }

    private void Publish()
    {
        if (_published == (Rules.Report, Rules.IsOverloaded))
            return;
        _published = (Rules.Report, Rules.IsOverloaded);
        member.Post(new((int)InputKind.Admission, 0, default, World.Pool.Copy(MemoryMarshal.AsBytes([Rules.Report]))));
    }
}
