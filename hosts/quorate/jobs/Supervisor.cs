namespace Quorate.Cli.Jobs;

/// <summary>What a <see cref="Supervisor"/> tells its host to do.</summary>
internal enum JobAction
{
    /// <summary>Start the program.</summary>
    Start,

    /// <summary>Send a signal to the program alone.</summary>
    Pass,

    /// <summary>Send a signal to the program's process group, when that differs from the holder's.</summary>
    PassToGroup,

    /// <summary>Send SIGTERM to the tree: the program and all its descendants.</summary>
    Terminate,

    /// <summary>Send SIGKILL to the tree.</summary>
    Kill,

    /// <summary>Tell the operator that the tree has survived SIGKILL.</summary>
    Warn,

    /// <summary>List the instance as ready.</summary>
    List,

    /// <summary>Mark the listed instance as not ready.</summary>
    MarkNotReady,

    /// <summary>Remove the instance for good.</summary>
    Withdraw,

    /// <summary>Tell the holder that the tree is gone, so that it may end its session.</summary>
    Report,

    /// <summary>Close the session of a holder that has exited. This also deregisters its service instance.</summary>
    Close,
}

/// <summary>The grace periods for stopping a program.</summary>
/// <param name="Grace">From SIGTERM to SIGKILL, when the supervisor ends the tree.</param>
/// <param name="LeaseGrace">The same when the lease is about to end.</param>
/// <param name="KillAfter">From a SIGTERM that was passed on to SIGKILL; <see cref="Supervisor.Never"/> for no limit.</param>
/// <param name="Drain">From the removal of an instance until its program gets the signal to stop.</param>
internal readonly record struct JobTimes(TimeSpan Grace, TimeSpan LeaseGrace, TimeSpan KillAfter, TimeSpan Drain)
{
    /// <summary>The shortest session timeout that leaves time for <see cref="Supervisor.KillMargin"/>.</summary>
    public static readonly TimeSpan SessionTimeoutMin = TimeSpan.FromSeconds(1);

    /// <summary>Returns the times for a program that runs under a lease.</summary>
    /// <remarks>
    /// With ZooKeeper servers, only half of a lease remains when the client asks to renew it. The grace period is capped to leave an eighth
    /// of the timeout for the reply. Otherwise a healthy holder's program would be stopped.
    /// </remarks>
    public static JobTimes UnderLease(TimeSpan sessionTimeout, TimeSpan? killAfter)
    {
        var grace = killAfter ?? sessionTimeout / 4;
        TimeSpan[] limits = [grace, sessionTimeout / 3, sessionTimeout / 2 - sessionTimeout / 8 - Supervisor.KillMargin];
        return new(grace, limits.Min(), killAfter ?? Supervisor.Never, TimeSpan.Zero);
    }
}

/// <summary>
/// The decisions about one run of a program: when to start, signal and kill it, when to list and withdraw its instance, and when its
/// session may end. It has no clock and does no I/O. All instants are times since the boot of the computer.
/// </summary>
/// <remarks>The host reports what it has observed, and then carries out what <see cref="Decide"/> returns.</remarks>
internal sealed class Supervisor
{
    public const int Interrupt = 2, Terminate = 15;

    /// <summary>An infinitely distant instant, small enough that adding a duration does not overflow.</summary>
    public static readonly TimeSpan Never = TimeSpan.MaxValue / 4;

    /// <summary>How long before the lease expires SIGKILL is sent, so that the OS has time to terminate all processes.</summary>
    public static readonly TimeSpan KillMargin = TimeSpan.FromMilliseconds(300);

    /// <summary>How long a tree may outlast SIGKILL before the operator is told.</summary>
    public static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(1);

    /// <summary>The longest wait for the removal of an instance. A stop must not depend on the servers.</summary>
    public static readonly TimeSpan WithdrawalMax = TimeSpan.FromSeconds(5);

