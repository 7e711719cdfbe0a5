using Quorate.Kernel;
using Quorate.Kernel.Storage;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests the disk usage and recovered state of a standalone server across restarts.</summary>
public sealed class RestartTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_number_of_files_is_bounded_over_any_number_of_crashes(bool losesPower)
    {
        var world = SoloWorld.Serving(new() { SnapshotsKept = 2 }, new() { LogRingBytes = 8 << 20 });
        for (var start = 0; start < 150; start++)
        {
            world.Wait(0.01);
            _ = losesPower ? world.CrashAndRestart(static () => false) : world.KillAndRestart();
            Assert.InRange(world.Disk.Files.Count(), 3, 75);
        }
    }

    [Fact]
    public void Reported_disk_usage_includes_space_preallocated_for_the_journal()
    {
        var world = SoloWorld.Serving(new() { SegmentBytes = 1 << 20 });
        Assert.Equal(1 << 20, world.Server.ReportEnsemble().Members.Single().State!.DiskBytes);
    }

    /// <summary>
    /// A sole voter can normally treat its whole log as committed. One that is recovering from log corruption cannot: it does not elect
    /// itself, and the entries that it lost may have added other voters.
    /// </summary>
    [Fact]
    public void A_sole_voter_recovering_from_corruption_does_not_treat_its_whole_log_as_committed()
    {
        var world = SoloWorld.Serving();
        world.Client().Create("/last").SendAll();
        var (end, file) = (world.Server.Raft.Log.LastPosition, world.Disk[DiskFileKind.Superblock]);
        SuperblockImage.Read(file, 0, out var image);
        image = image! with { State = image.State with { RepairTarget = RepairTarget.Until(end with { Index = end.Index.Next }) } };
        image.Write(file.AsSpan(0, SuperblockImage.SlotBytes));
        image.Write(file.AsSpan(SuperblockImage.SlotBytes));
        world.Disk[DiskFileKind.Superblock] = file;

        world.KillAndRestart();

        Assert.Equal((end.Index, end.Index.Previous), (world.Server.LogEnd, world.Server.Machine.AppliedIndex));
    }

    [Fact]
    public void A_standalone_server_that_is_shutting_down_replies_to_a_write_that_is_still_being_flushed()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        world.SlowDisk = true;
        client.Create("/a").SendAll();
        world.Execute(OperatorRequest.Stop);
        world.SlowDisk = false;
        world.Finish();
        client.Expect("create /a").ExpectClose();
    }
}
