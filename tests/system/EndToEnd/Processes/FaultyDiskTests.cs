using System.Diagnostics;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests servers whose disk fails, hangs, is slow, fills up or loses power. No acknowledged write may be lost.</summary>
[Slow]
public sealed class FaultyDiskTests
{
    private const int Timeout = 60_000;
    private const int Failed = 2;

    private static readonly TimeSpan AtRest = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ThreeElectionTimeouts = TimeSpan.FromMilliseconds(3 * 500);

    private static readonly Dictionary<string, string> Settings = new(ServerSettings.LongSessions)
    {
        ["preAllocSize"] = "4096",
    };

    /// <summary>
    /// After a failed flush, Linux keeps serving the unwritten data from the page cache as if it were on disk. The test restarts the server
    /// without remounting, so that it is exposed to this data. Every write that it acknowledges afterwards must still survive a power loss.
    /// </summary>
    /// <param name="bytes">
    /// The size of the failing write. A small one overwrites the journal's zero padding, while a large one needs new disk blocks.
    /// </param>
    [Theory(Timeout = 300_000)]
    [InlineData(0)]
    [InlineData(100_000)]
    public async Task A_failed_flush_stops_the_server_and_the_next_start_does_not_rely_on_unwritten_data(int bytes)
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        await using var disk = await FaultyDisk.Below(server);
        await server.Start(cancel);
        var writer = new Writer("/w", Timeout, new Random(1));
        await writer.Open(server.Port, cancel);
        using var client = await RawClient.Connect(server.Port, Timeout, cancel);
        for (var i = 0; i < SegmentPadding.SmallWritesMin; i++)
            Assert.Equal(0, (await client.Create($"/{i}", [], 0, cancel)).Error);
        // Let the file system go idle, so that the injected error hits the server's data. If it hit ext4's own journal, the file system
        // would become read-only.
        await Task.Delay(AtRest, cancel);
        // Copy the data directory now, as the source for the backup below. Once a write has failed, Linux may refuse to read that block of
        // the original.
        using var copy = new TempFolder();
        Assert.Equal(0, (await Script.Run(new("cp", ["-a", server.Data, copy["data"]]), cancel)).Exit);
        disk.FailWrites();
        await Assert.ThrowsAnyAsync<IOException>(() => client.Create("/unflushed", new byte[bytes], 0, cancel));
        Assert.Equal(Failed, await server.Ended(cancel));
        Assert.Contains($"could not be flushed: Input/output error : '{server.Data}/", server.Output, StringComparison.Ordinal);
        Assert.Contains("check the device and the system log, then start the server again.", server.Output, StringComparison.Ordinal);

        var backup = Path.Combine(server.Data, "backup");
        var (code, _, errors) = await QuorateProcess.Run(cancel, "snapshot", copy["data"], "--to", backup);
        Assert.True(code == Failed, errors);
        Assert.Contains("Input/output error", errors, StringComparison.Ordinal);
        Assert.False(File.Exists(backup), "a backup that could not be flushed has got its name");

        disk.Heal();
        if (disk.IsReadOnly)
            await disk.Reboot();
        try
        {
            await server.Start(cancel);
        }
        catch (InvalidOperationException) when (bytes > 0)
        {
            // Some Linux versions refuse to read a new block whose first write failed, so the restart can fail. The server's log must then
            // advise remounting the file system.
            await server.Ended(cancel);
            Assert.Contains("unmount the file system and mount it again", server.Output, StringComparison.Ordinal);
            await disk.Reboot();
            await server.Start(cancel);
        }
        await writer.Verify(server.Port, cancel);
        var writing = writer.WriteUntilBroken(cancel);
        await Writer.Progress([writer], [writing], writer.Acknowledged + 20, cancel);
        await disk.LosePower();
        await writing;
        Assert.Equal(Failed, await server.Ended(cancel));

