using System.Diagnostics;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>A member of a <see cref="FaultyEnsemble"/>: its process, its disk and its log.</summary>
internal sealed class FaultyMember(int index, ServerProcess server, string address, string output) : IAsyncDisposable
{
    private readonly string _config = File.ReadAllText(server.Config);
    private readonly TextWriter _log = TextWriter.Synchronized(new StreamWriter($"{output}/member-{index + 1}.log") { AutoFlush = true });
    private Process? _process;

    /// <summary>The zero-based index by which <c>NamespaceLinks</c> identifies this member.</summary>
    public int Index => index;

    public int Id => index + 1;

    public ServerProcess Server => server;

    /// <summary>The addresses and ports in this member's <c>server.N</c> line in zoo.cfg.</summary>
    public string Address => address;

    /// <summary>The member's fault-injecting block device, or null if none can be created on this machine.</summary>
    public FaultyDisk? Disk { get; set; }

    /// <summary>The exit code, if the process has exited on its own.</summary>
    public int? ExitCode => _process is { HasExited: true } ? _process.ExitCode : null;

    /// <summary>
    /// Starts the server process if it was never started or the test has stopped it. A process that exited on its own is not restarted, so
    /// that the crash is noticed.
    /// </summary>
    public void Start()
    {
        if (_process is not null)
            return;
        _process = server.Launch();
        _process.OutputDataReceived += (_, line) => _log.WriteLine(line.Data);
        _process.ErrorDataReceived += (_, line) => _log.WriteLine(line.Data);
    }

    public Task Kill()
    {
        _process = null;
        return server.Kill();
    }

    /// <summary>Stops the process with SIGTERM. Returns its exit code.</summary>
    public Task<int> Terminate(CancellationToken cancel)
    {
        _process = null;
        return server.Terminate(cancel).WaitAsync(Attempts.TestTimeout, cancel);
    }

    /// <summary>Wipes a stopped member's data and restores its original config, so that it next starts as a new server.</summary>
    public async Task Reset()
    {
        foreach (var folder in Directory.GetDirectories(server.Data))
            Directory.Delete(folder, recursive: true);
        foreach (var file in Directory.GetFiles(server.Data))
            File.Delete(file);
        await File.WriteAllTextAsync(Path.Combine(server.Data, "myid"), $"{Id}");
        await File.WriteAllTextAsync(server.Config, _config);   // restore zoo.cfg, because ZooKeeper rewrites it
        if (Disk is not null)
            await Disk.Reboot();   // Rebooting the disk flushes the new myid file, so that a later simulated power loss cannot erase it.
    }

    public override string ToString() => $"member {Id}";

    public async ValueTask DisposeAsync()
    {
        if (Disk is not null)
            await Disk.DisposeAsync();
        await server.DisposeAsync();
        await _log.DisposeAsync();
    }
}
