using System.Text.Json;
using Quorate.Kernel.Members;
using Quorate.Kernel.StateMachine;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// Builds a health report on this server's disks, certificates and ports. The kernel sends the report to other members when they ask for
/// this server's status.
/// </summary>
internal sealed class HostReporter(
    DataFolder folder, DiskFiles disk, FileReloader files, RebindableListener[] ports, PeerLinks? links, Mailbox<QueuedInput> mailbox,
    ServerOptions options, ServerListeners listeners, ConnectionLimiter clients, SocketGate admission, AuditCursor audit,
    KernelQueries queries, StorageAlarm alarm, AccessAlarm access)
{
    private const long MiB = 1 << 20;
    private const int RoundsPerComparison = 2, RoundsPerWrite = 3, RoundsPerLookup = 10;

    public static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private long? _free = FreeBytes(folder);   // The free disk space in bytes, as of the last successful check of the data directories.
    private volatile bool _cannotWrite;
    private byte[] _described = [];
    private HostStatus _examined = new(null, null, []);   // the result of the last completed check
    private HostStatus? _status;   // The health report for other members; null on a standalone server.
    private bool _isExamining;

    /// <summary>The control socket for administrative commands; null if the server has none.</summary>
    public ControlSocket? Control { get; set; }

    /// <summary>Reads the desired member list for the autopilot; null if there is no members file.</summary>
    public AutopilotInputs? Autopilot { get; set; }

    /// <summary>Retires the files of the ZooKeeper that this server has replaced.</summary>
    public ZooKeeperRetirement? Retirement { get; set; }

    public Problem? DroppedAuditLines => options.AuditsRequests && audit.Dropped > 0 ? HostRules.AuditDropped(audit.Dropped) : null;

    private bool HasRemoteMembers => links?.HasRemote == true;

    /// <summary>Parses the report of another member; null if there is none, or it is malformed.</summary>
    public static HostStatus? Parse(ReadOnlySpan<byte> report)
    {
        try
        {
            return report.IsEmpty ? null : JsonSerializer.Deserialize(report, ControlJson.Default.HostStatus);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>
    /// Serializes the health report for other members. If it exceeds the kernel's size limit, the connection attempts are left out. If it
    /// is still too long, a minimal report that says so is returned instead.
    /// </summary>
    public static byte[] Serialize(HostStatus status)
    {
        var report = JsonSerializer.SerializeToUtf8Bytes(status, ControlJson.Default.HostStatus);
        if (report.Length <= EnsembleReporter.HostReportBytesMax)
            return report;
        if (status.Attempts is not null)
            return Serialize(status with { Attempts = null });
        return Serialize(new(status.FreeBytes, status.CertificateExpires, [HostRules.ReportTooLong()], CannotCreate: status.IsStuck()));
    }

    /// <summary>Adds the current state of this server's connections to the other members.</summary>
    public HostStatus WithContacts(HostStatus status) => status with { Contacts = links?.Contacts(), Attempts = links?.Attempts() };

    public static StateSize LimitsOf(ServerOptions of) => StateSize.Of(ReplicatedLimits.Of(of.Limits));

    /// <summary>
    /// Returns how much of the given server's client memory budget is in use; null until the server has finished recovery. Call it only on
    /// the kernel thread.
    /// </summary>
    public static ClientLoad? ClientLoadOf(Server server) =>
        server.ClientBudget?.Usage is { } usage ? new(usage.Lasting, usage.Limit) : null;

    /// <summary>
    /// Resolves the listeners' host names, so that the next <see cref="Examine"/> uses current DNS results. The lookups have no timeout.
    /// </summary>
    public Task CheckNames() => Task.WhenAll(ports.Select(static port => port.CheckName()));

    /// <summary>Examines the disks, the certificates and the ports. It may block.</summary>
    public HostStatus Examine()
    {
        if (FindInaccessibleFolder() is { } inaccessible)
            return new(_free, files.FirstExpiry, [inaccessible], CannotCreate: true);
        try
        {
            return ExamineAll();
        }
        // Catch everything. An escaping exception would stop the reporting thread, and other members would see a stale report forever.
        catch (Exception e)
        {
            return new(_free, files.FirstExpiry, [DiskRules.NotExamined(e.Message)]);
        }
    }

    /// <summary>
    /// Starts checking the disks periodically, until the kernel stops. On a cluster member, also sends the kernel a health report now and
    /// whenever the report changes.
    /// </summary>
    /// <remarks>A standalone server sends no reports. Its checks update the storage alarm and restore the control socket.</remarks>
    public void Start(Task kernelEnded)
    {
        if (links is not null)
        {
            _status = _examined = Examine();
            links.OnReached = Describe;
            Describe();
        }
        // Use one dedicated thread. With timers and the thread pool, each periodic check would wake five threads on an idle server.
        _ = Task.Factory.StartNew(() => Run(kernelEnded), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private void Run(Task kernelEnded)
    {
        using var watchdog = new Timer(_ => ReportHang());
        for (var round = 1; ; round++)
        {
            Thread.Sleep(Interval);
            if (kernelEnded.IsCompleted)
                return;
            if (round % RoundsPerLookup == 0)
                _ = CheckNames();

            // Make a test write every few rounds. An idle cluster writes nothing else, so it would not notice a hung disk.
            var writes = round % RoundsPerWrite == 0 || _cannotWrite;
            var examined = ExamineUnder(watchdog, writes);
            if (kernelEnded.IsCompleted)
                // Discard the result: the server has stopped, so its data directory may have been unlocked or deleted during the check.
                return;
            alarm.Update(examined);
            if (links is null)
                continue;
            // Sent from here, because the kernel thread is about to be woken anyway.
            mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.ConfirmAddresses, new ReadOnlySpan<byte>(links.ReachedServers())));
            var status = WithFactsOfKernel(examined);
            lock (_gate)
                _status = status;
            Describe();
            if (round % RoundsPerComparison == 0)
                CompareAccess();
        }
    }

    private void CompareAccess()
    {
        try
        {
            access.Update(access.Compare().GetAwaiter().GetResult());
        }
        catch (ServerEndedException)
        {
            // The next round ends the loop.
        }
    }

    private HostStatus ExamineUnder(Timer watchdog, bool writes)
    {
        lock (_gate)
            _isExamining = true;
        watchdog.Change(DiskTimeout, Timeout.InfiniteTimeSpan);
        var examined = TestAndExamine(writes);
        watchdog.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        lock (_gate)
        {
            _isExamining = false;
            _examined = examined;
        }
        return examined;
    }

    private void ReportHang()
    {
        lock (_gate)
        {
            if (!_isExamining)
                return;   // The disk check finished just as the watchdog fired.
            _cannotWrite = true;
            if (_status is not null)
                _status = _status with { CannotWrite = true };
            Describe();
            alarm.Update(_examined with { CannotWrite = true });
        }
    }

    private HostStatus TestAndExamine(bool writes)
    {
        _cannotWrite = writes && !folder.TryWrite();

        // Recreate a missing control socket only if the data directory still belongs to this server, that is, it was not emptied or
        // replaced.
        var ownsFolder = File.Exists(Path.Combine(folder.Path, FolderEntries.LockName)) && folder.FindLost() is null;
        if (ownsFolder)
            Control?.Restore();
        return Examine();
    }

    private HostStatus ExamineAll()
    {
        // Read the applied client address first, so that the port status in the rest of the report is at least as recent.
        var applied = listeners.AppliedClients;
        _free = FreeBytes(folder);
        if (FileDescriptors.AreUsedUp(options.Limits.ReservedDescriptors))
            clients.RecordShortage();

        var obstacle = FindObstacle();
        Problem?[] problems =
        [
            obstacle ?? FindCorruption(),
            .. ports.Select(ProblemOf),
            FindRefusedCertificate(),
            Autopilot?.Problem,
            HostRules.CheckShortage(clients.Shortage),
            HostRules.CheckQueueDelay(admission.Report.QueueDelay),
            audit.IsStalled ? HostRules.AuditStalled() : null,
            DiskRules.CheckSetAside(DiskFiles.SetAsideFolders(folder.Path, folder.LogPath)),
            Retirement?.Problem,
            .. files.Warnings().Select(HostRules.Describe),
        ];
        var forClients = HasRemoteMembers ? listeners.Clients : [];
        return new(_free, files.FirstExpiry, [.. problems.OfType<Problem>()])
        {
            Priority = options.Settings.Priority,
            Settings = SharedSettings.Of(options, files.Values, forClients),
            Clients = listeners.BoundClients,
            SecureClients = listeners.BoundSecureClients,
            AppliedClients = applied,
            CannotWrite = _cannotWrite,
            CannotCreate = obstacle is not null || _free < options.Settings.SegmentBytes,
            Limits = LimitsOf(options),
            AcceptsNewDisks = options.Settings.AcceptsNewDisks,
        };
    }

    /// <summary>
    /// Returns the free space of the data or journal directory, whichever is lower. It is rounded down to whole MiB, so that the health
    /// report seldom changes.
    /// </summary>
    private static long? FreeBytes(DataFolder folder) => PathsOf(folder).Min(FolderAccess.FreeBytes) / MiB * MiB;

    private static string[] PathsOf(DataFolder folder) => folder.LogPath == folder.Path ? [folder.Path] : [folder.Path, folder.LogPath];

    /// <summary>
    /// Adds the client load, the degraded peer links, and the non-members that connect to this server to the given report. Other members
    /// may learn of those non-members only from this report. Returns null if the kernel has stopped.
    /// </summary>
    private HostStatus? WithFactsOfKernel(HostStatus status)
    {
        try
        {
            var facts = queries.Ask(static server => (ForeignOf(server), ClientLoadOf(server), server.DegradedLinks));
            var (foreign, load, degraded) = facts.GetAwaiter().GetResult();
            return status with
            {
                Foreign = foreign,
                ClientLoad = load,
                DegradedLinks = degraded,
                Unlisted = [.. links!.UnlistedCalls().Select(static call => call.Id.Value)],
            };
        }
        catch (ServerEndedException)
        {
            return null;
        }

        static int[] ForeignOf(Server server) => [.. server.ReportEnsemble().OfOtherEnsemble.Select(static id => (int)id.Value)];
    }

    private void Describe()
    {
        lock (_gate)
        {
            if (_status is null)
                return;
            var report = Serialize(WithContacts(_status));
            if (report.AsSpan().SequenceEqual(_described))
                return;
            _described = report;
            mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.DescribeHost, new ReadOnlySpan<byte>(report)));
        }
    }

    private Problem? ProblemOf(RebindableListener port)
    {
        if (port.Problem is { } refusal)
            return HostRules.PortUnavailable(refusal);
        var fault = port.FindLostAddress();
        if (fault is null && HasRemoteMembers)
            fault = port.FindLoopbackName();
        return fault is null ? null : HostRules.Describe(fault);
    }

    private Problem? FindRefusedCertificate()
    {
        if (links?.Tls is not { } tls || (tls.FindRefusal() ?? tls.FindRevocation()) is not { } warning)
            return null;
        return HostRules.Describe(warning with { Remedy = warning.Remedy + tls.Certificates.Reminder });
    }

    private Problem? FindInaccessibleFolder()
    {
        if ((FolderAccess.FindUnreachable(folder.Path) ?? FolderAccess.FindUnreachable(folder.LogPath)) is { } unreachable)
            return DiskRules.FolderUnusable(unreachable);
        return folder.FindLost() is { } loss ? DiskRules.FolderLost(loss) : null;
    }

    /// <summary>
    /// Returns a problem that would prevent creating files, such as wrong permissions or a full disk, so that it is reported before the
    /// server needs a new file. Returns null if there is none.
    /// </summary>
    private Problem? FindObstacle()
    {
        if (FindRefusalOfFolders() is { } refusal)
            return DiskRules.FolderUnusable(refusal);
        if (disk.Failure is { } failure)
            return DiskRules.WriteFailed($"{failure}");

        var largestFile = options.Settings.SegmentBytes + 2 * Math.Min(options.Limits.DataBytes, options.Limits.StateBytes);
        if (DiskRules.CheckFileSizeLimit(FileDescriptors.FileBytesMax, largestFile, Environment.ProcessId) is { } limit)
            return limit;
        if (DiskRules.CheckNextSegment(_free, options.Settings.SegmentBytes) is { } lackOfSpace)
            return lackOfSpace;

        var obstacle = PathsOf(folder).Select(FolderAccess.FindObstacle).FirstOrDefault(static found => found is not null);
        return obstacle is null ? null : DiskRules.FolderUnusable(obstacle);
    }

    /// <summary>Returns why startup would reject the directories; null if it would accept them.</summary>
    private string? FindRefusalOfFolders()
    {
        try
        {
            FolderAccess.Check(folder.Path, "dataDir");
            if (folder.LogPath != folder.Path)
                FolderAccess.Check(folder.LogPath, "dataLogDir");
            foreach (var used in PathsOf(folder))
                FolderEntries.RefuseLinks(used);
            return null;
        }
        catch (StartRefusedException e)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// Detects files that were deleted, replaced or truncated while the server was running, which would otherwise go unnoticed until the
    /// next restart.
    /// </summary>
    private Problem? FindCorruption()
    {
        if (disk.FindReplaced() is { } replaced)
            return DiskRules.FileReplaced(replaced);
        if (disk.FindTruncated() is { } truncated)
            return DiskRules.FileTruncated(truncated);

        string[] needed = [Path.Combine(folder.Path, FolderEntries.LockName), Path.Combine(folder.LogPath, JournalLocation.IdFile)];
        if ((disk.FindLost() ?? Array.Find(needed, static path => !File.Exists(path))) is { } missing)
            return DiskRules.FileMissing(missing);
        if (JournalLocation.FindChanged(folder.Path, folder.LogPath) is { } mismatch)
            return DiskRules.JournalMismatch(mismatch);
        if (Control?.Path is { } socket && !File.Exists(socket))
            return DiskRules.SocketMissing(socket);
        if (options.Peers?.KeepsId?.Invoke() == false)
            return DiskRules.MyidChanged(options.Settings.Id, ShellText.Quoted(Path.Combine(folder.Path, "myid")));
        return null;
    }
}
