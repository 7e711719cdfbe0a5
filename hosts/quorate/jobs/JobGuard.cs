using System.Collections.Concurrent;

namespace Quorate.Cli.Jobs;

/// <summary>
/// Implements <c>quorate guard</c>, the helper process that runs the user's program as its child. It starts, signals and kills the program
/// as a <see cref="Supervisor"/> decides, even if the quorate process that owns the session (the holder) dies.
/// </summary>
/// <remarks>
/// The program starts in the holder's process group, as under flock(1), so the terminal and job control work. The guard then leaves that
/// group, and has a different name, so that Ctrl-Z, group signals and <c>pkill -9 quorate</c> miss it. A service instance starts in a new
/// session, so that Ctrl-C cannot reach it before it is deregistered. With only a new group, it could not read from the terminal.
/// </remarks>
internal sealed class JobGuard : IDisposable
{
    public const string Name = "guard";

    /// <summary>The exit codes for a program that cannot be started, as in shells.</summary>
    private const int CannotRun = 126, NotFound = 127;

    /// <summary>
    /// A watchdog shell script that kills the program's process tree if this guard process dies, in case the main quorate process dies too.
    /// It finds the processes by their QUORATE_JOB environment variable.
    /// </summary>
    /// <remarks>
    /// The script runs in its own session, so that it is not stopped or killed with the holder's group or terminal. A shell exits if it
    /// cannot fork, as when the tree has exhausted the process limit. The EXIT trap then searches with builtins, which is slower. If a
    /// process's main thread has exited, its environment is visible only through its other threads. Threads are searched last, because
    /// there can be too many for one command line.
    /// </remarks>
    private const string LastResort = """
        trap '' HUP INT QUIT TERM USR1 USR2 ALRM; exec >/dev/null 2>&1
        read -r line
        [ -z "$CGROUP" ] || echo 1 >"$CGROUP/cgroup.kill"
        marked() { while read -r line || [ -n "$line" ]; do case $line in *"$MARK"*) return 0; esac; done; return 1; }
        trap 'cd /proc; found=1; while [ -n "$found" ]; do
            found=; for p in [0-9]*; do [ $p != $$ ] && marked <$p/environ && kill -9 $p && found=1; done
        done' EXIT
        for each in '/proc/[0-9]*' '/proc/[0-9]*/task/*'; do
            while found=$(grep -lzxF "$MARK" $each/environ | cut -d/ -f3); [ -n "$found" ]; do kill -9 $found; sleep 0.1; done
        done
        trap - EXIT
        [ -z "$CGROUP" ] || { sleep 1; find "$CGROUP" -depth -type d -exec rmdir {} +; }
        """;

    /// <summary>
    /// The longest sleep between deadline checks. .NET timers stop while the machine is suspended, so a longer sleep could overshoot the
    /// lease deadline after a resume.
    /// </summary>
    private const int WaitMillisecondsMax = 50;

    // BlockingCollection is avoided because it yields the CPU dozens of times before it sleeps. With a CPU-bound program, each yield would
    // delay the guard by a whole time slice.
    private readonly ConcurrentQueue<string[]> _inbox = [];
    private readonly AutoResetEvent _posted = new(initialState: false);
    private readonly Supervisor _supervisor = new();
    private readonly SignalCopies _copies = new();
    private readonly int _group = UnixProcess.GroupOf(0);
    private readonly JobLink _holder;
    private readonly Cgroup _cgroup;
    private readonly Companion? _lastResort;
    private readonly JobControl _control;
    private readonly string _mark;
    private readonly Func<SessionId, byte[], ValueTask<bool>> _close;
    private Task _closing = Task.CompletedTask;
    private (SessionId Id, byte[] Password)? _session;
    private (string[] Command, string[] Variables, ulong Blocked, bool IsApart) _start;
    private ProcessTree? _tree;
    private int _startFailure = JobOptions.Failed;

    private JobGuard(int socket, string job, Func<SessionId, byte[], ValueTask<bool>> close)
    {
        _close = close;
        UnixProcess.OwnProcFiles();
        File.WriteAllText("/proc/self/comm", "job-guard");
        _holder = new(UnixProcess.Inherit(socket), Post);
        _cgroup = Cgroup.Of(job);
        _mark = $"QUORATE_JOB={job}";
        string[] variables = ["PATH=/usr/bin:/bin", $"MARK={_mark}", $"CGROUP={UnixProcess.Raw(_cgroup.Folder)}"];
        _lastResort = Companion.Start("job-killer", LastResort, variables, isApart: true);
        _cgroup.Enter();
        // Create this after entering the job's cgroup, so that its helper shell starts there too. Otherwise the shell would receive signals
        // sent to quorate's own cgroup, and the guard would wrongly assume that the program got them as well.
        _control = new();
        new Thread(() =>
        {
            while (true)
                Post(["own", $"{UnixProcess.Await(SignalRelay.Blocked & ~JobControl.Stops)}"]);
        })
        { IsBackground = true }.Start();
        _holder.Send("ready");
    }

