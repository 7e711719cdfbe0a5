namespace Quorate.Cli.Jobs;

/// <summary>
/// Runs a program and its descendants for <c>quorate lock</c>, <c>elect</c> or <c>register</c>. This class runs in the holder: the process
/// that owns the ZooKeeper session.
/// </summary>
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

    /// <summary>Starts the guard process, which later launches and supervises the program.</summary>
    /// <param name="sessionArguments">The connection options that the guard uses to reach the servers.</param>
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

    /// <summary>Whether the program was killed because its guard process had died.</summary>
    public bool HasLostGuard { get; private set; }

    /// <summary>Starts all thread pool threads up front, and keeps them alive. Call it before the first use of the pool.</summary>
    /// <remarks>The program can exhaust the process limit, and .NET aborts if it cannot start a thread.</remarks>
    public static void ReserveThreads()
    {
        const int count = 4;
        AppContext.SetData("System.Threading.ThreadPool.ThreadsToKeepAlive", $"{count}");
        if (!ThreadPool.SetMinThreads(count, 1) || !ThreadPool.SetMaxThreads(count, 1))
            return;   // The pool size is fixed by runtime configuration, such as an environment variable.
        using var started = new Barrier(count);
        Task.WaitAll(Enumerable.Range(0, count).Select(_ => Task.Run(() => started.SignalAndWait())).ToArray());
    }

    /// <summary>
    /// Sends the session's id and password to the guard process, so that it can close the session if this process is killed.
    /// </summary>
    public void Guard(QuorateSession session) => _link.Send("session", session.Id.Value, Convert.ToHexString(session.SessionPassword.Span));

    /// <inheritdoc cref="Supervisor.Checked"/>
    public void Checked(bool isHealthy) => _link.Send("checked", isHealthy);

    /// <inheritdoc cref="Supervisor.Withdrawn"/>
    public void Withdrawn() => _link.Send("withdrawn");

    /// <summary>Terminates the program, because the servers rejected its service registration.</summary>
    public void Refused() => _link.Send("refused");

    /// <summary>Runs the program, and returns once it and all its descendants have exited.</summary>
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
        // The guard process must kill the program KillMargin before the lease expires. If it has not finished one CheckInterval later, this
        // process does the killing itself, within the rest of the margin.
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
            // Take the terminal back, because a killed program cannot restore the foreground process group itself.
            UnixProcess.InheritTerminal(JobControl.ForegroundGroup);
        signals.PassTo(null);
        // Trust the guard's exit report only if it predates the end of the wait loop. After that, this process may have killed the program,
        // which the guard would misreport as the program exiting on its own.
        if (_ended.Task.IsCompleted && await _ended.Task is var (code, wasStopped, reportedAt) && reportedAt <= overAt)
            return (code, wasStopped);
        HasLostGuard = !isLate;
        return (InterruptSignal.Signalled + UnixProcess.Kill, isLate);

        void SendLease()
        {
            if (held is not var (lease, client))
                return;
            var end = lease.MayAct ? lease.Handle.Deadline : Instant.Origin;
            // Convert the deadline to the clock shared with the guard. Read JobLink.Now before client.Now, so that a pause between the two
            // reads can only shorten the lease, never extend it.
            if (end != deadline)
                _link.Send("lease", leaseEnd = JobLink.Now + (end - client.Now));
            deadline = end;
        }
    }

    /// <summary>Tells the guard process to exit without closing the session, and waits for it.</summary>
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

    /// <summary>Kills the guard process, the program and all their descendants, and waits until they have exited.</summary>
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
        await _guardEnded.Task;   // Wait for the guard's socket to close, because its exit report may still be unread.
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
