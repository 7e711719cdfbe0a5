using System.Diagnostics.CodeAnalysis;
using Quorate.Simulation.Programs;

namespace Quorate.Simulation.Actors;

/// <summary>
/// A <see cref="QuorateConnection"/> and the tasks that share it. Some programs dispose of the connection in the middle of their work.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Run disposes of the connection, unless the computer crashes or the world ends.")]
internal sealed class DotnetProgram
{
    /// <summary>An event queue limit so low that a single transaction can exceed it.</summary>
    private const int FewEvents = 2;

    /// <summary>
    /// How long the checks allow for a recipe to retry after it hit a client-side limit or found its lease expired. This exceeds the
    /// recipe's retry delay even on the slowest clock.
    /// </summary>
    private static readonly TimeSpan RecipePause = TimeSpan.FromMilliseconds(300);

    private readonly List<DotnetTask> _tasks;
    private readonly List<QuorateSession> _sessions = [];
    private readonly TimeSpan? _lifetime;
    private readonly bool _hasChroot;
    private TaskCompletionSource _wake = new();
    private SessionState _lastEvent;
    private Zxid? _checkedAt;
    private Instant _previousFence;
    private TrueTime _fencedAt;

    public DotnetProgram(DotnetComputer computer)
    {
        Computer = computer;
        var scenario = computer.World.Scenario;
        var random = new SeededRandom(computer.Draw());
        _hasChroot = random.Below(3) == 0;
        _lifetime = random.Below(3) == 0 ? random.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(8)) : null;
        HasFewEvents = random.Below(6) == 0;
        // Make this choice once per scenario, not per program: all programs need the same credential to read each other's znodes.
        var isPrivate = scenario.Choice("dotnet credential").Below(3) == 0;
        DefaultAcl = isPrivate ? AclRule.Creator : AclRule.Open;
        var options = new QuorateOptions
        {
            ConnectionString = ProgramTransport.ConnectionString(scenario.Servers) + (_hasChroot ? ApiPaths.Root : ""),
            CreateChroot = true,
            Credential = isPrivate ? "dotnet:secret" : null,
            DefaultAcl = DefaultAcl,
            SessionTimeout = Plan.SessionTimeout,
            ConnectTimeout = 2 * Plan.SessionTimeout,
            RequestTimeout = Plan.RequestTimeout,
            ClockDrift = scenario.AssumedDrift,
            MaxOutstandingRequests = Plan.MaxOutstandingRequests,
            ServicesRoot = Local(ApiPaths.Services),
            CallbackFailed = problem => computer.Fail(problem),
            Transport = new ProgramTransport(computer, computer.Running!),
            Seed = random.Next(),
        };
        Connection = new(HasFewEvents ? options with { MaxQueuedEvents = FewEvents } : options);
        Connection.StateChanged += StateChanged;
        _tasks = [.. Plan.Tasks.Index().Select(task => DotnetTasks.Create(task.Item, this, task.Index + 1))];
    }

    public DotnetComputer Computer { get; }

    public ClientPlan Plan => Computer.Plan;

    public ApiCheckers Checkers => Computer.World.ApiCheckers!;

    public QuorateConnection Connection { get; }

    public IReadOnlyList<AclRule> DefaultAcl { get; }

    /// <summary>Whether the program runs with a tiny <c>MaxQueuedEvents</c>, so that a watch's event queue may overflow.</summary>
    public bool HasFewEvents { get; }

    /// <summary>Whether the program has begun to dispose of its connection.</summary>
    public bool IsClosing { get; private set; }

    /// <summary>Whether the cluster has committed the close or expiry of any session that this connection has used.</summary>
    public bool HasLostSession => _sessions.Exists(session => !Checkers.Sessions.IsOpen(session.Id));

    /// <summary>The newest zxid in a reply to the current session.</summary>
    public Zxid Seen => Connection.Current is { } session ? Checkers.Sessions.Find(session.Id)!.Seen : Zxid.Zero;

    /// <summary>
    /// Describes what the program is still waiting for. Null once all tasks are idle and their views have been checked against the final
    /// tree.
    /// </summary>
    public Wait? Awaited
    {
        get
        {
            if (_tasks.Select(static task => task.Awaited).OfType<Wait>().MinBy(static wait => wait.Since.Ticks) is { } oldest)
                return oldest;
            if (_checkedAt >= Checkers.Sessions.LastChange)
                return null;
            var what = IsClosing ? "the disposal of its connection" : "a session that has seen the last change, and has nothing in flight";
            return new($"{Computer.Name} waits for {what}", Computer.World.LastFault);
        }
    }

    /// <summary>Whether the client's limit on queued events or outstanding requests is set low enough for the tasks to hit it.</summary>
    public bool MayOverload => HasFewEvents || Plan.MaxOutstandingRequests < new QuorateOptions().MaxOutstandingRequests;

    /// <summary>
    /// Whether the session's lease was expired, or the machine paused, within the last <c>RecipePause</c>. A contender whose turn for the
    /// lock came during that time may still be waiting to retry.
    /// </summary>
    public bool WasJustFenced => Computer.World.Now - TrueTime.Later(_fencedAt, Computer.PausedUntil) <= RecipePause;

    /// <summary>Converts a server path to a client path by removing the chroot.</summary>
    public string Local(string path) => _hasChroot ? path[ApiPaths.Root.Length..] : path;

    /// <summary>Converts a client path to a server path by adding the chroot.</summary>
    public string Absolute(string path) => _hasChroot ? ApiPaths.Root + path.TrimEnd('/') : path;

    public bool IsOwn(SessionId id) => _sessions.Exists(session => session.Id == id);

    /// <summary>Returns a task that completes when idle tasks must wake up, to resume work or to shut down.</summary>
    public Task Woken() => IsClosing ? Task.CompletedTask : _wake.Task;

    public void Wake() => Interlocked.Exchange(ref _wake, new()).SetResult();

    /// <summary>Runs the tasks. Completes when the connection is disposed of and all tasks have ended.</summary>
    public async Task Run()
    {
        var tasks = Task.WhenAll(_tasks.ConvertAll(static task => task.Run()));
        await Task.Delay(_lifetime ?? Timeout.InfiniteTimeSpan, Computer.Time);
        while (Computer.IsFinishing)
            await Woken();
        IsClosing = true;
        Wake();
        await Connection.DisposeAsync();
        await tasks;
    }

    /// <summary>Compares the state that the API reports with the actual state, each time the process has run.</summary>
    /// <param name="isIdle">Whether all continuations and due timers have run, so that no notification is pending.</param>
    public void Check(bool isIdle)
    {
        _checkedAt = null;
        if (Connection.Current is not { } session)
            return;
        Checkers.Sessions.CheckState(session, IsClosing);
        var wire = Checkers.Sessions.Find(session.Id)!;
        if (session.State == SessionState.Connected)
            Computer.World.HistoryCheckers.Fence.Relies(
                session.Id, session.FenceAt - session.Now, Computer.Clock, Computer.World.Scenario.AssumedDrift);
        TrackFence(session);
        if (!isIdle)
            return;
        Computer.World.StateInvariants?.SessionIdle(Computer, session);
        Checkers.Sessions.CheckNotifications(session, _lastEvent);
        Checkers.Events.CheckWatches(session);
        foreach (var task in _tasks)
            task.CheckIdle();
        if (session.State != SessionState.Connected || !IsSettled(wire))
            return;
        foreach (var task in _tasks)
            task.CheckSettled(session.Id, wire.Seen);
        Checkers.Leases.CheckOrphans(Plan.Number, session.Id, _tasks.Count(static task => task.MayOwnEphemeral));
        _checkedAt = wire.Seen;
    }

    /// <summary>
    /// Returns whether the session's recipes have no work left. If so, their views must match the tree at the zxid of the last reply,
    /// because a watch event always arrives before any reply that reflects the same change.
    /// </summary>
    private bool IsSettled(WireSession wire)
    {
        if (IsClosing || wire.Outstanding > 0 || wire.Seen == Zxid.Zero)
            return false;
        return !MayOverload || Computer.World.Now - TrueTime.Later(wire.ActiveAt, Computer.PausedUntil) > RecipePause;
    }

    /// <summary>
    /// Records the current time if the session's lease deadline (the fence) has passed. The previous deadline is checked too, because a
    /// reply may have renewed the lease between its expiry and this check.
    /// </summary>
    private void TrackFence(QuorateSession session)
    {
        if (Instant.Earlier(_previousFence, session.FenceAt) <= session.Now)
            _fencedAt = Computer.World.Now;
        _previousFence = session.FenceAt;
    }

    private void StateChanged(SessionState state)
    {
        _lastEvent = state;
        if (!_sessions.Contains(Connection.Current!))
            _sessions.Add(Connection.Current!);
    }
}
