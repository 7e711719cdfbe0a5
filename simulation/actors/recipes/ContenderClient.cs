namespace Quorate.Simulation.Actors;

/// <summary>
/// A simulated program that contends for a lock, a semaphore permit or leadership, using the production recipe and client. It joins the
/// queue, works while it holds the lock, and releases it. At random, it also delays its work, writes, gives up waiting and drops its
/// connection.
/// </summary>
/// <remarks>After fault injection ends, it acquires and releases the lock once more, to show that the queue is not stuck.</remarks>
internal sealed class ContenderClient : IActor
{
    private static readonly byte[] NoPermissions = [.. AclList.Open[..7], 0, .. AclList.Open[8..]];

    private readonly ClientPlan _plan;
    private readonly LockWorkload _workload;
    private readonly IActorPorts _ports;
    private readonly LockHistory _lockHistory;
    private readonly ClientSettings _settings;
    private readonly ClientDriver _driver;
    private readonly RecipeEffects _effects = new();
    private readonly Dictionary<ulong, (Contender Contest, ulong Ticket)> _outstanding = [];
    private readonly GuardedWriter? _guardedWriter;
    private readonly Computer _computer;
    private Contender? _contender;
    private LockSharing _sharing;
    private int _places, _stepsAsHolder;
    private HeldLock? _lock;
    private ulong _lastTicket;
    private Instant _nextStep;
    private bool _breaks, _actsNextStep, _isFinishing, _hasHadLastLock;
    private LeaseEndReason _ending;

    /// <param name="plan">The plan of the client.</param>
    /// <param name="workload">The lock workload.</param>
    /// <param name="ports">The program's access to the simulated network and clock.</param>
    /// <param name="locks">Records each acquisition and release for the checkers.</param>
    /// <param name="settings">The settings of the client session.</param>
    /// <param name="computer">
    /// The machine that runs the program. The checkers use its clock to tell whether the lease is valid at a given time.
    /// </param>
    public ContenderClient(
        ClientPlan plan, LockWorkload workload, IActorPorts ports, LockHistory locks, ClientSettings settings, Computer computer)
    {
        (_plan, _workload, _ports, _lockHistory, _computer) = (plan, workload, ports, locks, computer);
        _settings = settings;
        _driver = new(ports, Process);
        _guardedWriter = plan.WritesGuarded ? new(workload.GuardedPath, plan.ThinkTime, ports, Ask) : null;
        Name = $"client {plan.Number}";
    }

    public string Name { get; }

    public Instant NextDeadline => Instant.Earlier(
        Instant.Earlier(_driver.NextDeadline, DueAt),
        Instant.Earlier(_guardedWriter?.NextDeadline ?? Instant.Never, IsFinished ? Instant.Never : _nextStep));

    public bool TicksLast => true;

    public bool IsFinished => _isFinishing && _hasHadLastLock && _contender is null;

    private Instant Now => _ports.Now.Instant;

    private Instant FenceAt => _driver.Client!.FenceAt;

    private Instant DueAt => _contender?.DueAt(FenceAt) ?? Instant.Never;

    public ActorStatus StatusAt(Instant now)
    {
        var name = _contender is null ? [] : _contender.Name;
        int? place = LockMode.TryParseNumber(name, out var number) ? number : null;
        if (_lock is not null && _contender!.MayAct(now, FenceAt))
            return new(Activity.Holding) { Place = place, Lease = FenceAt - now, Token = _lock.Token };
        if (_lock is not null || _ending == LeaseEndReason.Fenced)
            return new(Activity.Fenced) { Lease = TimeSpan.Zero };
        if (_driver.Client is not { State: SessionState.Connected })
            return new(Activity.Connecting);
        return place is null || _ending != LeaseEndReason.None ? new(Activity.Joining) : new(Activity.Waiting) { Place = place };
    }

    public void Start()
    {
        _driver.Begin(_settings);
        _nextStep = Now;
    }

    public void Connected()
    {
        TickContender();
        _driver.Connected();
        Continue();
    }

    public void Received(ReadOnlySpan<byte> bytes)
    {
        TickContender();
        _driver.Received(bytes);
        Continue();
    }

    public void Closed()
    {
        TickContender();
        _driver.Closed();
        Continue();
    }

    public void Tick()
    {
        TickContender();
        _driver.Tick();
        _guardedWriter?.Tick();
        if (_nextStep <= Now)
        {
            _nextStep = Now + (_workload.IsSteady ? _plan.ThinkTime : _ports.Random.Between(TimeSpan.Zero, 2 * _plan.ThinkTime));
            Step();
        }
        Continue();
    }

