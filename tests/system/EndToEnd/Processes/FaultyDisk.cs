using System.Diagnostics;
using System.Globalization;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// A block device for the data folder of a server. The test can make it fail, hang or lose power. It consists of ext4 on a loop device, on
/// a file of nbdfuse, on an nbdkit server that injects the errors. So the server sees errors of the real Linux kernel.
/// </summary>
/// <remarks>
/// Other tests create network namespaces, which copy all mounts. A copy would keep the file system in use after it is unmounted here.
/// Below a shared mount, the copies are unmounted as well.
/// </remarks>
internal sealed class FaultyDisk : IAsyncDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorate-disk-");
    private readonly ServerProcess _server;
    private readonly TaskCompletionSource _removed = new();
    private Process? _device, _file;

    private FaultyDisk(ServerProcess server) => _server = server;

    private string Switch => Path.Combine(_folder.FullName, "fail");

    private string MountPoint => Path.Combine(_folder.FullName, "place");

    private string Window => Path.Combine(_folder.FullName, "window");

    /// <summary>
    /// Mounts a device at the data folder of a stopped server and copies the files to it. Skips the test if that is not possible.
    /// </summary>
    /// <param name="server">The server. It is killed before the device is removed.</param>
    /// <param name="delay">The duration of each write, in nbdkit's notation.</param>
    public static async Task<FaultyDisk> Below(ServerProcess server, string delay = "0")
    {
        var (disk, problem) = await TryBelow(server, delay);
        Assert.SkipWhen(disk is null, $"devices cannot be mounted here: {problem}");
        return disk!;
    }

    /// <summary>Mounts a device like <see cref="Below"/>, or returns why that is not permitted.</summary>
    public static async Task<(FaultyDisk? Disk, string? Problem)> TryBelow(ServerProcess server, string delay = "0", int mebibytes = 64)
    {
        if (!OperatingSystem.IsLinux() || Environment.UserName != "root")
            return (null, "only root may mount a device, on Linux");
        Tools.NeedBlockDevices();
        var disk = new FaultyDisk(server);
        if (await disk.MountDevice(delay, mebibytes) is not { } problem)
            return (disk, null);
        await disk.DisposeAsync();
        return (null, problem);
    }

    /// <summary>Makes all writes to the device fail, and so all flushes of the file system.</summary>
    public void FailWrites() => File.WriteAllText(Switch, "");

    /// <summary>Ends the errors.</summary>
    public void Heal() => File.Delete(Switch);

    /// <summary>Makes the device hang.</summary>
    public void Hang() => Signal(Signals.Stop);

    /// <summary>Resumes the device, including its pending requests.</summary>
    public void EndHang() => Signal(Signals.Continue);

    /// <summary>Cuts the power: all data that were not flushed are lost. For the server, the device has disappeared.</summary>
    public async Task LosePower() => Assert.Null(await Run("xfs_io", "-x", "-c", "shutdown", MountPoint));

    /// <summary>Whether the file system has become read-only, because the device rejected writes to its journal.</summary>
    public bool IsReadOnly
    {
        get
        {
            try
            {
                File.WriteAllText(Ballast, "");
                File.Delete(Ballast);
                return false;
            }
            catch (IOException)
            {
                return true;
            }
        }
    }

    /// <summary>Simulates a restart of the computer: the page cache is lost. The server must have stopped.</summary>
    public async Task Reboot()
    {
        Assert.Null(await Unmount(MountPoint));
        // A container may have a private copy of the mount. The next mount would then continue the old file system, with its cache and its
        // errors. Deleting the mount point removes such copies.
        Directory.Delete(MountPoint);
        Directory.CreateDirectory(MountPoint);
        Assert.Null(await Mount());
    }

    /// <summary>Fills the device.</summary>
    public async Task Fill()
    {
        // Leaves less than a segment of the journal, plus space for metadata of the file system.
        var room = new DriveInfo(_server.Data).AvailableFreeSpace - (1 << 20);
        // A server that is writing may use some of the free space first.
        if (await Run("fallocate", "-l", room.ToString(CultureInfo.InvariantCulture), Ballast) is { } problem)
            Assert.Contains("No space left", problem, StringComparison.Ordinal);
    }

    /// <summary>Frees the space again.</summary>
    public void Empty() => File.Delete(Ballast);

    private string Ballast => Path.Combine(_server.Data, "ballast");

    public async ValueTask DisposeAsync()
    {
        Heal();
        EndHang();
        await _server.Kill();
        await UnmountAnyway(MountPoint);
        await UnmountAnyway(Window);
        foreach (var process in (Process?[])[_file, _device])
        {
            if (process is null)
                continue;
            process.Kill();
            await process.WaitForExitAsync();
            process.Dispose();
        }
        _removed.TrySetResult();
        await UnmountAnyway(_folder.FullName);
        _folder.Delete(recursive: true);
    }

    private async Task<string?> MountDevice(string delay, long mebibytes)
    {
        var (image, socket) = (Path.Combine(_folder.FullName, "image"), Path.Combine(_folder.FullName, "socket"));
        Directory.CreateDirectory(Window);
        Directory.CreateDirectory(MountPoint);
        using (var file = File.Create(image))
            file.SetLength(mebibytes << 20);
        if ((await Run("mkfs.ext4", "-q", "-m", "0", "-F", image)
            ?? await Run("mount", "--bind", _folder.FullName, _folder.FullName)
            ?? await Run("mount", "--make-shared", _folder.FullName)) is { } problem)
            return problem;
        _device = await Begin("nbdkit", "--exit-with-parent", "-f", "-U", socket, "--filter=error", "--filter=delay", "file", image,
            "error=EIO", "error-pwrite-rate=1", $"error-file={Switch}", $"delay-write={delay}");
        if (!await Comes(socket, _device))
            return "nbdkit has ended";
        _file = await Begin("nbdfuse", Path.Combine(Window, "disk"), "--unix", socket);
        if (!await Comes(Path.Combine(Window, "disk"), _file))
            return "nbdfuse has ended";
        if (await Mount() is { } refusal)
            return refusal;
        foreach (var file in new DirectoryInfo(_server.Data).GetFiles())
            file.CopyTo(Path.Combine(MountPoint, file.Name));
        Directory.Delete(_server.Data, recursive: true);
        Directory.CreateSymbolicLink(_server.Data, MountPoint);
        return null;
    }

    // The file system writes its own journal only with a flush, and not every five seconds. If such a write failed, the file system would
    // become read-only, and a server could not start on it right after a failed flush.
    // The loop device must not use the page cache, which would return the data of failed writes as if the device had stored them.
    private async Task<string?> Mount() =>
        await Run("mount", "-o", "loop,commit=600", Path.Combine(Window, "disk"), MountPoint)
        ?? await Run("losetup", "--direct-io=on", DeviceAt(MountPoint)!);

    private static async Task<bool> Comes(string path, Process maker)
    {
        while (!File.Exists(path) && !maker.HasExited)
            await Task.Delay(10);
        return File.Exists(path);
    }

    private static async Task UnmountAnyway(string path)
    {
        if (await Unmount(path) is not null)
            await Run("umount", "--lazy", path);
    }

    /// <summary>Unmounts a folder. Returns null, or the error if it stays mounted.</summary>
    private static async Task<string?> Unmount(string path)
    {
        // A process that was just killed may still use it.
        for (var waited = Stopwatch.StartNew(); DeviceAt(path) is not null; await Task.Delay(50))
            if (await Run("umount", path) is { } problem && waited.Elapsed > TestTimeout)
                return problem;
        return null;
    }

    private static string? DeviceAt(string path) =>
        File.ReadLines("/proc/self/mounts").Select(static line => line.Split(' ')).FirstOrDefault(fields => fields[1] == path)?[0];

    private void Signal(int signal)
    {
        if (_device is { HasExited: false })
            Signals.Send(_device.Id, signal);
    }

    private async Task<Process> Begin(string tool, params string[] arguments)
    {
        // --exit-with-parent tracks the thread that started the tool. Pool threads exit when idle, so this needs a dedicated thread.
        var starting = new Task<Process>(
            () => Process.Start(new ProcessStartInfo(tool, arguments) { RedirectStandardError = true })!,
            TaskCreationOptions.RunContinuationsAsynchronously);
        var parent = new Thread(() =>
        {
            starting.RunSynchronously();
            _removed.Task.Wait();
        });
        parent.IsBackground = true;
        parent.Start();
        var process = await starting;
        process.ErrorDataReceived += static (_, _) => { };
        process.BeginErrorReadLine();
        return process;
    }

    /// <summary>Runs a tool. Returns null, or its error output if it fails.</summary>
    private static async Task<string?> Run(string tool, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(tool, arguments) { RedirectStandardError = true })!;
        var said = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        return process.ExitCode == 0 ? null : $"{tool}: {said.Trim()}";
    }
}
