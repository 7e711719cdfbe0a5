using Quorate.Kernel;
using Quorate.Tests.Kits;
using Quorate.Tests.Storage;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that a member whose disk was rolled back to an older copy still serves clients correctly in the cases where its peers do not
/// reject the disk as outdated.
/// </summary>
public sealed class OlderCopyTests
{
    private readonly List<string> _notes = [], _replies = [];

    [Theory]
    [InlineData(1, 0, false)]
    [InlineData(3, 0, false)]
    [InlineData(3, 0, true)]
    [InlineData(1, 300, false)]
    [InlineData(3, 300, false)]
    public void A_member_whose_disk_and_start_count_were_rolled_back_can_still_open_sessions(int forgottenStarts, int writes, bool leads)
    {
        var world = Ensemble(new() { SegmentBytes = 12 << 10, SnapshotEveryEntries = 100, SnapshotsKept = 1 });
        var copy = ForgetStarts(world, forgottenStarts);
        world.Connect("writer", 1);
        for (var i = 0; i < writes; i++)
        {
            world.Client("writer").Set("/", $"{i}");
            world.Settle();
        }
        foreach (var id in (int[])[1, 2])
            world.End(id, keeps: null);
        foreach (var id in (int[])[1, 2])
            world.Restart(id);
        _notes.Clear();
        StartOn(copy, world);
        world.Settle();
        world.Elect(1);
        if (leads)
        {
            world.End(1, keeps: null);
            world.Elect(3);
        }

        Assert.Contains(_notes, note => note.Contains(writes > 0 ? "Installed a snapshot" : "older copy", StringComparison.Ordinal));
        AssertServes(world);
    }

    /// <summary>
    /// With <c>FlushBeforeReply</c> off, the leader tolerates a member that has lost entries, so the rolled-back member accepts clients
    /// while it is still catching up on the sessions that it opened before.
    /// </summary>
    [Fact]
    public void A_rolled_back_member_never_gives_a_new_client_a_session_opened_before_the_rollback()
    {
        var world = Ensemble(new() { FlushBeforeReply = false });
        StartOn(ForgetStarts(world, 1), world);
        var earlier = world.Client("forgotten").Session;
        world.Settle(until: () => world[3].Server.State != ServerState.Recovering);
        var early = new ServerClient("early", world[3], _replies.Add);
        world.Run(TimeSpan.FromSeconds(1));

        Assert.NotEqual(earlier, early.Session);
        AssertServes(world);
    }

    private ServerWorld Ensemble(Settings settings)
    {
        var limits = new Limits { FrameBytes = 1024, IdentityBytes = 256, LogRingBytes = 64 << 10, LogRingEntries = 64 };
        var world = new ServerWorld(3, 0, settings, limits, (_, note) => _notes.Add(note), _replies.Add);
        world.Elect(1);
        return world;
    }

    /// <summary>
    /// Copies member 3's disk, then restarts the member the given number of times and opens a session each time. Returns the copy, which
    /// has no record of those restarts or sessions.
    /// </summary>
    private static CrashingDisk ForgetStarts(ServerWorld world, int starts)
    {
        world.End(3, keeps: null);
        var copy = world[3].Disk.Copy();
        for (var i = starts; i > 0; i--)
        {
            world.Restart(3);
            world.Run(TimeSpan.FromSeconds(1));
            world.Connect(i == 1 ? "forgotten" : $"forgotten {i}", 3);
            world.Run(TimeSpan.FromSeconds(0.1));
            world.End(3, keeps: null);
        }
        return copy;
    }

    private static void StartOn(CrashingDisk copy, ServerWorld world)
    {
        var disk = world[3].Disk;
        foreach (var (kind, number) in disk.Files)
            disk.Remove(kind, number);
        foreach (var (kind, number) in copy.Files)
            disk[kind, number] = copy[kind, number];
        world.Restart(3);
    }

    private static void AssertServes(ServerWorld world)
    {
        world.Run(TimeSpan.FromSeconds(1));
        world.Connect("new", 3);
        var znodes = world[2].Server.ZnodeCount;
        world.Client("new").Create("/new", "");
        world.Run(TimeSpan.FromSeconds(0.2));
        Assert.Equal(znodes + 1, world[2].Server.ZnodeCount);
    }
}