    public void Finish()
    {
        _isFinishing = true;
        _guardedWriter?.Finish();
        _hasHadLastLock = _lock is not null;
        if (_lock is not null)
            Leave();
        Continue();
    }

    public void ResumeWork() => _isFinishing = false;

    /// <summary>
    /// Ticks the contender if its deadline has passed. This runs before each event, because a reply could extend the lease deadline (the
    /// fence) and hide that the lease had already expired.
    /// </summary>
    private void TickContender()
    {
        if (_contender is not null && DueAt <= Now)
            Feed(_contender, Input(RecipeInputKind.Tick));
    }

    private void Continue()
    {
        if (_breaks)
        {
            _breaks = false;
            _driver.Disconnect();
        }
        if (_driver.IsOver)
            _driver.Begin(_settings);
        if (_lock is null)
            return;
        _lockHistory.Exclusion.CheckOverlaps();
        _lockHistory.Revocation.Acts(_lock, _driver.Client!.LastZxidSeen, _driver.Client.Timeout, _ports.TrueNow);
    }

    private void Step()
    {
        var choice = (int)_ports.Random.Below(1000);
        if (_contender is null)
            Join();
        else if (_lock is not null)
            StepAsHolder(_lock, choice);
        else if (!_isFinishing)
            StepAsWaiter(choice);
    }

    private void Join()
    {
        if (IsFinished || _driver.IsOver)
            return;
        var (mode, sharing) = _workload.Modes[(int)_ports.Random.Below((ulong)_workload.Modes.Count)];
        var waitsForever = _isFinishing || (int)_ports.Random.Below(1000) >= _workload.TimesOut;
        var (tries, timeout) = (!waitsForever && _workload == LockWorkload.Trier, _plan.SessionTimeout);
        (_sharing, _places, _stepsAsHolder, _ending) = (sharing, mode.Permits, 0, LeaseEndReason.None);
        _contender = new(
            new()
            {
                Path = Encoding.UTF8.GetBytes(_workload.Queue),
                LockMode = mode,
                Data = Encoding.UTF8.GetBytes(Name),
                WaitUntil = waitsForever ? Instant.Never : Now + (tries ? TimeSpan.Zero : _ports.Random.Between(TimeSpan.Zero, timeout)),
                TryUntil = tries ? Now + timeout / 3 : Instant.Origin,
                Acl = tries && _ports.Random.Below(8) == 0 ? NoPermissions : default,
            },
            _ports.Random.Next());
        Feed(_contender, Input(RecipeInputKind.Tick));
    }

    private void StepAsWaiter(int choice)
    {
        if (choice < _workload.Disconnects)
            _breaks = true;
        else if ((choice -= _workload.Disconnects) < _workload.Cancels)
            Leave();
        else if (choice - _workload.Cancels < _workload.Writes && !_contender!.Name.IsEmpty)
            Ask(new Request.SetData(Znode(_contender), Encoding.UTF8.GetBytes(Name + " waits"), -1));
    }

    private void StepAsHolder(HeldLock held, int choice)
    {
        var mayAct = _contender!.MayAct(Now, FenceAt);
        if (_actsNextStep)
            _lockHistory.ActLate(held);
        _actsNextStep = false;
        if (_plan.Habit != HolderHabit.Pings && _stepsAsHolder % 4 == 0)
            Ask(_plan.Habit == HolderHabit.Reads ? new Request.Read(OpCode.Exists, "/") : new Request.Sync("/"));
        if (choice < _workload.Releases || ++_stepsAsHolder == _workload.StepsPerTurn)
            Leave();
        else if ((choice -= _workload.Releases) < _workload.Disconnects)
            _breaks = !_isFinishing;
        else if (mayAct)
            Act(held, choice - _workload.Disconnects);
    }

    /// <summary>
    /// Uses the lock: accesses the protected external resource or makes a guarded write, immediately or after a delay, as selected by
    /// <paramref name="choice"/>. The caller has checked that the lease is valid.
    /// </summary>
    private void Act(HeldLock held, int choice)
    {
        if (choice < _workload.Acts)
            _lockHistory.Act(held, mayAct: true);
        else if ((choice -= _workload.Acts) < _workload.ActsNextStep)
            _actsNextStep = true;
        else if ((choice -= _workload.ActsNextStep) < _workload.Sends)
            _lockHistory.Send(held, _ports.Random.Between(TimeSpan.Zero, 2 * _plan.SessionTimeout));
        else if (_guardedWriter is null || held.Sharing == LockSharing.Shared)
            return;   // Guarded writes are off for this client, or it holds only a read lock.
        else if ((choice -= _workload.Sends) < _workload.GuardedWrites)
            _guardedWriter.Write(after: TimeSpan.Zero);
        else if (choice - _workload.GuardedWrites < _workload.PostponedWrites)
            _guardedWriter.Write(_ports.Random.Between(TimeSpan.Zero, 2 * _plan.SessionTimeout));
    }

