namespace Quorate.Hosts.Embedded;

/// <summary>The status rules that detect and describe problems with a server's disks and data directories.</summary>
internal static class DiskRules
{
    public const long FreeBytesMin = 256 << 20;

    private static readonly ProblemKind[] Threats =
    [
        ProblemKinds.DiskSpaceLow, ProblemKinds.DirectoryUnusable, ProblemKinds.DirectoryLost, ProblemKinds.WriteFailed,
        ProblemKinds.FileSizeLimit, ProblemKinds.FileCorrupt, ProblemKinds.FileMissing, ProblemKinds.JournalMismatch,
        ProblemKinds.MyidChanged, ProblemKinds.FilesSetAside, ProblemKinds.ZooKeeperNotRetired,
    ];

    /// <summary>Returns the problems that a member can detect locally, and that threaten its data.</summary>
    public static List<Problem> FindThreats(int member, HostStatus own)
    {
        Problem?[] problems =
        [
            .. own.Problems?.Where(static problem => Array.Exists(Threats, problem.Is)) ?? [],
            own.CannotWrite ? CannotWrite(member, "This server") : null,
            CheckSpace(member, own.FreeBytes, used: null, "this server's data"),
        ];
        return [.. problems.OfType<Problem>()];
    }

    /// <summary>Checks that a member has enough free space for another copy of its data.</summary>
    public static Problem? CheckSpace(int member, long? free, long? used, string place)
    {
        if (free is not { } bytes || bytes >= Math.Max(FreeBytesMin, used ?? 0))
            return null;
        return ProblemKinds.DiskSpaceLow.At(
            member, $"Only {Wording.Bytes(bytes)} is free for {place}. A server exits when it cannot write.", "Free up disk space.");
    }

    /// <summary>
    /// Returns a problem if the next journal segment would not fit on the disk. Less than <c>FreeBytesMin</c> of free space is not reported
    /// here, because <see cref="CheckSpace"/> already reports it.
    /// </summary>
    public static Problem? CheckNextSegment(long? free, long segmentBytes)
    {
        if (free is not { } bytes || bytes < FreeBytesMin || bytes >= segmentBytes)
            return null;
        return ProblemKinds.DiskSpaceLow.With(
            $"The next journal segment needs {Wording.Bytes(segmentBytes)}, but only {Wording.Bytes(bytes)} is free. "
            + "The server will exit when it needs that segment.",
            "Free up disk space, or lower preAllocSize (in kilobytes) and restart the server.");
    }

    /// <summary>
    /// Returns a problem if the process's file size limit (ulimit -f) is below the largest file that the server may write. A null
    /// <paramref name="limit"/> means unlimited.
    /// </summary>
    public static Problem? CheckFileSizeLimit(long? limit, long largestFile, int processId)
    {
        if (limit is not { } bytes || bytes >= largestFile)
            return null;
        return ProblemKinds.FileSizeLimit.With(
            $"This process has a file size limit of {Wording.Bytes(bytes)}, and will exit if a segment or snapshot exceeds it.",
            "Remove that limit where the server is started (ulimit -f, LimitFSIZE), and run: "
            + $"prlimit --pid {processId} --fsize=unlimited");
    }

    /// <summary>
    /// Returns a problem if there are set-aside directories, in which an earlier repair saved corrupt files. They block the next repair.
    /// </summary>
    public static Problem? CheckSetAside(IReadOnlyList<string> folders)
    {
        if (folders.Count == 0)
            return null;
        return ProblemKinds.FilesSetAside.With(
            $"A repair set aside corrupt files in {string.Join(" and ", folders)}. They block the next repair.",
            "Delete them only once the cluster is serving your data.");
    }

    public static Problem ZooKeeperNotRetired(string error) => ProblemKinds.ZooKeeperNotRetired.With(
        $"ZooKeeper could start again and serve outdated data, because its version-2 cannot be renamed: {error.TrimEnd('.')}.",
        "Disable ZooKeeper. Then fix the cause, or move version-2 out of dataDir and dataLogDir.");

    public static Problem CannotWrite(int member, string subject) => ProblemKinds.DiskFails.At(
        member, $"{subject} cannot write to its disk: a test write failed or is hanging.", "Check the device and the system log.");

    public static Problem FolderHangs() =>
        ProblemKinds.DirectoryHangs.With(
            "The file system that holds dataDir or dataLogDir is not responding.", "Repair it before restarting.");

    public static Problem FolderUnusable(string refusal) => ProblemKinds.DirectoryUnusable.With(refusal);

    public static Problem JournalMismatch(string mismatch) => ProblemKinds.JournalMismatch.With(mismatch);

    public static Problem NotExamined(string error) =>
        ProblemKinds.DirectoryUnusable.With($"The data directory cannot be inspected: {error}", "Check its device and permissions.");

    public static Problem FolderLost(string loss) => ProblemKinds.DirectoryLost.With(
        $"{loss} Otherwise the server will exit when it needs a new file.",
        "Do not use a copy of the directory: it would be missing recent writes.");

    public static Problem WriteFailed(string failure) => ProblemKinds.WriteFailed.With(
        $"A write failed ({failure}), so the server will exit on its next write.",
        "Fix the cause. Restart this server before any other member.");

    public static Problem FileReplaced(string path) => FileCorrupt($"{path} was replaced by a copy, which receives no writes");

    public static Problem FileTruncated(string path) => FileCorrupt($"{path} was truncated by another program");

    public static Problem FileMissing(string path) => ProblemKinds.FileMissing.With(
        $"{path} was deleted or moved while the server was using it.",
        "Move it back, or take a backup (quorate snapshot) before any restart.");

    public static Problem SocketMissing(string path) => ProblemKinds.FileMissing.With(
        $"{path} was deleted, so quorate status, members and snapshot cannot reach this server.",
        "Restart this server before any other member.");

    /// <remarks>
    /// The suggested shell command deletes myid before rewriting it, because the server's user cannot overwrite a file that root owns.
    /// </remarks>
    public static Problem MyidChanged(ServerId id, string quotedPath) => ProblemKinds.MyidChanged.With(
        $"{quotedPath} is missing, unreadable or changed, so a restart would fail. Without that file, the hostname must stay the same.",
        "If this server is not participating and you have corrected a wrong id, restart it. Otherwise run as the server's user: "
        + $"rm -df {quotedPath} && echo {id} > {quotedPath}");

    private static Problem FileCorrupt(string corruption) => ProblemKinds.FileCorrupt.With(
        $"{corruption}, so a restart can lose acknowledged writes.", "Take a backup (quorate snapshot) before any restart.");
}
