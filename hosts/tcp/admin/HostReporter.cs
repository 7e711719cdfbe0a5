using System.Text.Json;
using Quorate.Kernel.Members;

namespace Quorate.Hosts.Tcp;

/// <summary>Reports on the disks, certificates and ports of this server. The kernel passes that on to members that ask.</summary>
internal sealed class HostReporter(
    DataFolder folder, DiskFiles disk, FileReloader files, RebindableListener[] ports, PeerLinks? links, Mailbox<QueuedInput> mailbox,
    ServerOptions options, ServerListeners listeners, ConnectionLimiter clients, AuditCursor audit, KernelQueries queries)
{
    public const string IdLost = "is missing, unreadable or changed, so a restart would fail.";

    private const long MiB = 1 << 20;
    private const int RoundsPerWrite = 3, RoundsPerLookup = 10;
    private const string TooLong = "Its report is too long to be sent. Run quorate status on its machine.";

    public static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private long? _free = FreeBytes(folder);   // when the folders could last be examined
    private volatile bool _cannotWrite;
    private byte[] _described = [];

    /// <summary>The socket for the commands of operators; null if the server has none.</summary>
    public ControlSocket? Control { get; set; }

    public string? Note => options.AuditsRequests && audit.Dropped > 0 ? $"The log has dropped {audit.Dropped} lines since the start of "
        + "this server, so the audit log may have gaps. Search it for: Dropped" : null;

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

    /// <summary>Returns the report for other members. One that the kernel would drop for its size is cut down, and says so.</summary>
    public static byte[] Serialize(HostStatus status)
    {
        var report = JsonSerializer.SerializeToUtf8Bytes(status, ControlJson.Default.HostStatus);
        return report.Length <= EnsembleReporter.HostReportBytesMax ? report
            : status.Attempts is not null ? Serialize(status with { Attempts = null })
            : Serialize(new(status.FreeBytes, status.CertificateExpires, [TooLong], CannotCreate: status.IsStuck()));
    }

    /// <summary>Adds how this server reaches the other members at present.</summary>
    public HostStatus WithContacts(HostStatus status) => status with { Contacts = links?.Contacts(), Attempts = links?.Attempts() };

    public static StateSize LimitsOf(ServerOptions of) =>
        new(of.Limits.Znodes, of.Limits.Sessions, of.Limits.DataBytes, of.Limits.AclBytes);

    /// <summary>Looks up the hosts of the ports for the next <see cref="Examine"/>. It lasts as long as the name servers take.</summary>
    public Task CheckNames() => Task.WhenAll(ports.Select(static port => port.CheckName()));

    /// <summary>Examines the disks, the certificates and the ports. It may block.</summary>
    public HostStatus Examine()
    {
        if ((FolderAccess.FindUnreachable(folder.Path) ?? FolderAccess.FindUnreachable(folder.LogPath)) is { } unreachable)
            return new(_free, files.FirstExpiry, [unreachable], CannotCreate: true);
        if (folder.FindLost() is { } lost)
            return new(_free, files.FirstExpiry, [$"{lost} Until then the server stops when it needs a new file. If the data are lost, "
                + "restart this server before any other, and do what its log and quorate status say. A copy of the folder, as from "
                + "a move to another file system, lacks the newer writes: treat it as a lost disk."], CannotCreate: true);
        try
        {
            var applied = listeners.AppliedClients;   // first, so that the rest of the report is not older
            _free = FreeBytes(folder);
            if (FileDescriptors.AreUsedUp(options.Limits.ReservedDescriptors))
                clients.NoteShortage();
            var setAside = Diagnosis.SetAsideProblems(DiskFiles.SetAsideFolders(folder.Path, folder.LogPath));
            var (obstacle, refused) = (FindObstacle(), links?.Tls?.Problem ?? links?.Tls?.RevocationProblem);
            var unusable = ports.Select(port => port.Problem ?? port.FindLostAddress()
                    ?? (links?.HasRemote == true ? port.FindLoopbackName() : null)).Prepend(obstacle ?? FolderProblem())
                .Concat([refused is null ? null : refused + links!.Tls!.Certificates.Reminder, clients.Problem, audit.Problem]);
            return new(_free, files.FirstExpiry, [.. unusable.OfType<string>(), .. setAside, .. files.Warnings()],
                options.Settings.Priority, SharedSettings.Of(options, files.Values, links?.HasRemote == true ? listeners.Clients : []),
                listeners.BoundClients, _cannotWrite, listeners.BoundSecureClients,
                obstacle is not null || _free < options.Settings.SegmentBytes, Limits: LimitsOf(options), AppliedClients: applied);
        }
        catch (Exception e)   // otherwise the reports would end, and other members would see the last one for ever
        {
            return new(_free, files.FirstExpiry, [$"The data folder cannot be examined: {e.Message} Check its device and permissions."]);
        }
    }

    /// <summary>Tests the disks until the kernel has ended. Gives a member's kernel a report at once, and each time it changes.</summary>
    public async Task Run(Task kernelEnded)
    {
        var status = ExamineMember();
        links?.OnReached = () => Describe(status);
        for (var round = 1; !kernelEnded.IsCompleted; round++)
        {
            Describe(status);
            await Task.Delay(Interval);
            if (round % RoundsPerLookup == 0)
                _ = CheckNames();
            // An idle ensemble writes nothing else, and would not notice a disk that hangs.
            var writes = round % RoundsPerWrite == 0 || _cannotWrite;
            var work = HostConnector.OnOwnThread(() =>
            {
                _cannotWrite = writes && !folder.TryWrite();
                // A folder that was emptied or replaced is no longer this server's.
                if (File.Exists(Path.Combine(folder.Path, DataFolder.LockName)) && folder.FindLost() is null)
                    Control?.Restore();
                return ExamineMember();
            });
            if (await Task.WhenAny(work, Task.Delay(DiskTimeout)) != work)
            {
                _cannotWrite = true;
                Describe(status = status is null ? null : status with { CannotWrite = true });
            }
            status = await work is { } examined ? await WithStrangers(examined) : null;
        }

        HostStatus? ExamineMember() => links is null ? null : Examine();
    }

    /// <summary>Rounds to whole MiB, so that the report seldom changes.</summary>
    private static long? FreeBytes(DataFolder folder) => new[] { folder.Path, folder.LogPath }.Min(FolderAccess.FreeBytes) / MiB * MiB;

    /// <summary>Adds the servers that call this one and are no members. They may call no other member.</summary>
    private async Task<HostStatus?> WithStrangers(HostStatus status)
    {
        try
        {
            return status with
            {
                Foreign = await queries.Ask(static server => server.ReportEnsemble().OfOtherEnsemble.Select(id => (int)id.Value).ToArray()),
                Unlisted = [.. links!.UnlistedCalls().Select(static call => call.Id.Value)],
            };
        }
        catch (ServerEndedException)
        {
            return null;
        }
    }

    private void Describe(HostStatus? status)
    {
        if (status is null)
            return;
        lock (_gate)
        {
            var report = Serialize(WithContacts(status));
            if (!report.AsSpan().SequenceEqual(_described))
                mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.DescribeHost, new ReadOnlySpan<byte>(_described = report)));
        }
    }

    /// <summary>Finds what a server with open files does not notice until it needs a new file.</summary>
    private string? FindObstacle()
    {
        try
        {
            FolderAccess.Check(folder.Path, "dataDir");
            FolderAccess.Check(folder.LogPath, "dataLogDir");
            foreach (var used in new[] { folder.Path, folder.LogPath }.Distinct())
                DataFolder.RefuseLinks(used);
        }
        catch (StartRefusedException e)
        {
            return e.Message;
        }
        if (disk.Failure is { } failure)
            return $"A write has failed ({failure}), so the server stops at its next one. Remove the cause. Restart it before any other.";
        if (FileDescriptors.FileBytesMax is { } max && max < options.Settings.SegmentBytes + 2 * options.Limits.DataBytes)
            return $"This process may write files of at most {Diagnosis.Bytes(max)}, and stops at a larger segment or snapshot. Remove "
                + $"that limit where the server is started (ulimit -f, LimitFSIZE), and run: prlimit --pid {Environment.ProcessId} "
                + "--fsize=unlimited";
        if (_free is >= Diagnosis.FreeBytesMin and var free && free < options.Settings.SegmentBytes)   // less is a problem anyway
            return $"The next segment of the journal needs {Diagnosis.Bytes(options.Settings.SegmentBytes)}, and {Diagnosis.Bytes(free)} "
                + "are free. The server stops at it. Make room, or lower preAllocSize, which is in kilobytes, and restart the server.";
        return FolderAccess.FindObstacle(folder.Path) ?? FolderAccess.FindObstacle(folder.LogPath);
    }

    /// <summary>Finds what it does not notice until it starts again.</summary>
    private string? FolderProblem()
    {
        var damage = disk.FindReplaced() is { } copy ? $"{copy} was replaced by a copy, which gets no writes"
            : disk.FindTruncated() is { } cut ? $"{cut} was truncated by another program" : null;
        if (damage is not null)
            return $"{damage}, so a restart can lose acknowledged writes. First make a backup "
                + "(quorate snapshot). Then restore it if this is a single server. For a member of an ensemble: "
                + "hosts/docs/operating/recovery.md, Replace a lost disk.";
        string[] needed = [Path.Combine(folder.Path, DataFolder.LockName), Path.Combine(folder.LogPath, JournalLocation.IdFile)];
        if ((disk.FindLost() ?? needed.FirstOrDefault(static it => !File.Exists(it))) is { } path)
            return $"{path} was deleted or moved while the server uses it. If it was moved within its file system, move it back. "
                + "Otherwise make a backup (quorate snapshot), restart this server before any other, and do what its log and "
                + "quorate status say.";
        if (JournalLocation.FindChanged(folder.Path, folder.LogPath) is { } changed)
            return changed;
        if (Control?.Path is { } socket && !File.Exists(socket))
            return $"{socket} was deleted, so status, members and snapshot cannot reach this server. Restart it before any other.";
        var (id, file) = (options.Settings.Id, DataFolder.Quoted(Path.Combine(folder.Path, "myid")));
        // The command removes the file first, because it may belong to root.
        return options.Peers?.KeepsId?.Invoke() != false ? null
            : $"{file} {IdLost} Without that file, the host name must stay the same. "
                + "If this server takes no part, and you have corrected a wrong id, restart it. "
                + $"Otherwise run as the user of the server: rm -df {file} && echo {id} > {file}";
    }
}
