namespace Quorate.Cli.Jobs;

/// <summary>What a <see cref="Supervisor"/> tells its host to do.</summary>
internal enum JobAction
{
    /// <summary>Start the program.</summary>
    Start,

    /// <summary>Forward a signal to the program's main process only.</summary>
    Pass,

    /// <summary>Forward a signal to the program's process group. Used when the program is not in the holder's process group.</summary>
    PassToGroup,

    /// <summary>Send SIGTERM to the tree: the program and all its descendants.</summary>
    Terminate,

    /// <summary>Send SIGKILL to the tree.</summary>
    Kill,

    /// <summary>Tell the operator that the tree has survived SIGKILL.</summary>
    Warn,

    /// <summary>Publish the service instance as ready.</summary>
    List,

    /// <summary>Mark the registered service instance as not ready.</summary>
    MarkNotReady,

    /// <summary>Deregister the service instance permanently.</summary>
    Withdraw,

    /// <summary>Tell the holder process that the program and all its descendants have exited, so that it may close its session.</summary>
    Report,

    /// <summary>Close the session of a holder that has exited. This also deregisters its service instance.</summary>
    Close,
}

/// <summary>The grace periods for stopping a program.</summary>
/// <param name="Grace">The time between SIGTERM and SIGKILL when the supervisor terminates the process tree.</param>
/// <param name="LeaseGrace">The time between SIGTERM and SIGKILL when the lease is about to expire.</param>
/// <param name="KillAfter">The time between a forwarded SIGTERM and SIGKILL; <see cref="Supervisor.Never"/> for no limit.</param>
/// <param name="Drain">The time between deregistering a service instance and signalling its program to stop.</param>
internal readonly record struct JobTimes(TimeSpan Grace, TimeSpan LeaseGrace, TimeSpan KillAfter, TimeSpan Drain)
{
    /// <summary>The shortest session timeout that leaves time for <see cref="Supervisor.KillMargin"/>.</summary>
    public static readonly TimeSpan SessionTimeoutMin = TimeSpan.FromSeconds(1);

    /// <summary>Returns the grace periods for a program that must exit before its lease expires.</summary>
    /// <remarks>
    /// With ZooKeeper servers, only half of a lease remains when the client asks to renew it. The grace period is capped so that the reply
    /// has an eighth of the session timeout to arrive before SIGTERM is due. Without the cap, the program would be stopped even though its
    /// session is healthy.
    /// </remarks>
    public static JobTimes UnderLease(TimeSpan sessionTimeout, TimeSpan? killAfter)
    {
        var grace = killAfter ?? sessionTimeout / 4;
        TimeSpan[] limits = [grace, sessionTimeout / 3, sessionTimeout / 2 - sessionTimeout / 8 - Supervisor.KillMargin];
        return new(grace, limits.Min(), killAfter ?? Supervisor.Never, TimeSpan.Zero);
    }
}

/// <summary>
/// A state machine that supervises one run of a program. It decides when to start, signal and kill the program, when to register and
/// deregister its service instance, and when the session may be closed. It has no clock and does no I/O. All instants are measured from
/// system boot.
/// </summary>
/// <remarks>The host reports what it has observed, and then carries out what <see cref="Decide"/> returns.</remarks>
internal sealed class Supervisor
{
    public const int Interrupt = 2, Terminate = 15;

    /// <summary>An infinitely distant instant, small enough that adding a duration does not overflow.</summary>
    public static readonly TimeSpan Never = TimeSpan.MaxValue / 4;

    /// <summary>How long before the lease expires SIGKILL is sent, so that the OS has time to terminate all processes.</summary>
    public static readonly TimeSpan KillMargin = TimeSpan.FromMilliseconds(300);

    /// <summary>How long the process tree may survive SIGKILL before the operator is warned.</summary>
    public static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The longest wait for a service instance to be deregistered, so that the program can be stopped even if the servers are unreachable.
    /// </summary>
    public static readonly TimeSpan WithdrawalMax = TimeSpan.FromSeconds(5);

    /// <summary>How many CPU time slices killing the process tree may take. On a busy machine, each incurs a scheduling delay.</summary>
    private const int TurnsToKill = 16;

    /// <summary>How many times longer the SIGKILL pass may take than the SIGTERM pass, because exiting processes compete for CPU.</summary>
    private const int SearchesToKill = 4;

    /// <summary>
    /// The interval at which SIGKILL is repeated. A child that is forked while the process tree is being scanned can escape one pass.
    /// </summary>
    private static readonly TimeSpan KillInterval = TimeSpan.FromMilliseconds(20);

