using System.Diagnostics;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>A member of a <see cref="FaultyEnsemble"/>: its process, its disk and its log.</summary>
internal sealed class FaultyMember(int index, ServerProcess server, string address, string output) : IAsyncDisposable
{
    private readonly string _config = File.ReadAllText(server.Config);
    private readonly TextWriter _log = TextWriter.Synchronized(new StreamWriter($"{output}/member-{index + 1}.log") { AutoFlush = true });
    private Process? _process;

    /// <summary>The member's zero-based index in the network links.</summary>
    public int Index => index;

    public int Id => index + 1;

    public ServerProcess Server => server;

    /// <summary>The value of the member's server line.</summary>
    public string Address => address;

    /// <summary>The device, or null if this machine does not permit it.</summary>
    public FaultyDisk? Disk { get; set; }

    /// <summary>The exit code, if the process has exited on its own.</summary>
    public int? ExitCode => _process is { HasExited: true } ? _process.ExitCode : null;

    /// <summary>Starts the process if the test has ended it, or has not started it yet.</summary>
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

    /// <summary>Turns a stopped member into a new server without data.</summary>
    public async Task Reset()
    {
        foreach (var folder in Directory.GetDirectories(server.Data))
            Directory.Delete(folder, recursive: true);
        foreach (var file in Directory.GetFiles(server.Data))
            File.Delete(file);
        await File.WriteAllTextAsync(Path.Combine(server.Data, "myid"), $"{Id}");
        await File.WriteAllTextAsync(server.Config, _config);   // ZooKeeper rewrites it
        if (Disk is not null)
            await Disk.Reboot();   // flushes myid, which must survive a loss of power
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