    private bool IsProgramInGroup => _tree is not null && UnixProcess.GroupOf(_tree.Root) == _group;

    public static Command Command()
    {
        var socket = new Argument<int>("SOCKET");
        var job = new Argument<string>("JOB");
        var command = new Command(Name, "Runs a program for quorate lock, elect and register.") { socket, job };
        var options = new SessionOptions(command);
        command.SetAction(async (parsed, cancel) =>
        {
            var guard = new JobGuard(parsed.GetValue(socket), parsed.GetRequiredValue(job), (id, password) =>
                QuorateSession.CloseSessionAsync(options.OptionsOf(parsed), id, password, cancel));
            guard.Run();
            // Deliberately not in a finally block: if Run throws, the LastResort script must stay alive to kill the program.
            guard.Dispose();
            await guard._closing;
        });
        return command;
    }

    public void Dispose()
    {
        _control.Dispose();
        _lastResort?.Dispose();
        _cgroup.Leave();
        _cgroup.Remove();
    }

    /// <summary>
    /// Runs the guard's event loop until the main quorate process is done and all of the program's processes have exited.
    /// </summary>
    private void Run()
    {
        for (var decidedAt = JobLink.Now; !_supervisor.IsFinished;)
        {
            var next = _copies.NextAt < _supervisor.NextAt ? _copies.NextAt : _supervisor.NextAt;
            var wait = (int)Math.Clamp((next - JobLink.Now).TotalMilliseconds + 1, 0, WaitMillisecondsMax);
            var dueAt = decidedAt + TimeSpan.FromMilliseconds(wait);
            _posted.WaitOne(wait);
            while (_inbox.TryDequeue(out var message))
                Receive(message);
            // Reap before reading the process group's signals. If such a signal killed the program, it is then always recorded before the
            // exit is handled.
            _tree?.Reap();
            RecordSignalsToGroup(_tree is null ? 0 : ulong.MaxValue);
            foreach (var (signal, toGroup, toGuard) in _copies.TakeDue(JobLink.Now))
                // Do not forward a signal that the program has already received. That is the case if it went to a process group that
                // contains the program, or to both that group and the guard, which means that every process was signalled, as systemd does.
                _supervisor.Signalled(signal, toGroup && (toGuard || IsProgramInGroup) ? null
                    : toGroup && _start.IsApart ? JobAction.PassToGroup : JobAction.Pass);
            FollowTree();
            _supervisor.Delayed((decidedAt = JobLink.Now) - dueAt);
            foreach (var (action, signal) in _supervisor.Decide(decidedAt))
                Apply(action, signal);
        }
    }

    private void Post(string[] message)
    {
        _inbox.Enqueue(message);
        _posted.Set();
    }

    private void Receive(string[] message)
    {
        switch (message)
        {
            case ["session", var id, var password]:
                _session = (new(long.Parse(id, CultureInfo.InvariantCulture)), Convert.FromHexString(password));
                break;
            case ["lease", var end]:
                _supervisor.LeaseEnds(JobLink.Time(end));
                break;
            case ["start", var command, var variables, var blocked, var grace, var leaseGrace, var killAfter, var drain]:
                _start = (JobLink.List(command), JobLink.List(variables), ulong.Parse(blocked, CultureInfo.InvariantCulture),
                    JobLink.Time(drain) > TimeSpan.Zero);
                _supervisor.Begin(new(JobLink.Time(grace), JobLink.Time(leaseGrace), JobLink.Time(killAfter), JobLink.Time(drain)));
                break;
            case ["signal", var signal]:
                _copies.Reached(JobLink.Number(signal), isAtGuard: false, JobLink.Now);
                break;
            // A signal sent to the guard process itself, for example by pkill -P. Do not forward it to a service instance (quorate
            // register), which shares the guard's process group and so may have received it already.
            case ["own", var signal] when _tree is not null && JobLink.Number(signal) != UnixProcess.Child:
                _copies.Reached(JobLink.Number(signal), isAtGuard: true, JobLink.Now, isPassed: !_start.IsApart);
                break;
            case ["checked", var isHealthy]:
                _supervisor.Checked(bool.Parse(isHealthy));
                break;
            case ["withdrawn"]:
                _supervisor.Withdrawn(JobLink.Now);
                break;
            case ["refused"]:
                _supervisor.End();
                break;
            case ["done"]:
                _session = null;
                _supervisor.HolderEnded();
                break;
            case []:
                _supervisor.HolderEnded();
                break;
        }
    }

