using System.Diagnostics;
using System.Globalization;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests that a server exits with a clear error when its disk is full, and that it has lost no acknowledged write when it is restarted with
/// free space.
/// </summary>
[Slow]
public sealed class DiskFullTests
{
    private const int Timeout = 60_000;
    private const int Failed = 2;
    private const int Refused = 1;

    private static readonly Dictionary<string, string> Settings = new(ServerSettings.LongSessions)
    {
        ["preAllocSize"] = "4096",
    };

    [Fact(Timeout = 300_000)]
    public async Task Hitting_the_file_size_ulimit_stops_the_server_with_a_clear_error()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "prlimit sets the limit");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        await server.Start(cancel);
        var writer = new Writer("/w", Timeout, new Random(1));
        await writer.Open(server.Port, cancel);
        var writing = writer.WriteUntilBroken(cancel);
        await Writer.Progress([writer], [writing], 1, cancel);
        await Run("prlimit", "--pid", server.Id.ToString(CultureInfo.InvariantCulture), "--fsize=8192");
        await writing;
        Assert.Equal(Failed, await server.Ended(cancel));
        Assert.Contains("could not be written: ", server.Output, StringComparison.Ordinal);
        Assert.Contains("Free some space", server.Output, StringComparison.Ordinal);

        await server.Start(cancel);
        await writer.Verify(server.Port, cancel);
        Assert.True(writer.Acknowledged > 0);
    }

    [Fact(Timeout = 300_000)]
    public async Task Status_reports_a_file_size_ulimit_and_suggests_a_command_that_removes_it()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "prlimit sets the limit");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        await server.Start(cancel);
        await Run("prlimit", "--pid", server.Id.ToString(CultureInfo.InvariantCulture), "--fsize=8000000:unlimited");
        var advice = (await QuorateProcess.Run(cancel, "status", server.Data)).Output.Split("prlimit ");
        Assert.Contains("file-size-limit", advice[0]);
        await Run("prlimit", Assert.Single(advice.Skip(1)).Trim().Split(' '));
        Assert.Contains("problems  none", (await QuorateProcess.Run(cancel, "status", server.Data)).Output);
    }

    /// <summary>To make the snapshot for a backup fail, the test puts a symlink loop where the snapshot file will be created.</summary>
    [Fact(Timeout = 300_000)]
    public async Task Status_reports_a_write_failure_after_a_snapshot_file_could_not_be_created()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs links");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        await server.Start(cancel);
        var name = Quorate.Hosts.Tcp.DiskFiles.PathOf(new(Kernel.DiskFileKind.Snapshot, 1), server.Data, server.Data);
        File.CreateSymbolicLink(name, name);
        Assert.NotEqual(0, (await QuorateProcess.Run(cancel, "snapshot", server.Data, "--to", "/dev/null")).Code);
        File.Delete(name);
        Assert.Contains("write-failed", (await QuorateProcess.Run(cancel, "status", server.Data)).Output);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_file_system_that_reports_no_size_does_not_count_as_full()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        Assert.SkipUnless(OperatingSystem.IsLinux() && await Mounts("-t", "ramfs", "none", server.Data), "may not mount a device");
        try
        {
            await server.Start(cancel);
            Assert.Contains("problems  none", (await QuorateProcess.Run(cancel, "status", server.Data)).Output);
        }
        finally
        {
            await Script.Run(new("umount", ["--lazy", server.Data]), CancellationToken.None);
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task Errors_on_a_small_device_advise_freeing_space_or_lowering_preAllocSize()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        Assert.SkipUnless(OperatingSystem.IsLinux() && await Mounts("-t", "tmpfs", "-o", "size=400m,nr_inodes=1", "none", server.Data),
            "may not mount a small device");
        try
        {
            foreach (var folder in (string[])[server.Data, Path.Combine(server.Data, "new")])
                Assert.Contains("Free some space or inodes", (await QuorateProcess.Run(cancel, "serve", "--dataDir", folder)).Errors);

            Assert.True(await Mounts("-o", "remount,nr_inodes=1000", server.Data));
            await server.Start(cancel);
            await File.AppendAllTextAsync(server.Config, "\npreAllocSize=1048576\n", cancel);
            Assert.Contains("Lower preAllocSize", (await QuorateProcess.Run(cancel, "status", server.Data)).Output);
        }
        finally
        {
            await Script.Run(new("umount", ["--lazy", server.Data]), CancellationToken.None);
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task A_full_device_stops_the_server_with_a_reason_and_loses_no_acknowledged_write()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        Assert.SkipUnless(OperatingSystem.IsLinux() && await Mounts("-t", "tmpfs", "-o", "size=10m", "none", server.Data),
            "may not mount a small device");
        try
        {
            await server.Start(cancel);
            var writer = new Writer("/w", Timeout, new Random(1));
            await writer.Open(server.Port, cancel);
            var writing = writer.WriteUntilBroken(cancel);
            await Writer.Progress([writer], [writing], 1, cancel);
            await Fill(server.Port, cancel);
            await writing;
            Assert.Equal(Failed, await server.Ended(cancel));
            Assert.Contains("the disk was full", server.Output, StringComparison.Ordinal);
            Assert.Contains("Free some space", server.Output, StringComparison.Ordinal);

            Assert.True(await Mounts("-o", "remount,size=64m", server.Data));
            await server.Start(cancel);
            await writer.Verify(server.Port, cancel);
            Assert.True(writer.Acknowledged > 0);
        }
        finally
        {
            await server.Kill();
            await Run("umount", server.Data);
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task Startup_fails_if_there_is_no_disk_space_for_the_journal()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        Assert.SkipUnless(
            OperatingSystem.IsLinux() && await Mounts("-t", "tmpfs", "-o", "size=1m", "none", server.Data), "may not mount a small device");
        try
        {
            server.Launch();
            // Either exit code is correct. Depending on which write fails first, the server exits during startup or just after it.
            Assert.InRange(await server.Ended(cancel), Refused, Failed);
            Assert.Contains("Free some space", server.Output, StringComparison.Ordinal);
            Assert.True(await Mounts("-o", "remount,size=64m", server.Data));
            await server.Start(cancel);
        }
        finally
        {
            await server.Kill();
            await Run("umount", server.Data);
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task A_backup_that_fails_on_a_full_disk_succeeds_without_a_restart_once_space_is_freed()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        Assert.SkipUnless(OperatingSystem.IsLinux() && await Mounts("-t", "tmpfs", "-o", "size=10m", "none", server.Data),
            "may not mount a small device");
        try
        {
            await server.Start(cancel);
            // Opening a session is a write, which ensures that the journal is allocated before the disk fills.
            using var client = await RawClient.Connect(server.Port, Timeout, cancel);
            var filler = Path.Combine(server.Data, "filler");
            await Run("dd", "if=/dev/zero", $"of={filler}", "bs=4096", "count=4096");
            var (_, _, errors) = await QuorateProcess.Run(cancel, "snapshot", server.Data, "--to", "/dev/null");
            Assert.Contains("Free some space. Do not restart the server", errors, StringComparison.Ordinal);

            File.Delete(filler);
            Assert.Equal(0, (await QuorateProcess.Run(cancel, "snapshot", server.Data, "--to", "/dev/null")).Code);
        }
        finally
        {
            await server.Kill();
            await Run("umount", server.Data);
        }
    }

    /// <summary>Writes until the server closes the connection.</summary>
    private static async Task Fill(int port, CancellationToken cancel)
    {
        using var client = await RawClient.Connect(port, Timeout, cancel);
        try
        {
            await client.Create("/big", [], 0, cancel);
            while (true)
                await client.Set("/big", new byte[100_000], cancel);
        }
        catch (IOException)
        {
            // Expected: the server has exited because its disk is full.
        }
    }

    private static async Task<bool> Mounts(params string[] arguments) => await Run("mount", arguments) == 0;

    private static async Task<int> Run(string tool, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(tool, arguments) { RedirectStandardError = true })!;
        await process.WaitForExitAsync(CancellationToken.None);
        return process.ExitCode;
    }
}
