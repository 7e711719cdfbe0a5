namespace Quorate.Cli.Jobs;

/// <summary>A child of this process, and all its descendants.</summary>
/// <remarks>
/// This process is a subreaper, so an orphan remains its descendant in any process group or session. Children that existed earlier are
/// <i>siblings</i>, and not part of the tree. They can be inherited from a shell that execs quorate, as with <c>&gt;(tee log)</c>.
/// </remarks>
internal sealed class ProcessTree
{
    private readonly List<int> _siblings = ChildrenOf(Environment.ProcessId);
    private readonly Cgroup _cgroup;
    private int? _terminated;   // the process group that has already received SIGTERM

    /// <summary>Starts a tree.</summary>
    /// <param name="cgroup">The cgroup of the job.</param>
    /// <param name="start">Starts the child, and returns its id.</param>
    public ProcessTree(Cgroup cgroup, Func<int> start)
    {
        UnixProcess.BecomeSubreaper();
        (_cgroup, Root) = (cgroup, start());
    }

    /// <summary>Whether /proc belongs to this PID namespace, and lists each thread's children.</summary>
    public static bool CanBeSeen =>
        new DirectoryInfo("/proc/self").LinkTarget == $"{Environment.ProcessId}" && File.Exists("/proc/thread-self/children");

    /// <summary>The PID of the direct child process at the root of the tree.</summary>
    public int Root { get; }

    /// <summary>The root process's exit code; null until <see cref="Reap"/> has reaped it.</summary>
    public int? ExitCode { get; private set; }

    /// <summary>Whether this process still has children, but none of them belongs to the tree.</summary>
    public bool AreOnlySiblingsLeft => ChildrenOf(Environment.ProcessId) is [_, ..] children && children.TrueForAll(_siblings.Contains);

    /// <summary>Reaps all child processes that have exited. Returns true if this process still has children.</summary>
    public bool Reap()
    {
        int child;
        for (; (child = UnixProcess.Reap(-1, wait: false, out var code)) > 0; _siblings.Remove(child))
            ExitCode ??= child == Root ? code : null;
        return child == 0;
    }

    /// <summary>
    /// Handles unrelated orphans that were reparented to this process: reaps those that have exited, and records the rest as siblings, so
    /// that they are not killed with the tree.
    /// </summary>
    /// <remarks>
    /// Such orphans descend from siblings, or from any process if this is PID 1. The tree's root process must be a subreaper: while it is
    /// alive it adopts the tree's own orphans, so any orphan that arrives here is unrelated.
    /// </remarks>
    public void FollowSiblings()
    {
        if (_siblings is [] && Environment.ProcessId != 1)
            return;
        Reap();
        var orphans = ChildrenOf(Environment.ProcessId).FindAll(child => child != Root && !_siblings.Contains(child));
        if (ExitCode is null && JobControl.IsLiving(Root))
            _siblings.AddRange(orphans);
    }

    /// <summary>
    /// Records that the given process group has received a signal. After a SIGTERM, <c>Terminate</c> skips that group once the root process
    /// has exited, because many programs abort their cleanup on a second SIGTERM.
    /// </summary>
    public void Reached(int group, int signal) => _terminated = signal == UnixProcess.Terminate ? group : _terminated;

    /// <summary>Carries out <see cref="JobAction.Kill"/> or <see cref="JobAction.Warn"/>.</summary>
    public void Apply(JobAction action)
    {
        if (action == JobAction.Kill)
            Kill();
        else
            Warn(string.Join(", ", Members()));
    }

    /// <summary>
    /// Sends the signal to the tree's root process. If <paramref name="toGroup"/> is true, also sends it to every descendant in this
    /// process's process group.
    /// </summary>
    public void Signal(int signal, bool toGroup) => (toGroup ? Members() : [Root])
        .Where(member => member == Root || UnixProcess.GroupOf(member) == UnixProcess.GroupOf(0)).ToList()
        .ForEach(member => UnixProcess.Signal(member, signal));

    /// <summary>Sends SIGTERM to the child, and to all descendants that are found before a deadline.</summary>
    public void Terminate(TimeSpan searchEnd)
    {
        var members = Members(searchEnd).ToList();
        members.FindAll(member => ExitCode is null || UnixProcess.GroupOf(member) != _terminated)
            .ForEach(static member => UnixProcess.Signal(member, UnixProcess.Terminate));
        members.ForEach(static member => UnixProcess.Signal(member, UnixProcess.Continue));
    }

    /// <summary>Sends SIGSTOP to each process as soon as it is found, and then SIGKILL to all of them.</summary>
    /// <remarks>
    /// Stopping comes first because running or exiting processes compete with the search for CPU, and an exit reparents children. Children
    /// are killed before parents, because Linux sends SIGHUP and SIGCONT to a stopped group that becomes orphaned.
    /// </remarks>
    private void Kill()
    {
        _cgroup.Kill();
        HashSet<int> found = [];
        List<int> stopped;
        do
        {
            stopped = [];
            foreach (var member in Members(isNew: found.Add))
                if (UnixProcess.Signal(member, UnixProcess.Stop))
                    stopped.Add(member);
                else
                    // If this process lacks permission to signal it, move it into the cgroup, so that the next cgroup kill terminates it.
                    _cgroup.Add(member);
            stopped.Reverse();
            stopped.ForEach(static member => UnixProcess.Signal(member, UnixProcess.Kill));
        }
        while (stopped.Count > 0);   // rescan: a process may have exited during the scan, reparenting a child to this process
    }

    /// <summary>
    /// Warns that processes survived SIGKILL. It prints from a background task, so that a full stderr pipe cannot block the caller, which
    /// must keep waiting for those processes.
    /// </summary>
    private static void Warn(string members) => _ = Task.Run(() => JobOptions.Print(
        $"THE PROGRAM IS STILL RUNNING: its processes ({members}) survived SIGKILL. They belong to another user or are blocked on I/O. "
        + "quorate will not close the session until they exit. If the session expires, another copy may run at the same time. "
        + "Kill them as root.",
        Timeout.InfiniteTimeSpan));

    /// <summary>Enumerates the tree lazily, parents first, so that a parent is signalled before it can react to a child's exit.</summary>
    /// <remarks>
    /// Children are returned youngest first, because the youngest may be about to fork and exit. The search then descends into the oldest
    /// first, because that leads to the processes that keep spawning new ones.
    /// </remarks>
    private IEnumerable<int> Members(TimeSpan? until = null, Func<int, bool>? isNew = null)
    {
        Stack<int> parents = new([Environment.ProcessId]);
        do
            foreach (var member in ChildrenOf(parents.Pop()).Except(_siblings).Reverse().Where(isNew ?? (static _ => true)))
            {
                parents.Push(member);
                yield return member;
            }
        while (parents.Count > 0 && (until is null || JobLink.Now < until));
    }

    private static List<int> ChildrenOf(int process) => DiskErrors.ReadOr<List<int>>(
        fallback: [],   // The process has exited, or /proc hides it from this user.
        () => [.. Directory.GetDirectories($"/proc/{process}/task")
            .SelectMany(static thread => UnixProcess.ReadOrEmpty($"{thread}/children").Split(' ')[..^1]).Select(JobLink.Number)]);
}
