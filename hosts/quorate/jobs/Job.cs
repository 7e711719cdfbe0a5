namespace Quorate.Cli.Jobs;

/// <summary>One run of a program and its descendants, as seen by the holder: the process that has the session.</summary>
/// <remarks>
/// A <see cref="JobGuard"/> starts the program, and terminates it in time if the holder is suspended or killed. The holder kills the
/// process tree itself if the guard is killed or late. The guard starts before the lock is acquired, so that it can also close the session
/// of a holder that is killed while waiting.
/// </remarks>
internal sealed class Job : IAsyncDisposable
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);

    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _guardEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<(int, bool, TimeSpan)> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Cgroup _cgroup;
    private readonly ProcessTree _tree;
    private readonly JobLink _link;

    /// <summary>Starts the guard.</summary>
    /// <param name="sessionArguments">The options with which the guard reaches the servers.</param>
    public Job(IEnumerable<string> sessionArguments)
    {
        UnixProcess.OwnProcFiles();
        if (!ProcessTree.CanBeSeen)
            throw new StartRefusedException(
                "Cannot track the program's processes in /proc. Mount /proc for this PID namespace (for example, with unshare "
                + "--mount-proc), and use a kernel built with CONFIG_PROC_CHILDREN.");
        var id = $"{Guid.NewGuid():N}";
        var (own, other) = UnixProcess.SocketPair();
        var socket = (int)other.DangerousGetHandle();
        var start = OwnProgram.With([JobGuard.Name, $"{socket}", id, .. sessionArguments]);
        string[] command = [.. start.ArgumentList.Prepend(start.FileName).Select(UnixProcess.Raw)];
        _cgroup = Cgroup.Of(id);
        using (other)
            _tree = new(_cgroup, () => UnixProcess.Start(command, UnixProcess.Variables, SignalRelay.Blocked, [(socket, socket)]));
        _link = new(own, Receive);
    }

    /// <summary>Called to register, update or deregister the program's service instance. It must not block.</summary>
    public Action<JobAction>? Listing { get; set; }

    /// <summary>Starts all thread pool threads up front, and keeps them alive. Call it before the first use of the pool.</summary>
    /// <remarks>The program can exhaust the process limit, and .NET aborts if it cannot start a thread.</remarks>
    public static void ReserveThreads()
    {
        const int count = 4;
        AppContext.SetData("System.Threading.ThreadPool.ThreadsToKeepAlive", $"{count}");
        if (!ThreadPool.SetMinThreads(count, 1) || !ThreadPool.SetMaxThreads(count, 1))
            return;   // the environment has fixed the pool size
        using var started = new Barrier(count);
        Task.WaitAll(Enumerable.Range(0, count).Select(_ => Task.Run(() => started.SignalAndWait())).ToArray());
    }

    /// <summary>Names the session that the guard closes if this process is killed.</summary>
    public void Guard(QuorateSession session) => _link.Send("session", session.Id.Value, Convert.ToHexString(session.SessionPassword.Span));

    /// <inheritdoc cref="Supervisor.Checked"/>
    public void Checked(bool isHealthy) => _link.Send("checked", isHealthy);

    /// <inheritdoc cref="Supervisor.Withdrawn"/>
    public void Withdrawn() => _link.Send("withdrawn");

    /// <summary>Terminates the program, because the servers rejected its service registration.</summary>
    public void Refused() => _link.Send("refused");

    /// <summary>Runs the program, and returns when its whole tree is gone.</summary>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="times">The grace periods for stopping it.</param>
    /// <param name="signals">The signals to pass on.</param>
    /// <param name="held">The lease under which it runs, if any.</param>
    /// <returns>Its exit code, and <see cref="Supervisor.WasStopped"/>.</returns>
    public async Task<(int Code, bool WasStopped)> Run(
        string[] command, JobTimes times, SignalRelay signals, (Lease Lease, QuorateSession Client)? held = null)
    {
        ContinueGuard();
        await Task.WhenAny(_ready.Task, _guardEnded.Task).WaitAsync(signals.Interrupted);
        if (_guardEnded.Task.IsCompleted)
            throw new StartRefusedException($"Cannot run {command[0]}: its guard process ({_tree.Root}) has exited. Try again.");
        string[] variables = held is var (own, _) ? [$"QUORATE_FENCING_TOKEN={own.FencingToken}", $"QUORATE_LEASE={own.HolderPath}"] : [];
        var deadline = Instant.Never;
        var leaseEnd = Supervisor.Never;
        var hadTerminal = JobControl.ForegroundGroup is > 0 and var group && group == UnixProcess.GroupOf(0);
        _tree.FollowSiblings();
        signals.PassTo(signal => _link.Send("signal", signal));
        SendLease();
        _link.Send(
            "start", UnixProcess.RawArguments(command), Array.ConvertAll(variables, UnixProcess.Raw),
            UnixProcess.CallerBlocks, times.Grace, times.LeaseGrace, times.KillAfter, times.Drain);
        // The guard gets one check interval to kill the tree. This process uses the rest of the kill margin as a fallback.
        bool IsGuardLate() => JobLink.Now >= leaseEnd - Supervisor.KillMargin + CheckInterval;
        for (var over = Task.WhenAny(_ended.Task, _guardEnded.Task); !over.IsCompleted && !IsGuardLate(); SendLease())
        {
            await Task.WhenAny(over, Task.Delay(CheckInterval));
            _tree.FollowSiblings();
        }
        var isLate = IsGuardLate();
        var overAt = JobLink.Now;
        if (!_ended.Task.IsCompleted)
            await KillTree();
        if (hadTerminal)
            UnixProcess.InheritTerminal(JobControl.ForegroundGroup);   // a killed program cannot restore the terminal's foreground group
        signals.PassTo(null);
        // Ignore a report made after the wait ended: the guard would mistake a kill by this process for the program exiting by itself.
        return _ended.Task.IsCompleted && await _ended.Task is var (code, wasStopped, reportedAt) && reportedAt <= overAt
            ? (code, wasStopped) : (InterruptSignal.Signalled + UnixProcess.Kill, isLate);

        void SendLease()
        {
            if (held is not var (lease, client))
                return;
            var end = lease.MayAct ? lease.Handle.Deadline : Instant.Origin;
            // The clocks are read in this order, so that a pause between them shortens the lease.
            if (end != deadline)
                _link.Send("lease", leaseEnd = JobLink.Now + (end - client.Now));
            deadline = end;
        }
    }

    /// <summary>Lets the guard end without closing the session.</summary>
    public async ValueTask DisposeAsync()
    {
        _link.Send("done");
        ContinueGuard();
        await _guardEnded.Task;
        UnixProcess.Reap(_tree.Root, wait: true, out _);
        _link.Dispose();
    }

    /// <summary>Sends SIGCONT in case the guard is suspended, because the caller is about to wait for it without a timeout.</summary>
    private void ContinueGuard()
    {
        if (!_guardEnded.Task.IsCompleted)
            UnixProcess.Signal(_tree.Root, UnixProcess.Continue);
    }

    /// <summary>Kills the guard and the tree, and waits until they are gone.</summary>
    private async Task KillTree()
    {
        var supervisor = new Supervisor();
        supervisor.Adopt();
        Listing?.Invoke(JobAction.Withdraw);
        do
        {
            supervisor.Decide(JobLink.Now).ForEach(step => _tree.Apply(step.Action));
            await Task.Delay(CheckInterval);
        }
        while (_tree.Reap() && !_tree.AreOnlySiblingsLeft);
        await _guardEnded.Task;   // its last message may be on the way
        _cgroup.Remove();
    }

    private void Receive(string[] message)
    {
        if (message is ["ready"])
            _ready.SetResult();
        else if (message is ["listing", var action])
            Listing?.Invoke(Enum.Parse<JobAction>(action));
        else if (message is ["received", var signal])
            InterruptSignal.Received(JobLink.Number(signal));
        else if (message is ["ended", var code, var wasStopped, var at])
            _ended.SetResult((JobLink.Number(code), bool.Parse(wasStopped), JobLink.Time(at)));
        else
            _guardEnded.SetResult();
    }
}
