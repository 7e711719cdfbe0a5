using System.Collections.Concurrent;
using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Storage;
using Quorate.Tests.Import;

namespace Quorate.Tests.FolderTools;

/// <summary>
/// Helpers that back up in-memory servers and restore to in-memory disks, as the backup and restore commands do with files.
/// </summary>
internal static class Backups
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// Requests a backup from the given member, waits until it is ready, and returns its bytes. The member retains the backup's snapshot
    /// file until <see cref="End"/> is called.
    /// </summary>
    public static byte[] Begin(MemoryEnsemble ensemble, int member, MemoryDisk disk)
    {
        var asked = ensemble.Members[member];
        asked.Ask(OperatorRequest.Backup);
        for (var steps = 0; asked.Server.Backup.Stage != BackupStage.Ready; steps++)
        {
            Assert.True(steps < 1000 && asked.Server.Backup.Stage != BackupStage.Failed, asked.Server.Backup.Failure);
            ensemble.Advance(Step);
        }
        return [.. asked.Server.Backup.HeaderBytes, .. FileOf(disk, asked.Server.Backup.Snapshot)];
    }

    public static void End(MemoryEnsemble ensemble, int member) => ensemble.Members[member].Ask(OperatorRequest.EndBackup);

    /// <summary>Takes a backup from the given member, lets the member release the snapshot, and returns the backup's bytes.</summary>
    public static byte[] Take(MemoryEnsemble ensemble, int member, MemoryDisk disk)
    {
        var backup = Begin(ensemble, member, disk);
        End(ensemble, member);
        return backup;
    }

    /// <summary>Returns the content of a snapshot file, empty if there is none.</summary>
    public static byte[] FileOf(MemoryDisk disk, ulong snapshot)
    {
        var effects = new Effects();
        effects.DiskRead(new(1), new(DiskFileKind.Snapshot, snapshot), 0, int.MaxValue);
        return disk.Perform(effects[0], []).Found;
    }

    public static BackupReader Read(ReadOnlySpan<byte> backup, uint newestFormat = FormatVersion.Newest)
    {
        var reading = new BackupReader(newestFormat);
        while (reading.Wanted > 0)
        {
            var part = backup[..Math.Min(reading.Wanted, backup.Length)];
            backup = backup[part.Length..];
            reading.Give(part);
        }
        return reading;
    }

    /// <summary>Restores a backup to a new disk.</summary>
    public static MemoryDisk Restore(byte[] backup, ulong seed = 7, bool keepsSessions = true, uint newestFormat = FormatVersion.Newest)
    {
        var reading = Read(backup, newestFormat);
        Assert.Null(reading.Refusal);
        var restore = new FolderRestore(reading, seed, now: default, keepsSessions);
        Assert.Null(restore.Refusal);
        var (disk, effects) = (new MemoryDisk(), new Effects());
        restore.Begin(effects);
        disk.Run(effects, (ticket, outcome, _, next) => restore.Completed(ticket, outcome, next));
        Assert.True(restore.IsDurable);
        return disk;
    }
}

/// <summary>Collects the servers' diagnostic log messages, so that tests can assert on them.</summary>
internal sealed class RecordedLog : ITrace
{
    private readonly ConcurrentQueue<string> _lines = new();

    public event Action<Role, ServerId>? RoleChange;

    public bool SeesEntries => false;

    public bool SeesCommits => false;

    public bool Contains(string words) => _lines.Any(line => line.Contains(words, StringComparison.Ordinal));

    public override string ToString() => string.Join('\n', _lines);

    public void Log(LogSeverity level, ulong subject, string text) => _lines.Enqueue(text);

    public void RoleChanged(Role role, Term term, ServerId leader) => RoleChange?.Invoke(role, leader);

    public void Committed(LogIndex index, Term term, ulong chain)
    {
    }

    public void Installed(LogIndex index, Zxid zxid, Digest digest)
    {
    }

    public void Applied(in AppliedEntry entry)
    {
    }
}
