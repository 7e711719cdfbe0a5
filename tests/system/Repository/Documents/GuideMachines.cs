using System.Diagnostics;

namespace Quorate.Tests.Repository.Documents;

/// <summary>
/// The machines host1 to host7 of the guides, each a network namespace. Configurations and commands keep their hosts and ports, and only
/// their paths are replaced. Use it inside <see cref="OwnProcess.RunInNamespaces"/>.
/// </summary>
internal sealed class GuideMachines : IDisposable
{
    private const string CreateNetwork = """
        ip link set lo up
        ip link add switch type bridge
        ip address add 10.0.0.254/24 dev switch
        ip link set switch up
        mkdir -p /run/netns
        mount -t tmpfs none /run/netns
        echo "127.0.0.1 localhost $(hostname)" > hosts
        for n in 1 2 3 4 5 6 7; do
            ip netns add host$n
            ip link add port$n type veth peer name eth0 netns host$n
            ip link set port$n master switch up
            ip -n host$n address add 10.0.0.$n/24 dev eth0
            ip -n host$n link set eth0 up
            ip -n host$n link set lo up
            echo "10.0.0.$n host$n" >> hosts
        done
        mount --bind hosts /etc/hosts
        """;

    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(120);

    private readonly TempFolder _folder = new();
    private readonly Dictionary<int, CommandProcess> _servers = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Runs a test on new machines that have a peer secret, in its own process and namespaces.</summary>
    public static Task Run(Func<GuideMachines, Task> test)
    {
        Tools.NeedOpenSsl();
        return OwnProcess.RunInNamespaces(async () =>
        {
            using var machines = new GuideMachines();
            await machines.Type(CreateNetwork);
            await machines.Type("umask 077; openssl rand -base64 32 > peer-secret");
            try
            {
                await test(machines);
            }
            finally
            {
                await machines.KillServers();
            }
        });
    }

    public string DataOf(int host) => _folder[$"host{host}/data"];

    /// <summary>Replaces the paths in a guide's text. All machines and the application share one directory for their /etc files.</summary>
    public string WithPaths(string text, int host = 1) => text
        .Replace("/var/lib/quorate", DataOf(host), StringComparison.Ordinal)
        .Replace("/etc/quorate", _folder.Path, StringComparison.Ordinal)
        .Replace("/etc/billing", _folder.Path, StringComparison.Ordinal);

    /// <summary>Writes a file in the directory that stands for /etc/quorate, so that no server can read a part of it.</summary>
    public string Write(string name, string text, int host = 1)
    {
        File.Move(_folder.Write("new", WithPaths(text, host)), _folder[name], overwrite: true);
        return _folder[name];
    }

    /// <summary>Starts a server with the given zoo.cfg. Its id defaults to the number of its host.</summary>
    public void Start(int host, string config, int? id = null)
    {
        Directory.CreateDirectory(DataOf(host));
        _folder.Write($"host{host}/data/myid", $"{id ?? host}\n");
        string[] serve = [.. QuorateProcess.Words, "serve", Write($"host{host}/zoo.cfg", config, host)];
        _servers.Add(host, new(Tools.StartOf("ip", ["netns", "exec", $"host{host}", .. serve])));
    }

    /// <summary>Starts host1 to host3 with the given zoo.cfg, and waits until they are healthy.</summary>
    public Task StartThree(string config)
    {
        for (var host = 1; host <= 3; host++)
            Start(host, config);
        return UntilHealthy(members: 3);
    }

    /// <summary>Replaces the zoo.cfg of all running servers, without a restart.</summary>
    public void Configure(string config)
    {
        foreach (var host in _servers.Keys)
            Write($"host{host}/zoo.cfg", config, host);
    }

    public async Task Stop(int host)
    {
        Assert.True(_servers.Remove(host, out var running));
        using var server = running;
        server.Signal(Signals.Terminate);
        Assert.Equal(0, await server.Exit(Cancel));
    }

    /// <summary>Moves the data directory of a stopped server to another machine.</summary>
    public void Move(int from, int to) => Directory.Move(_folder[$"host{from}"], _folder[$"host{to}"]);

    /// <summary>Runs shell commands, which must succeed, with the paths of the given machine. Returns their output.</summary>
    public async Task<string> Type(string commands, int host = 1)
    {
        var (exit, output) = await TryType(commands, host);
        Assert.True(exit == 0, $"{commands}\n{output}");
        return output;
    }

    /// <summary>Waits until quorate status reports that many members and no problems on a running server, and returns its output.</summary>
    public Task<string> UntilHealthy(int members) => UntilStatus(_servers.Keys.Min(), $"{members} member", "problems  none");

    /// <summary>Waits until the output of quorate status on the given machine contains all the given texts, and returns it.</summary>
    public async Task<string> UntilStatus(int host, params string[] texts)
    {
        for (var waited = Stopwatch.StartNew(); ; await Task.Delay(200, Cancel))
        {
            var (_, status) = await TryType("quorate status --dir /var/lib/quorate", host);
            if (Array.TrueForAll(texts, text => status.Contains(text, StringComparison.Ordinal)))
                return status;
            Assert.True(waited.Elapsed < TestTimeout, status);
        }
    }

    public void Dispose() => _folder.Dispose();

    private async Task KillServers()
    {
        foreach (var running in _servers.Values)
        {
            using var server = running;
            await server.Kill();
        }
    }

    private Task<(int Exit, string Output)> TryType(string commands, int host)
    {
        var script = $"quorate() {{ {QuorateProcess.QuotedWords} \"$@\"; }}\n{WithPaths(commands, host)}";
        return Script.Run(new("/bin/sh", ["-ec", script]) { WorkingDirectory = _folder.Path }, Cancel);
    }
}
