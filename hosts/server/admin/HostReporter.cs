using System.Text.Json;
using Quorate.Kernel.Members;
using Quorate.Kernel.StateMachine;

namespace Quorate.Hosts.Embedded;

/// <summary>Reports on the disks, certificates and ports of this server. The kernel passes that on to members that ask.</summary>
internal sealed class HostReporter(
    DataFolder folder, DiskFiles disk, FileReloader files, RebindableListener[] ports, PeerLinks? links, Mailbox<QueuedInput> mailbox,
    ServerOptions options, ServerListeners listeners, ConnectionLimiter clients, SocketGate admission, AuditCursor audit,
    KernelQueries queries, StorageAlarm alarm)
{
    private const long MiB = 1 << 20;
    private const int RoundsPerWrite = 3, RoundsPerLookup = 10;

    public static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private long? _free = FreeBytes(folder);   // from the last successful check of the directories
    private volatile bool _cannotWrite;
    private byte[] _described = [];
    private HostStatus _examined = new(null, null, []);   // the result of the last completed check
    private HostStatus? _status;   // for other members; null if there are none
    private bool _isExamining;

    /// <summary>The socket for the commands of operators; null if the server has none.</summary>
    public ControlSocket? Control { get; set; }

    /// <summary>The reader of the wanted members; null without an autopilot.</summary>
    public AutopilotInputs? Autopilot { get; set; }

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
    /// Serializes the report for other members. If it exceeds the kernel's size limit, drops details or reports that it was too long.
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

    /// <summary>Reads the memory of a server's clients; null until it has recovered. Kernel thread only.</summary>
    public static ClientLoad? ClientLoadOf(Server server) =>
        server.ClientBudget?.Usage is { } usage ? new(usage.Lasting, usage.Limit) : null;

    /// <summary>Looks up the ports' host names for the next <see cref="Examine"/>. It has no timeout of its own.</summary>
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
        catch (Exception e)   // otherwise reporting would stop, and other members would see a stale report forever
        {
            return new(_free, files.FirstExpiry, [DiskRules.NotExamined(e.Message)]);
        }
    }

    /// <summary>
    /// Checks the disks periodically until the kernel stops. On a member, sends the kernel a report immediately and after each change.
    /// </summary>
    /// <remarks>A single server sends no reports. It examines its disks only for the alarm.</remarks>
    public void Start(Task kernelEnded)
    {
        if (links is not null)
        {
            _status = _examined = Examine();
            links.OnReached = Describe;
            Describe();
        }
        // With timers and the thread pool, each round would wake five threads of an idle server.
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

            // An idle ensemble writes nothing else, and would not notice a disk that hangs.
            var writes = round % RoundsPerWrite == 0 || _cannotWrite;
            var examined = ExamineUnder(watchdog, writes);
            if (kernelEnded.IsCompleted)
                return;   // the folder may have been released or deleted since
            alarm.Update(examined);
            if (links is null)
                continue;
            var status = WithFactsOfKernel(examined);
            lock (_gate)
                _status = status;
            Describe();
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
                return;   // the examination has just ended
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

        // A folder that was emptied or replaced is no longer this server's.
        var ownsFolder = File.Exists(Path.Combine(folder.Path, DataFolder.LockName)) && folder.FindLost() is null;
        if (ownsFolder)
            Control?.Restore();
        return Examine();
    }

    private HostStatus ExamineAll()
    {
        var applied = listeners.AppliedClients;   // first, so that the rest of the report is not older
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
        };
    }

    /// <summary>Rounds to whole MiB, so that the report seldom changes.</summary>
    private static long? FreeBytes(DataFolder folder) => PathsOf(folder).Min(FolderAccess.FreeBytes) / MiB * MiB;

    private static string[] PathsOf(DataFolder folder) => folder.LogPath == folder.Path ? [folder.Path] : [folder.Path, folder.LogPath];

    /// <summary>
    /// Adds client load, degraded links, and the non-members that connect to this server, which other members may never see.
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

    /// <summary>Finds problems that would otherwise go unnoticed until the server has to create a file.</summary>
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
                DataFolder.RefuseLinks(used);
            return null;
        }
        catch (StartRefusedException e)
        {
            return e.Message;
        }
    }

    /// <summary>Finds problems that would otherwise go unnoticed until the next restart.</summary>
    private Problem? FindCorruption()
    {
        if (disk.FindReplaced() is { } replaced)
            return DiskRules.FileReplaced(replaced);
        if (disk.FindTruncated() is { } truncated)
            return DiskRules.FileTruncated(truncated);

        string[] needed = [Path.Combine(folder.Path, DataFolder.LockName), Path.Combine(folder.LogPath, JournalLocation.IdFile)];
        if ((disk.FindLost() ?? Array.Find(needed, static path => !File.Exists(path))) is { } missing)
            return DiskRules.FileMissing(missing);
        if (JournalLocation.FindChanged(folder.Path, folder.LogPath) is { } mismatch)
            return DiskRules.JournalMismatch(mismatch);
        if (Control?.Path is { } socket && !File.Exists(socket))
            return DiskRules.SocketMissing(socket);
        if (options.Peers?.KeepsId?.Invoke() == false)
            return DiskRules.MyidChanged(options.Settings.Id, DataFolder.Quoted(Path.Combine(folder.Path, "myid")));
        return null;
    }
}
