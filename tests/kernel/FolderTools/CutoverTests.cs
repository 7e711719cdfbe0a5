using CsCheck;
using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Tests.Import;

namespace Quorate.Tests.FolderTools;

/// <summary>
/// Tests that zxids keep increasing across any sequence of restores, exports and imports, even if a step starts from an older backup or
/// export.
/// </summary>
public sealed class CutoverTests
{
    private static readonly DateTimeOffset Today = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly List<byte[]> _backups = [];
    private readonly List<(string Name, byte[] Bytes)> _exports = [];
    private DateTimeOffset _now = Today;
    private Zxid _seen;

    private enum Way
    {
        Restore,
        RestoreAmongThree,
        RestoreOnAllThree,
        Export,
        Import,
    }

    private WallTime Now => new(_now.ToUnixTimeMilliseconds());

    [Fact]
    public void Zxids_keep_increasing_across_restores_exports_and_imports() => Gen.Select(
        Gen.Int[0, 10], Gen.Select(Gen.Enum<Way>(), Gen.Int[0, 100], Gen.OneOf(Gen.Int[0, 2_000], Gen.Int[0, 86_400_000])).Array[2, 6])
        .Sample(static (restarts, steps) =>
        {
            var service = new CutoverTests();
            MemoryDisk[] original = [new()];
            // Each restart increments the term, which can push it ahead of the term that a restore derives from the wall clock.
            for (var start = 0; start <= restarts; start++)
                service.Serve(original);
            foreach (var (way, copy, pause) in steps)
            {
                service._now += TimeSpan.FromMilliseconds(pause);
                service.Take(way, copy);
            }
        }, iter: 30, threads: 1);

    [Fact]
    public void Zxids_increase_across_restores_even_if_rapid_elections_outran_the_clock_derived_term()
    {
        Serve([new()]);
        MemoryDisk[] restored = [Restore(0)];
        for (var start = 0; start < 8; start++)
            Serve(restored);
        Take(Way.Restore, _backups.Count - 1);
        Take(Way.Restore, 0);
    }

    [Fact]
    public void Repeated_restores_of_a_backup_dated_in_the_future_still_produce_increasing_zxids()
    {
        _now = Today.AddYears(5);
        Serve([new()]);
        _now = Today;
        Assert.False(new FolderRestore(Backups.Read(_backups[0]), seed: 1, Now).Cutover!.FollowsClock);
        Take(Way.Restore, 0);
        Take(Way.Restore, 0);
        Take(Way.Export, 0);
    }

    [Fact]
    public void Zxids_increase_even_if_two_restored_data_directories_are_started_in_reverse_order()
    {
        Serve([new()]);
        var (earlier, later) = (Restore(0), Restore(0));
        Serve([later]);
        _now += TimeSpan.FromSeconds(4);
        Serve([earlier]);
    }

    private void Take(Way way, int copy)
    {
        if (way == Way.Export || (way == Way.Import && _exports.Count == 0))
            Export(copy);
        else
            Serve(way switch
            {
                Way.Restore => [Restore(copy)],
                Way.RestoreAmongThree => [new(), Restore(copy), new()],
                Way.RestoreOnAllThree => [Restore(copy), Restore(copy), Restore(copy)],
                _ => [Import(copy)],
            });
    }

    private MemoryDisk Restore(int copy)
    {
        var restore = new FolderRestore(Backups.Read(_backups[copy % _backups.Count]), (ulong)_now.Ticks, Now);
        var (disk, effects) = (new MemoryDisk(), new Effects());
        restore.Begin(effects);
        disk.Run(effects, (ticket, outcome, _, next) => restore.Completed(ticket, outcome, next));
        _now += restore.Cutover!.Wait;
        return disk;
    }

    private void Export(int copy)
    {
        var export = new FolderExport(Backups.Read(_backups[copy % _backups.Count]), Now);
        _exports.Add((export.SnapshotName, export.Next().ToArray()));
        _now += export.Cutover!.Wait;
        // A standalone ZooKeeper continues in the exported snapshot's epoch, and an ensemble begins the next one, so treat zxids of both
        // epochs as used.
        Grows(export.Summary!.LastZxid, new(export.Summary.LastZxid.Epoch.Next, 100));
    }

    private MemoryDisk Import(int copy)
    {
        var (name, bytes) = _exports[copy % _exports.Count];
        var import = new FolderImport([name], [], new() { TrustSnapshot = true });
        import.Give(bytes);
        var disk = MemoryFolder.WriteImport(import, Now);
        _now += import.CutoverAt(Now).Wait;
        return disk;
    }

    /// <summary>
    /// Starts a cluster on the given disks, asserts that its zxids exceed all earlier ones, and takes a backup. The session is closed
    /// first, because sessions in a backup make its restore wait longer.
    /// </summary>
    private void Serve(MemoryDisk[] disks)
    {
        var time = new ManualTime(_now);
        using var ensemble = MemoryEnsemble.Start(new() { Disk = disks[0], Disks = disks, Time = time }, disks.Length);
        using var client = new RawSession(new ConnectionStream(ensemble.Members[0].Connect()), 30_000);
        client.Ask(OpCode.CloseSession, static _ => { });
        Grows(new(client.Id.Value), ensemble.Members[0].Server.Machine.Zxid);
        _backups.Add(Backups.Take(ensemble, 0, disks[0]));
        _now = time.Provider.GetUtcNow();
    }

    private void Grows(Zxid first, Zxid last)
    {
        Assert.True(first > _seen, $"{first} is not after {_seen}");
        _seen = last;
    }
}
