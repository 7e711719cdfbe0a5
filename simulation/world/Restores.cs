using Quorate.Kernel;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Disks;

namespace Quorate.Simulation;

/// <summary>
/// The backups that the faults of a world have taken. When the world has ended, an operator restores each of them twice, the newest first.
/// </summary>
/// <remarks>
/// A restore begins another history, which the model of the service cannot follow. So each restored ensemble is a world of its own, with
/// the same members and clients, without faults, and with the checkers that need no model.
/// </remarks>
internal sealed class Restores(World world)
{
    /// <summary>A time at which the clock gives terms, as a restore needs (kernel/docs/design.md#cutover): January 2027.</summary>
    public static readonly WallTime WallStart = new(1_800_000_000_000);

    private readonly Stack<byte[]> _backups = new();
    private readonly Dictionary<Server, ulong> _copied = [];

    /// <summary>Whether the scenario had a restore when the world was created. Later ones have no effect.</summary>
    public bool ArePlanned { get; } = world.Scenario.Faults.Any(static fault => fault.Kind == FaultKind.Restore);

    /// <summary>Copies the backup of a member if it is complete, as a host does after a batch.</summary>
    public void Collect(MemberComputer member, Server server)
    {
        var backup = server.Backup;
        if (backup.Stage is not (BackupStage.Ready or BackupStage.Failed) || _copied.GetValueOrDefault(server) == backup.Begun)
            return;
        _copied[server] = backup.Begun;
        if (backup.Stage == BackupStage.Ready)
        {
            var snapshot = member.Disk.Files.First(file => file.Name == new DiskFile(DiskFileKind.Snapshot, backup.Snapshot));
            _backups.Push([.. backup.HeaderBytes, .. snapshot.Flushed()]);
        }
        member.Ask(OperatorRequest.EndBackup);
    }

    /// <summary>Runs the restored ensembles one after the other, and reports their first violation to the world.</summary>
    public void Run()
    {
        var (last, zxid, number) = (world, world.HistoryCheckers.CommittedHistory.Zxid, 0ul);
        foreach (var backup in _backups.SelectMany(static backup => Enumerable.Repeat(backup, 2)))
        {
            if (world.Checkers.Violation is not null)
                return;
            if (Restore(backup, last.Members[0].Clock.Read(last.Now).Wall, world.Seed + ++number) is not { } next)
                continue;
            var order = new RestoreOrder(next, zxid);
            next.Checkers.Add(
                [order, new ElectionSafety(), new LogAgreement(), new TreeAgreement(), next.LockHistory.Exclusion, new Rest(next),
                    new Expectations(next)]);
            var outcome = next.Run();
            world.Digest.Add(0, 0, number, 0, Convert.FromHexString(outcome.Digest));
            foreach (var line in outcome.Log)
                world.Checkers.Write($"after restore {number}: {line}");
            if (outcome.Violation is { } violation)
                world.Checkers.Report(violation.Checker, $"At {violation.At} after restore {number}: {violation.Text}");
            (last, zxid) = (next, order.Highest);
        }
    }

    /// <summary>Returns a world that begins after the wait, with the state on its first disk; null if the backup is refused.</summary>
    private World? Restore(ReadOnlySpan<byte> backup, WallTime now, ulong seed)
    {
        var reader = new BackupReader();
        for (int part; reader.Wanted > 0; backup = backup[part..])
            reader.Give(backup[..(part = Math.Min(reader.Wanted, backup.Length))]);
        if (reader.Refusal is { } refusal)
        {
            if (!world.Members.Any(static member => member.Disk.HasFailed))
                world.Checkers.Report(nameof(RestoreOrder), $"A backup from an intact disk is refused: {refusal}");
            return null;
        }
        var restore = new FolderRestore(reader, seed, now);
        var scenario = world.Scenario with
        {
            Seed = seed,
            Faults = [],
            Expectations = world.Scenario.HasQueues ? [new(ScenarioValueText.Name(RunEvent.Turns), 1)] : [],
        };
        var next = new World(scenario, checkers: [], wallStart: new(now.Milliseconds + (long)restore.Cutover!.Wait.TotalMilliseconds));
        Write(restore, next.Members[0].Disk);
        return next;
    }

    private static void Write(FolderRestore restore, SimDisk disk)
    {
        var effects = new Effects();
        restore.Begin(effects);
        for (var i = 0; i < effects.Count; i++)
        {
            disk.PerformAtOnce(effects[i], effects.Bytes(effects[i]));
            restore.Completed(effects[i].Ticket, DiskOutcome.Done, effects);
        }
    }
}