    /// <summary>
    /// Records the signals that were sent to the main quorate process's whole process group. For signals not in the <paramref name="set"/>
    /// bit mask, the program is assumed to have missed them, so they are still forwarded.
    /// </summary>
    private void RecordSignalsToGroup(ulong set)
    {
        foreach (var signal in _control.TakeSignals())
        {
            var isIgnoredByCaller = (UnixProcess.SignalsOf("self", "SigIgn") & UnixProcess.SetOf(signal)) != 0;
            // Tell the main quorate process about the signal now. Its own signal handler runs on another thread, so it could otherwise see
            // the program die before it learns which signal arrived.
            if (!isIgnoredByCaller)
                _holder.Send("received", signal);
            // The main quorate process never forwards a signal that it inherited as ignored, such as SIGINT when a script starts it with &.
            // Forward it from here, because the program may have installed its own handler.
            if (_start.IsApart && isIgnoredByCaller)
                Apply(JobAction.PassToGroup, signal);
            else if ((set & UnixProcess.SetOf(signal)) != 0)
            {
                _copies.ReachedGroup(signal, JobLink.Now);
                _tree?.Reached(_group, signal);
            }
        }
    }

    private void Apply(JobAction action, int signal)
    {
        switch (action)
        {
            case JobAction.Start:
                Start();
                break;
            case JobAction.Pass or JobAction.PassToGroup when _tree is { ExitCode: null }:
                _tree.Signal(signal, toGroup: action == JobAction.PassToGroup);
                if (action == JobAction.PassToGroup)
                    _tree.Reached(UnixProcess.GroupOf(0), signal);
                break;
            case JobAction.Terminate:
                var began = JobLink.Now;
                _tree?.Terminate(_supervisor.SearchEnd(began));
                _supervisor.Searched(JobLink.Now - began);
                break;
            case JobAction.Kill or JobAction.Warn:
                if (action == JobAction.Kill)
                    // Killing the cgroup also kills the job control helper shell. Leave the session first, or that shell's exit could make
                    // Linux send SIGHUP to quorate's process group.
                    _control.LeaveSession();
                _tree?.Apply(action);
                break;
            case JobAction.List or JobAction.MarkNotReady or JobAction.Withdraw:
                _holder.Send("listing", action);
                break;
            case JobAction.Report:
                _holder.Send("ended", _tree?.ExitCode ?? _startFailure, _supervisor.WasStopped, JobLink.Now);
                break;
            case JobAction.Close when _session is var (id, password):
                _closing = Task.Run(() => Close(id, password));
                break;
        }
    }

    private async Task Close(SessionId id, byte[] password)
    {
        try
        {
            await _close(id, password);
            Post(["withdrawn"]);
        }
        catch (Exception e) when (e is QuorateException or ArgumentException or StartRefusedException)
        {
            JobOptions.Print(e.Message);
        }
    }

    private void Start()
    {
        string[] added = [.. _start.Variables.Where(static entry => entry is not ""), _mark];
        var inherited = UnixProcess.Variables.Where(entry => !Array.Exists(added, own => own.Split('=')[0] == entry.Split('=')[0]));
        try
        {
            if (_start.IsApart)
                UnixProcess.EnterNewSession();
            _tree = new(_cgroup, () => UnixProcess.Start(_start.Command, [.. inherited, .. added], _start.Blocked, []));
            UnixProcess.RaisePriority();   // Raise the guard's priority only now, so that the program does not inherit it.
            _control.LeaveGroup();
            // The program may have missed a group signal that arrived while it was starting, so let such signals be forwarded. Exclude
            // those for which it already has a handler, because a duplicate would run the handler twice.
            RecordSignalsToGroup(IsProgramInGroup ? UnixProcess.SignalsOf($"{_tree.Root}", "SigCgt") : 0);
            _cgroup.Leave();
        }
        catch (Win32Exception e)
        {
            var name = Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(_start.Command[0]));
            JobOptions.Print($"cannot run {name}: {e.Message}");
            _startFailure = e.NativeErrorCode == UnixProcess.NoSuchFile ? NotFound : CannotRun;
            _supervisor.TreeEnded();
        }
    }

    private void FollowTree()
    {
        if (_tree is { ExitCode: null } && _control.Follow() is { } signal && _start.IsApart)
            _tree.Signal(signal, toGroup: true);
        if (_tree?.ExitCode is null)
            return;
        // Leave the session before the helper shell exits. Its exit could otherwise make Linux send SIGHUP to quorate's process group.
        _control.LeaveSession();
        _supervisor.End();
        if (_tree.AreOnlySiblingsLeft)
        {
            _control.Dispose();
            _lastResort?.Dispose();
        }
        // A scan of /proc is not atomic. Only waitpid reporting no children proves that the whole tree has exited.
        if (!_tree.Reap())
            _supervisor.TreeEnded();
    }
}
