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

    /// <summary>The id of the child.</summary>
    public int Root { get; }

    /// <summary>The exit code of the child, once <see cref="Reap"/> has seen its end.</summary>
    public int? ExitCode { get; private set; }

    /// <summary>Whether this process still has children, but none of them belongs to the tree.</summary>
    public bool AreOnlySiblingsLeft => ChildrenOf(Environment.ProcessId) is [_, ..] children && children.TrueForAll(_siblings.Contains);

    /// <summary>Reaps the children that have ended. Returns whether this process has any others.</summary>
    public bool Reap()
    {
        int child;
        for (; (child = UnixProcess.Reap(-1, wait: false, out var code)) > 0; _siblings.Remove(child))
            ExitCode ??= child == Root ? code : null;
        return child == 0;
    }

    /// <summary>Reaps the orphans that come from outside the tree, or records them as siblings. The child must be a subreaper.</summary>
    /// <remarks>
    /// Such orphans descend from siblings, or from any process if this is PID 1. While the child lives, it adopts the tree's own orphans.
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
    /// Records a signal to a group, so that processes left there after the child exits get no second SIGTERM, which often aborts cleanup.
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

    /// <summary>Sends a signal to the child, and if asked also to the processes that share the group of this process.</summary>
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
                    _cgroup.Add(member);   // we may not signal it, but the next cgroup kill will reach it
            stopped.Reverse();
            stopped.ForEach(static member => UnixProcess.Signal(member, UnixProcess.Kill));
        }
        while (stopped.Count > 0);   // rescan: a process may have exited during the scan, reparenting a child to this process
    }

    /// <summary>Prints in the background, because a full pipe must not hold up the wait for the tree.</summary>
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
        fallback: [],   // it has ended, or is hidden
        () => [.. Directory.GetDirectories($"/proc/{process}/task")
            .SelectMany(static thread => UnixProcess.ReadOrEmpty($"{thread}/children").Split(' ')[..^1]).Select(JobLink.Number)]);
}
