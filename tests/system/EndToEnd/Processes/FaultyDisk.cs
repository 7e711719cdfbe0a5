using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// A block device for a server's data directory, which a test can make fail, hang or lose power. An nbdkit server injects the faults,
/// nbdfuse exposes it as a file, and that file is loop-mounted as ext4. The server therefore gets its errors from the real Linux kernel.
/// </summary>
/// <remarks>
/// Other tests create namespaces that inherit a copy of every mount, and such a copy would keep the file system in use after it is
/// unmounted here. So the device is mounted under a shared mount, which propagates the unmount to the copies.
/// </remarks>
internal sealed class FaultyDisk : IAsyncDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorate-disk-");
    private readonly ServerProcess _server;
    private readonly TaskCompletionSource _removed = new();
    private readonly ConcurrentQueue<string?> _errors = [];
    private Process? _device, _file;

    private FaultyDisk(ServerProcess server) => _server = server;

    private string Switch => Path.Combine(_folder.FullName, "fail");

    private string MountPoint => Path.Combine(_folder.FullName, "place");

    private string Window => Path.Combine(_folder.FullName, "window");

    /// <summary>
    /// Moves the data directory of the given stopped server onto a new faulty device. Skips the test if devices cannot be mounted on this
    /// machine. As root in CI, the test fails instead.
    /// </summary>
    /// <param name="server">The server. It is killed before the device is removed.</param>
    /// <param name="delay">The delay added to each write, in nbdkit's notation, such as "20ms".</param>
    public static async Task<FaultyDisk> Below(ServerProcess server, string delay = "0")
    {
        var (disk, problem) = await TryBelow(server, delay);
        Assert.SkipWhen(disk is null, $"devices cannot be mounted here: {problem}");
        return disk!;
    }

    /// <summary>Like <see cref="Below"/>, but if the device cannot be mounted, returns the reason instead of skipping the test.</summary>
    public static async Task<(FaultyDisk? Disk, string? Problem)> TryBelow(ServerProcess server, string delay = "0", int mebibytes = 64)
    {
        if (!OperatingSystem.IsLinux() || Environment.UserName != "root")
            return (null, "only root may mount a device, on Linux");
        Tools.NeedBlockDevices();
        var disk = new FaultyDisk(server);
        if (await disk.MountDevice(delay, mebibytes) is not { } problem)
            return (disk, null);
        await disk.DisposeAsync();
        Assert.False(Tools.IsCi, $"the device was not mounted: {problem}");
        return (null, problem);
    }

    /// <summary>Makes every write to the device fail with EIO, which also makes every flush fail.</summary>
    public void FailWrites() => File.WriteAllText(Switch, "");

    /// <summary>Makes writes to the device succeed again.</summary>
    public void Heal() => File.Delete(Switch);

    /// <summary>Makes the device hang.</summary>
    public void Hang() => Signal(Signals.Stop);

    /// <summary>Resumes the device, including its pending requests.</summary>
    public void EndHang() => Signal(Signals.Continue);

    /// <summary>
    /// Simulates a power loss by shutting down the file system. Unflushed data is lost, and the server's further I/O fails.
    /// </summary>
    public async Task LosePower() => Assert.Null(await Run("xfs_io", "-x", "-c", "shutdown", MountPoint));

    /// <summary>Whether ext4 has switched to read-only, as it does when a write to its own journal fails.</summary>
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

    /// <summary>Simulates a reboot by remounting the file system, which drops its page cache. The server must be stopped first.</summary>
    public async Task Reboot()
    {
        Assert.Null(await Unmount(MountPoint));
        // Another mount namespace may still hold a private copy of the mount. Mounting again would then reuse the old file system instance,
        // with its page cache and error state. Deleting the mount point detaches such copies.
        Directory.Delete(MountPoint);
        Directory.CreateDirectory(MountPoint);
        Assert.Null(await Mount());
    }

    /// <summary>Fills the device.</summary>
    public async Task Fill()
    {
        // Leave 1 MiB free, which is enough for file system metadata but too little for a new journal segment.
        var room = new DriveInfo(_server.Data).AvailableFreeSpace - (1 << 20);
        // fallocate may run out of space if the server has written in the meantime. The disk is full either way.
        if (await Run("fallocate", "-l", room.ToString(CultureInfo.InvariantCulture), Ballast) is { } problem)
            Assert.Contains("No space left", problem, StringComparison.Ordinal);
    }

    /// <summary>Frees the space that <c>Fill</c> used up.</summary>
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
        if (await WaitUntilReady(_device) is { } deviceError)
            return deviceError;
        _file = await Begin("nbdfuse", Path.Combine(Window, "disk"), "--unix", socket);
        if (await WaitUntilReady(_file) is { } fileError)
            return fileError;
        if (await Mount() is { } refusal)
            return refusal;
        foreach (var file in new DirectoryInfo(_server.Data).GetFiles())
            file.CopyTo(Path.Combine(MountPoint, file.Name));
        Directory.Delete(_server.Data, recursive: true);
        Directory.CreateSymbolicLink(_server.Data, MountPoint);
        return null;
    }

    // commit=600 stops ext4 from committing its own journal every five seconds. If such a commit hit an injected error, the file system
    // would become read-only, and the test could not restart the server on the same mount.
    // Direct I/O makes the loop device bypass the page cache, which would return the data of failed writes as if it had been stored.
    private async Task<string?> Mount() =>
        await Run("mount", "-o", "loop,commit=600", Path.Combine(Window, "disk"), MountPoint)
        ?? await Run("losetup", "--direct-io=on", DeviceAt(MountPoint)!);

    private string PidFile(string tool) => Path.Combine(_folder.FullName, $"{tool}.pid");

    /// <summary>Waits for a tool's pid file, since its socket exists before it listens. Returns null, or why the tool has ended.</summary>
    private async Task<string?> WaitUntilReady(Process tool)
    {
        var name = tool.StartInfo.FileName;
        while (!File.Exists(PidFile(name)) && !tool.HasExited)
            await Task.Delay(10);
        if (!tool.HasExited)
            return null;
        await tool.WaitForExitAsync();   // reads the rest of its output
        return $"{name} has ended: {string.Join('\n', _errors)}";
    }

    private static async Task UnmountAnyway(string path)
    {
        if (await Unmount(path) is not null)
            await Run("umount", "--lazy", path);
    }

    /// <summary>Unmounts a folder. Returns null, or the error if it stays mounted.</summary>
    private static async Task<string?> Unmount(string path)
    {
        // Retry, because a process that was just killed may still have files open on the mount.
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
        // With --exit-with-parent, nbdkit exits when the thread that started it exits. Idle pool threads do exit, so start the tool from a
        // dedicated thread that lives as long as the disk.
        var starting = new Task<Process>(
            () => Process.Start(new ProcessStartInfo(tool, ["-P", PidFile(tool), .. arguments]) { RedirectStandardError = true })!,
            TaskCreationOptions.RunContinuationsAsynchronously);
        var parent = new Thread(() =>
        {
            starting.RunSynchronously();
            _removed.Task.Wait();
        });
        parent.IsBackground = true;
        parent.Start();
        var process = await starting;
        process.ErrorDataReceived += (_, line) => _errors.Enqueue(line.Data);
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