    /// <summary>How many time slices the host may need to kill a tree. On a busy machine, each incurs a scheduling delay.</summary>
    private const int TurnsToKill = 16;

    /// <summary>How many times longer the SIGKILL pass may take than the SIGTERM pass, because exiting processes compete for CPU.</summary>
    private const int SearchesToKill = 4;

    /// <summary>SIGKILL is repeated, because a process can fork while the host looks for processes.</summary>
    private static readonly TimeSpan KillInterval = TimeSpan.FromMilliseconds(20);

    private readonly List<(int Signal, JobAction? Pass)> _signals = [];
    private JobTimes? _times;
    private JobAction? _listing;
    private TimeSpan _leaseEnd = Never, _killAt = Never, _warnAt = Never, _drainedAt, _delay, _search;
    private bool _isStarted, _isHealthy, _isStopAsked, _mustEnd, _isTerminated, _isKilled, _isWarned, _isGone, _isReported;
    private bool _hasHolderEnded, _isClosed;

    /// <summary>Whether the end of the lease stopped the program, or kept it from starting.</summary>
    public bool WasStopped { get; private set; }

    /// <summary>When to call <see cref="Decide"/> again if nothing is observed before.</summary>
    public TimeSpan NextAt { get; private set; } = Never;

    /// <summary>Whether the holder and the tree have ended, so that nothing is left to decide.</summary>
    public bool IsFinished => _hasHolderEnded && _isGone;

    private TimeSpan TerminateAt => _isTerminated ? Never : _leaseEnd - KillMargin - _times.GetValueOrDefault().LeaseGrace;

    /// <summary>
    /// The estimated time to kill the tree. It is deducted from the grace period, so a busy host or a large tree gets SIGKILL earlier.
    /// </summary>
    private TimeSpan TimeToKill => Min(_delay * TurnsToKill + _search * SearchesToKill, _times.GetValueOrDefault().LeaseGrace);

    private TimeSpan KillAt => _isKilled ? _killAt : Min(_killAt, _leaseEnd - KillMargin - TimeToKill);

    /// <summary>Records that the program may start.</summary>
    public void Begin(JobTimes times) => _times = times;

    /// <summary>Records when the lease ends, unless it is extended.</summary>
    public void LeaseEnds(TimeSpan at) => _leaseEnd = at;

    /// <summary>Records the host's scheduling delay in a moving average, so that a single spike has little effect.</summary>
    public void Delayed(TimeSpan delay) => _delay += ((delay > TimeSpan.Zero ? delay : TimeSpan.Zero) - _delay) / 8;

    /// <summary>Returns the deadline for finding processes to send SIGTERM to. The remaining time is reserved for SIGKILL.</summary>
    public TimeSpan SearchEnd(TimeSpan now) => Min(NextAt, now + (_leaseEnd - KillMargin - now) / (1 + SearchesToKill));

    /// <summary>Records how long the host took to find the processes of the tree, and to send them SIGTERM.</summary>
    public void Searched(TimeSpan time) => _search = time;

    /// <summary>Records a signal to the holder, and how to pass it on: null if it has arrived at the program as well.</summary>
    public void Signalled(int signal, JobAction? pass)
    {
        _signals.Add((signal, pass));
        _isStopAsked |= IsStop(signal);
    }

    /// <summary>Records the result of a health check of the instance.</summary>
    public void Checked(bool isHealthy) => _isHealthy = isHealthy;

    /// <summary>Records that the instance is deregistered, which starts the drain period.</summary>
    public void Withdrawn(TimeSpan now) => _drainedAt = Min(_drainedAt, now + _times.GetValueOrDefault().Drain);

    /// <summary>Records that the tree must be terminated: the program exited, or the servers rejected its registration.</summary>
    public void End() => _mustEnd = true;

    /// <summary>Records that the program and all its descendants have ended.</summary>
    public void TreeEnded() => _mustEnd = _isGone = true;