        await disk.Reboot();
        await server.Start(cancel);
        await writer.Verify(server.Port, cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task FaultyDisk_recovers_from_a_power_loss_even_if_another_mount_namespace_holds_its_mount()
    {
        await using var server = new QuorateProcess(Settings);
        await using var disk = await FaultyDisk.Below(server);
        var start = new ProcessStartInfo("unshare", ["--mount", "sh", "-c", "echo ready; read line"]);
        (start.RedirectStandardInput, start.RedirectStandardOutput) = (true, true);
        using var container = Process.Start(start)!;
        await using var input = container.StandardInput;   // closing its stdin makes the shell exit
        Assert.Equal("ready", await container.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken));
        await disk.LosePower();
        await disk.Reboot();
        Assert.False(disk.IsReadOnly);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_slow_disk_is_logged_and_nothing_is_acknowledged_while_it_hangs()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(new Dictionary<string, string>(Settings) { ["fsync.warningthresholdms"] = "20" });
        await using var disk = await FaultyDisk.Below(server, delay: "20ms");
        await server.Start(cancel);
        using var client = await RawClient.Connect(server.Port, Timeout, cancel);
        Assert.Equal(0, (await client.Create("/x", "1"u8.ToArray(), 0, cancel)).Error);
        Assert.True(await server.Prints("Slow flushes delay writes. Check the disk.", TimeSpan.FromSeconds(60), cancel), server.Output);

        disk.Hang();
        var write = client.Set("/x", "2"u8.ToArray(), cancel);
        await Task.Delay(ThreeElectionTimeouts, cancel);
        Assert.False(write.IsCompleted, "a write was answered that no disk has");
        disk.EndHang();
        Assert.Equal(0, (await write).Error);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_leader_whose_disk_hangs_is_replaced_and_becomes_a_follower()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate(("preAllocSize", "4096"));
        await using var first = await FaultyDisk.Below(trio.Members[0]);
        await using var second = await FaultyDisk.Below(trio.Members[1]);
        await using var third = await FaultyDisk.Below(trio.Members[2]);
        await trio.Start(cancel);
        var stuck = await trio.Leader(cancel);
        var disk = stuck == trio.Members[0] ? first : stuck == trio.Members[1] ? second : third;
        using var client = await RawClient.Connect(stuck, Timeout, cancel);
        Assert.Equal(0, (await client.Create("/x", "1"u8.ToArray(), 0, cancel)).Error);
        disk.Hang();
        var write = client.Set("/x", "2"u8.ToArray(), cancel);
        var next = await trio.Leader(cancel, trio.Others(stuck));
        using (var other = await RawClient.Connect(next, Timeout, cancel))
            Assert.Equal(0, (await other.Create("/y", [], 0, cancel)).Error);

        disk.EndHang();
        Assert.Equal(0, (await write).Error);
        await trio.Serves(stuck, cancel);
        Assert.Equal(0, (await client.Sync("/y", cancel)).Error);
        Assert.Equal(0, (await client.Exists("/y", cancel)).Error);
    }

    [Fact(Timeout = 300_000)]
    public async Task Status_detects_a_members_hung_disk_even_when_the_cluster_is_idle()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate(("preAllocSize", "4096"));
        await using var disk = await FaultyDisk.Below(trio.Members[2]);
        await trio.Start(cancel);
        await Shows("survives  1 more failure");
        disk.Hang();
        await Shows("survives  0 more failures", "disk-fails");
        disk.EndHang();
        await Shows("survives  1 more failure");

        Task Shows(params string[] texts) => trio.Until(
            async () => (await QuorateProcess.Run(cancel, "status", trio.Members[0].Data)).Output is var output
                && texts.All(text => output.Contains(text, StringComparison.Ordinal)),
            $"status says {texts[^1]}", cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_full_disk_stops_the_server_and_no_acknowledged_write_is_missing_after_a_restart()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        await using var disk = await FaultyDisk.Below(server);
        await server.Start(cancel);
        var writer = new Writer("/w", Timeout, new Random(1));
        await writer.Open(server.Port, cancel);
        await disk.Fill();
        using var client = await RawClient.Connect(server.Port, Timeout, cancel);
        var writing = writer.WriteUntilBroken(cancel);
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            await client.Create("/big", [], 0, cancel);
            while (true)
                await client.Set("/big", new byte[500_000], cancel);
        });
        await writing;
        Assert.Equal(Failed, await server.Ended(cancel));
        Assert.Contains("Free some space, then start the server again.", server.Output, StringComparison.Ordinal);

        disk.Empty();
        await server.Start(cancel);
        await writer.Verify(server.Port, cancel);
    }
}