    private readonly List<(int Signal, JobAction? Pass)> _signals = [];
    private JobTimes? _times;
    private JobAction? _listing;
    private TimeSpan _leaseEnd = Never, _killAt = Never, _warnAt = Never, _drainedAt, _delay, _search;
    private bool _isStarted, _isHealthy, _isStopAsked, _mustEnd, _isTerminated, _isKilled, _isWarned, _isGone, _isReported;
    private bool _hasHolderEnded, _isClosed;

    /// <summary>Whether the program was stopped, or never started, because its lease was lost or about to expire.</summary>
    public bool WasStopped { get; private set; }

    /// <summary>The time at which to call <see cref="Decide"/> again, unless an event occurs earlier.</summary>
    public TimeSpan NextAt { get; private set; } = Never;

    /// <summary>Whether the holder process and the program's whole process tree have exited, so that nothing is left to decide.</summary>
    public bool IsFinished => _hasHolderEnded && _isGone;

    private TimeSpan TerminateAt => _isTerminated ? Never : _leaseEnd - KillMargin - _times.GetValueOrDefault().LeaseGrace;

    /// <summary>
    /// The estimated time to kill the tree. It is deducted from the grace period, so a busy host or a large tree gets SIGKILL earlier.
    /// </summary>
    private TimeSpan TimeToKill => Min(_delay * TurnsToKill + _search * SearchesToKill, _times.GetValueOrDefault().LeaseGrace);

    private TimeSpan KillAt => _isKilled ? _killAt : Min(_killAt, _leaseEnd - KillMargin - TimeToKill);

    /// <summary>Records that the program may start.</summary>
    public void Begin(JobTimes times) => _times = times;

    /// <summary>Records the current expiry time of the lease. A later call can extend it.</summary>
    public void LeaseEnds(TimeSpan at) => _leaseEnd = at;

    /// <summary>Records the host's scheduling delay in a moving average, so that a single spike has little effect.</summary>
    public void Delayed(TimeSpan delay) => _delay += ((delay > TimeSpan.Zero ? delay : TimeSpan.Zero) - _delay) / 8;

    /// <summary>Returns the deadline for finding processes to send SIGTERM to. The remaining time is reserved for SIGKILL.</summary>
    public TimeSpan SearchEnd(TimeSpan now) => Min(NextAt, now + (_leaseEnd - KillMargin - now) / (1 + SearchesToKill));

    /// <summary>Records how long the host took to find the processes of the tree, and to send them SIGTERM.</summary>
    public void Searched(TimeSpan time) => _search = time;

    /// <summary>
    /// Records that the holder process received a signal. <paramref name="pass"/> says how to forward it, and is null if the program has
    /// already received the signal directly.
    /// </summary>
    public void Signalled(int signal, JobAction? pass)
    {
        _signals.Add((signal, pass));
        _isStopAsked |= IsStop(signal);
    }

    /// <summary>Records the result of a health check of the instance.</summary>
    public void Checked(bool isHealthy) => _isHealthy = isHealthy;

    /// <summary>Records that the instance is deregistered, which starts the drain period.</summary>
    public void Withdrawn(TimeSpan now) => _drainedAt = Min(_drainedAt, now + _times.GetValueOrDefault().Drain);

    /// <summary>
    /// Records that the program's process tree must be terminated, because the program exited or the servers rejected its service
    /// registration.
    /// </summary>
    public void End() => _mustEnd = true;

    /// <summary>Records that the program and all its descendants have ended.</summary>
    public void TreeEnded() => _mustEnd = _isGone = true;

    /// <summary>
    /// Records that the process that owns the session has exited, so the program must stop. If the program is a registered service
    /// instance, it is stopped only after the drain period.
    /// </summary>
    public void HolderEnded() => (_hasHolderEnded, _isStopAsked, _mustEnd) = (true, true, _mustEnd || _listing is null);

    /// <summary>
    /// Takes over the program's process tree after the guard process that supervised it has died, and schedules an immediate SIGKILL.
    /// </summary>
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
        // Closing the session releases a lock, so it must wait until the process tree has exited. For a service instance, close the session
        // immediately: that deregisters the instance, which must happen before its program stops.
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

    /// <summary>Sets <paramref name="flag"/>, and returns true only if it was not already set.</summary>
    private static bool First(ref bool flag) => !flag && (flag = true);

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