    /// <summary>Records that the process that owns the session has exited. A registered program is drained before it is stopped.</summary>
    public void HolderEnded() => (_hasHolderEnded, _isStopAsked, _mustEnd) = (true, true, _mustEnd || _listing is null);

    /// <summary>Adopts the tree of a guard that has ended, to kill it at once.</summary>
    public void Adopt() => (_isStarted, _mustEnd, _isTerminated, _killAt) = (true, true, true, TimeSpan.Zero);

    /// <summary>Returns whether a signal asks a program to stop. Others, such as SIGHUP, often mean something else.</summary>
    public static bool IsStop(int signal) => signal is Interrupt or Terminate;

    /// <summary>Returns the actions to perform now, in order. The signal is set only for actions that forward one.</summary>
    public List<(JobAction Action, int Signal)> Decide(TimeSpan now)
    {
        List<(JobAction, int)> actions = [];
        NextAt = Never;
        if (!_isStarted && _times is null && !_mustEnd)
            return actions;
        if (!_mustEnd && now >= TerminateAt)
            WasStopped = _mustEnd = true;
        if (!_isStarted && _mustEnd)
            _isGone = true;
        else if (!_isStarted)
            actions.Add((JobAction.Start, 0));
        _isStarted = true;
        DecideListing(now, actions);
        _mustEnd |= _hasHolderEnded && now >= _drainedAt;
        if (!_isGone)
        {
            PassSignals(now, actions);
            EndTree(now, actions);
        }
        else if (!_hasHolderEnded && First(ref _isReported))
            actions.Add((JobAction.Report, 0));
        // A lock must be held until the process tree is gone, whereas a service instance must be deregistered first.
        if (_hasHolderEnded && (_isGone || _listing is not null) && First(ref _isClosed))
            actions.Add((JobAction.Close, 0));
        return actions;
    }

    private void DecideListing(TimeSpan now, List<(JobAction, int)> actions)
    {
        var wanted = _mustEnd || _isStopAsked ? JobAction.Withdraw : _isHealthy ? JobAction.List : JobAction.MarkNotReady;
        if (wanted == _listing || (_listing is null && wanted != JobAction.List))
            return;
        _listing = wanted;
        actions.Add((wanted, 0));
        if (wanted == JobAction.Withdraw)
            _drainedAt = now + WithdrawalMax + _times.GetValueOrDefault().Drain;
    }

    private void PassSignals(TimeSpan now, List<(JobAction, int)> actions)
    {
        bool IsDue((int Signal, JobAction? Pass) sent) => sent.Pass is null || !IsStop(sent.Signal) || now >= _drainedAt;
        foreach (var (signal, pass) in _signals.Where(IsDue))
        {
            if (pass is { } action)
                actions.Add((action, signal));
            if (signal == Terminate)
                _killAt = Min(_killAt, now + _times.GetValueOrDefault().KillAfter);
        }
        _signals.RemoveAll(IsDue);
        if (_signals.Count > 0 || (_hasHolderEnded && !_mustEnd))
            NextAt = _drainedAt;
    }

    private void EndTree(TimeSpan now, List<(JobAction, int)> actions)
    {
        if (_mustEnd && First(ref _isTerminated))
        {
            actions.Add((JobAction.Terminate, 0));
            _killAt = Min(_killAt, now + _times.GetValueOrDefault().Grace);
        }
        if (now >= KillAt)
        {
            actions.Add((JobAction.Kill, 0));
            if (First(ref _isKilled))
                _warnAt = now + WarnAfter;
            if (now >= _warnAt && First(ref _isWarned))
                actions.Add((JobAction.Warn, 0));
            _killAt = now + (_isWarned ? WarnAfter : KillInterval);
        }
        NextAt = Min(NextAt, Min(TerminateAt, KillAt));
    }

    /// <summary>Sets a flag, and returns whether it was clear.</summary>
    private static bool First(ref bool flag) => !flag && (flag = true);

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
