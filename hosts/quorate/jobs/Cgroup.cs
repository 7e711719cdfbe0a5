namespace Quorate.Cli.Jobs;

/// <summary>A job's cgroup, nested in quorate's own. Linux can kill all its processes together, including other users' processes.</summary>
/// <param name="Folder">Its folder in the hierarchy of cgroup v2; empty if there is none. The folder need not exist.</param>
/// <param name="HidesLimit">
/// Whether the cgroup would hide its parent's memory or CPU limit from the program. If so, processes are moved in only to be killed.
/// </param>
internal sealed record Cgroup(string Folder, bool HidesLimit)
{
    private const string Prefix = "quorate-job-";

    private static readonly string[] Mounts = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"];

    /// <summary>
    /// The cgroup files that runtimes such as the JVM read to size their heaps and thread pools. A program in a child cgroup would not see
    /// these limits.
    /// </summary>
    private static readonly string[] Limits = ["memory.max", "memory.high", "cpu.max"];

    public static Cgroup Of(string job)
    {
        var own = Array.Find(UnixProcess.ReadOrEmpty("/proc/self/cgroup").Split('\n'), static line => line is ['0', ':', ':', ..])?[3..];
        // Verify that the directory really lists this process. In a container, the cgroup mount may expose a different subtree than the
        // path in /proc/self/cgroup refers to.
        var parent = Mounts.Select(mount => mount + own).FirstOrDefault(
            static folder => UnixProcess.ReadOrEmpty($"{folder}/cgroup.procs").Split('\n').Contains($"{Environment.ProcessId}"));
        bool IsSet(string limit) => UnixProcess.ReadOrEmpty($"{parent}/{limit}") is [>= '0' and <= '9', ..];
        return new(parent is null ? "" : Path.Combine(parent, Prefix + job), Array.Exists(Limits, IsSet));
    }

    /// <summary>Moves this process into the cgroup, if permitted, so that its next children start there.</summary>
    public void Enter() => Try(() =>
    {
        // Remove cgroups left behind by earlier jobs that were killed before they could clean up. This is safe, because Linux refuses to
        // remove a cgroup that still has processes.
        foreach (var other in Directory.GetParent(Folder)!.GetDirectories($"{Prefix}*"))
            if (other.LastWriteTimeUtc < DateTime.UtcNow.AddMinutes(-1))
                Try(other.Delete);
        if (!HidesLimit)
            Add(0);
    });

    /// <summary>Creates the cgroup and moves a process into it, if permitted. The process may belong to another user.</summary>
    public void Add(int process) =>
        Try(() => File.WriteAllText($"{Directory.CreateDirectory(Folder).FullName}/cgroup.procs", $"{process}"));

    /// <summary>Moves this process back to the parent cgroup.</summary>
    public void Leave() => Try(() => File.WriteAllText($"{Folder}/../cgroup.procs", "0"));

    /// <summary>Kills all processes in the cgroup. This needs Linux 5.14 or later, and does nothing on older kernels.</summary>
    public void Kill() => Try(() => File.WriteAllText($"{Folder}/cgroup.kill", "1"));

    /// <summary>Removes the empty cgroup, and any child cgroups that the job created.</summary>
    public void Remove() => Try(() =>
    {
        foreach (var folder in Directory.GetDirectories(Folder, "*", SearchOption.AllDirectories).OrderDescending().Append(Folder))
            Directory.Delete(folder);
    });

    private void Try(Action change)
    {
        try
        {
            if (Folder is not "")
                change();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The cgroup is optional. Without it, ProcessTree still finds and kills descendants through /proc.
        }
    }
}
