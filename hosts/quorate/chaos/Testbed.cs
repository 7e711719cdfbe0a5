using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Quorate.Cli.Chaos;

/// <summary>The server, root znode and temporary directory that all runs share. Each run gets a subtree and a subdirectory.</summary>
internal sealed class Testbed : IAsyncDisposable
{
    /// <summary>
    /// The port range for the {port} placeholder. It lies below Linux's ephemeral port range, so that no outgoing connection can take a
    /// port before the program binds it.
    /// </summary>
    private const int FirstPort = 20_000, Ports = 12_000;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorate-chaos-");
    private readonly string _root = $"/quorate-chaos-{RandomNumberGenerator.GetHexString(12, lowercase: true)}";
    private IHost? _host;
    private QuorateSession? _client;
    private int _runs;
    private int _lastPort = RandomNumberGenerator.GetInt32(Ports);

    public IPEndPoint Server { get; private set; } = null!;

    /// <summary>Starts the built-in server, or resolves the one given by --upstream, and creates the root znode for all runs.</summary>
    /// <exception cref="StartRefusedException">The upstream server cannot be used.</exception>
    public async Task Open(DnsEndPoint? upstream, CancellationToken cancel)
    {
        try
        {
            Server = upstream is null ? await StartServer(cancel) : await Find(upstream, cancel);
            _client = await QuorateSession.ConnectAsync($"{Server}", cancel).AsTask();
            await _client.CreateAsync(_root, cancellationToken: CancellationToken.None).AsTask();
        }
        catch (Exception e) when (upstream is not null && e is QuorateException or SocketException)
        {
            throw new StartRefusedException($"--upstream {upstream.Host}:{upstream.Port} cannot be used: {e.Message}", e);
        }
    }

    /// <summary>Returns the path of a new subtree and of a new folder. Neither exists yet.</summary>
    public (string Root, string Folder) NextRun()
    {
        var name = $"run-{++_runs}";
        return ($"{_root}/{name}", Path.Combine(_folder.FullName, name));
    }

    /// <summary>
    /// Returns the next free port in the range. Ports are assigned round-robin, so that concurrent runs get different ones.
    /// </summary>
    public int NextPort()
    {
        for (var tried = 0; tried < Ports; tried++)
        {
            _lastPort = (_lastPort + 1) % Ports;
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                probe.Bind(new IPEndPoint(IPAddress.Any, FirstPort + _lastPort));
                return FirstPort + _lastPort;
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
            }
        }
        throw new StartRefusedException(
            $"No free port between {FirstPort} and {FirstPort + Ports - 1}. Stop some of the programs that use them.");
    }

    /// <summary>Creates a folder, and returns its full path.</summary>
    public static Task<string> Create(string folder) => OnOwnThread(() => Directory.CreateDirectory(folder).FullName);

    /// <summary>Deletes a directory. Ignores failures, for example if the program made its files undeletable.</summary>
    public static Task Remove(string folder) => OnOwnThread(() => DiskErrors.ReadOr(false, () =>
    {
        Directory.Delete(folder, recursive: true);
        return true;
    }));

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
        {
            if (_host is null)
                await RemoveRoot(_client);
            await _client.DisposeAsync().AsTask();
        }
        if (_host is not null)
        {
            await _host.StopAsync();
            _host.Dispose();
        }
        await Remove(_folder.FullName);
    }

    /// <summary>
    /// Runs file I/O on a dedicated thread, so that a slow disk blocks neither the relays' scheduler nor the thread pool.
    /// </summary>
    private static Task<T> OnOwnThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static async Task<IPEndPoint> Find(DnsEndPoint upstream, CancellationToken cancel)
    {
        var addresses = await Dns.GetHostAddressesAsync(upstream.Host, cancel);
        // Prefer IPv4: localhost often resolves to both families, while the server listens only on IPv4.
        return new(addresses.MinBy(static address => address.AddressFamily != AddressFamily.InterNetwork)!, upstream.Port);
    }

    private async Task RemoveRoot(QuorateSession client)
    {
        try
        {
            await client.DeleteAsync(_root).AsTask();
        }
        catch (NoNodeException)
        {
            // There is nothing to delete, because creating the root znode failed.
        }
        catch (QuorateException e)
        {
            await Console.Error.WriteLineAsync($"quorate: {_root} was left behind on the upstream server. Delete it manually. {e.Message}");
        }
    }

    private async Task<IPEndPoint> StartServer(CancellationToken cancel)
    {
        var options = new ZooConfig()
            .AddOption("dataDir", Path.Combine(_folder.FullName, "server"))
            .AddOption("forceSync", "no")   // Skip fsync, because a busy disk would delay responses enough to invalidate runs.
            .AddOption("minSessionTimeout", $"{ChaosOptions.TimeoutSecondsMin * 1000}")
            .AddOption("maxSessionTimeout", $"{ChaosOptions.TimeoutSecondsMax * 1000}")
            .AddOption("maxClientCnxns", "0")
            .AddOption("4lw.commands.whitelist", "*")
            .Build();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton<IHostLifetime, SweepLifetime>();
        builder.Services.AddQuorateServer(options with { Clients = new("127.0.0.1", 0, "clientPort") });
        _host = builder.Build();
        await _host.StartAsync(cancel);
        return _host.Services.GetRequiredService<QuorateServer>().Endpoints[0];
    }

    /// <summary>
    /// A host lifetime that ignores Ctrl-C and SIGTERM. The command handles them itself, and needs the server until all runs have cleaned
    /// up.
    /// </summary>
    private sealed class SweepLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