    private void Leave()
    {
        if (_contender is not null)
            Feed(_contender, Input(RecipeInputKind.Release));
    }

    /// <summary>Handles a notification of the session.</summary>
    private void Process(ClientNotification notification)
    {
        switch (notification.Kind)
        {
            case ClientEffectKind.Completed when _guardedWriter?.TryComplete(notification) == true:
                break;
            case ClientEffectKind.Completed when _outstanding.Remove(notification.Ticket, out var asked) && asked.Contest == _contender:
                Feed(_contender, Input(RecipeInputKind.Done, notification, asked.Ticket));
                break;
            case ClientEffectKind.Event when _contender is not null:
                Feed(_contender, Input(RecipeInputKind.Event, notification));
                break;
            case ClientEffectKind.State when _contender is not null:
                Feed(_contender, Input(RecipeInputKind.State));
                break;
        }
    }

    private RecipeInput Input(RecipeInputKind kind, ClientNotification cause = default, ulong ticket = 0) => new()
    {
        Now = Now,
        FenceAt = FenceAt,
        Session = _driver.Client!.Session,
        State = _driver.Client.State,
        Kind = kind,
        Ticket = ticket,
        Outcome = cause.Outcome,
        Error = cause.Error,
        Event = cause.Event,
        Bytes = cause.Bytes,
    };

    private void Feed(Contender contender, in RecipeInput input)
    {
        contender.Step(input, _effects);
        _computer.World.StateInvariants?.ContenderStepped(_computer, contender);
        // Copy the effects before performing them: a request can complete synchronously and reenter this method, which reuses _effects.
        var effects = new (RecipeEffect Effect, byte[] Record)[_effects.Count];
        for (var i = 0; i < effects.Length; i++)
            effects[i] = (_effects[i], _effects.Record(_effects[i]).ToArray());
        _effects.Clear();
        var watches = effects.Count(static pair => pair.Effect is { Kind: RecipeEffectKind.Request, Op: OpCode.GetData or OpCode.Exists });
        _lockHistory.HerdEffect.Watched(Name, watches, _places, _lockHistory.CountersMayEnd ? _contender?.RuledOut ?? 0 : 0);
        foreach (var (effect, record) in effects)
            Perform(contender, effect, record);
    }

    private void Perform(Contender contender, in RecipeEffect effect, byte[] record)
    {
        switch (effect.Kind)
        {
            case RecipeEffectKind.Request:
                _outstanding.Add(++_lastTicket, (contender, effect.Ticket));
                Ask(_lastTicket, effect.Op, record);
                break;
            case RecipeEffectKind.Acquired:
                Acquire(contender, effect.Token);
                break;
            case RecipeEffectKind.Ended when _lock is not null:
                _lockHistory.Ended(_lock, effect.Reason);
                (_lock, _ending) = (null, effect.Reason);
                _actsNextStep = false;
                break;
            case RecipeEffectKind.Finished when contender == _contender:
                _contender = null;
                break;
        }
    }

    private void Acquire(Contender contender, Zxid token)
    {
        _lock = new(_workload.Queue, Name, Znode(contender), token, _sharing, _places)
        {
            MayAct = now => _computer.IsUp && contender.MayAct(_computer.Clock.Read(now).Instant, FenceAt),
            Fence = () => _computer.Clock.When(FenceAt),
        };
        _lockHistory.Acquired(_lock);
        if (_isFinishing)
        {
            _hasHadLastLock = true;
            Leave();
        }
        else if (_sharing != LockSharing.Shared)
            _guardedWriter?.Acquired(contender.Guard!, new(token, _lock.Znode));
    }

    /// <summary>Returns the path of the contender's znode.</summary>
    private string Znode(Contender contender) => $"{_workload.Queue}/{Encoding.UTF8.GetString(contender.Name)}";

    /// <summary>
    /// Sends a request. After a create, delete or multi, it sometimes arranges to drop the connection, so that the request's outcome is
    /// unknown.
    /// </summary>
    private void Ask(ulong ticket, OpCode op, byte[] record)
    {
        _driver.Ask(ticket, op, record);
        _breaks |= !_isFinishing && op is OpCode.Create or OpCode.Delete or OpCode.Multi
            && (int)_ports.Random.Below(1000) < _workload.Breaks;
    }

    private void Ask(Request request) => _driver.Ask(++_lastTicket, request.Op, RequestWriter.RecordOf(request));
}
