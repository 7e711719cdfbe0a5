using System.Diagnostics;

namespace Quorate.Bench.Growth;

/// <summary>The processes, ports and directories of a run. Servers start when a row first needs them.</summary>
internal sealed class Lab(string quorate, int firstPort, CancellationToken cancel) : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("quorate-growth-").FullName;
    private readonly List<Process> _processes = [];
    private readonly List<Server> _servers = [];
    private int _nextPort = firstPort;
    private Server? _quorate, _zooKeeper;
    private CuratorPeer? _curator;

    public string Program => quorate;

    /// <summary>The stopped servers that the rows of <c>inspect</c> share, by their number of znodes, with their peak memory.</summary>
    public Dictionary<int, (Server Server, long PeakBytes)> Stopped { get; } = [];

    public static string Jars(params string[] names) => string.Join(':', names.Select(static name => $"/usr/share/java/{name}.jar"));

    public int NewPort() => _nextPort++;

    public async Task<Server> Quorate() => _quorate ??= await NewQuorate();

    public Task<Server> NewQuorate() => StartServer(quorate, "serve");

    public async Task<Server> ZooKeeper() => _zooKeeper ??= await StartServer(
        "java", "-cp", await Output(Path.Combine(VerbOptions.Repository, "bench/compare/zookeeper-classpath")),
        "org.apache.zookeeper.server.ZooKeeperServerMain");

    public async Task<CuratorPeer> Curator()
    {
        if (_curator is not null)
            return _curator;
        var server = await ZooKeeper();
        var jars = Jars("curator-x-discovery", "curator-recipes", "zookeeper", "slf4j-nop");
        var source = Path.Combine(VerbOptions.Repository, "bench/growth/CuratorLoads.java");
        await Output("javac", "-Xlint:all,-path,-classfile", "-Werror", "-cp", jars, "-d", _folder, source);
        return _curator = new(Start("java", "-cp", $"{_folder}:{jars}", "CuratorLoads", server.Address), server);
    }

    /// <summary>Starts a process whose standard output the caller must read.</summary>
    public Process Start(params string[] line)
    {
        cancel.ThrowIfCancellationRequested();
        var start = new ProcessStartInfo(line[0], line[1..]) { RedirectStandardInput = true, RedirectStandardOutput = true };
        _processes.Add(Process.Start(start)!);
        return _processes[^1];
    }

    /// <summary>Starts a process whose output matters only if it fails.</summary>
    public Process StartLogged(string name, params string[] line) =>
        Start(["sh", "-c", "exec \"$@\" >\"$0\" 2>&1", Path.Combine(_folder, $"{name}.log"), .. line]);

    public IOException Failure(string name) => new($"{name} has exited: {File.ReadAllText(Path.Combine(_folder, $"{name}.log"))}");

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(static server => server.Client.DisposeAsync().AsTask()));
        foreach (var process in _processes)
        {
            process.Kill();
            await process.WaitForExitAsync(CancellationToken.None);
            process.Dispose();
        }
        Directory.Delete(_folder, recursive: true);
    }

    private async Task<string> Output(params string[] line)
    {
        var process = Start(line);
        var output = await process.StandardOutput.ReadToEndAsync(cancel);
        await process.WaitForExitAsync(cancel);
        return process.ExitCode == 0 ? output.Trim() : throw new IOException($"{line[0]} has exited with code {process.ExitCode}.");
    }

    private async Task<Server> StartServer(params string[] line)
    {
        var port = NewPort();
        var name = $"server-{port}";
        var data = Path.Combine(_folder, name);
        string[] settings =
        [
            $"dataDir={data}", $"clientPort={port}", "clientPortAddress=127.0.0.1", "admin.enableServer=false", "maxClientCnxns=0",
            "4lw.commands.whitelist=srvr",
        ];
        await File.WriteAllLinesAsync($"{data}.cfg", settings, cancel);
        var server = new Server(StartLogged(name, [.. line, $"{data}.cfg"]), port, data);
        _servers.Add(server);
        while (await server.TryCountRequests() is null)
        {
            if (server.Process.HasExited)
                throw Failure(name);
            await Task.Delay(100, cancel);
        }
        return server;
    }
}
