using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Quorate.Bench.Discovery;

/// <summary>
/// The deployment that the discovery benchmark runs: a Quorate server, four instances of a service, and two callers. One caller uses
/// HttpClient with service discovery, and the other goes through HAProxy and <c>quorate dns</c>.
/// </summary>
/// <param name="quorate">The path of the quorate executable.</param>
/// <param name="port">The first of 20 free ports.</param>
/// <param name="cancel">Ends every wait.</param>
internal sealed class Fleet(string quorate, int port, CancellationToken cancel) : IAsyncDisposable
{
    public const int Size = 4;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    private readonly string _folder = Directory.CreateTempSubdirectory("quorate-discovery-").FullName;
    private readonly List<Process> _processes = [], _instances = [];
    private readonly HttpClient _proxy = new() { BaseAddress = new($"http://127.0.0.1:{port + 2}"), Timeout = 2 * CallTimeout };
    private readonly Relay _relay = new(port);
    private Process _server = null!, _dns = null!, _haproxy = null!;
    private IHost? _host;
    private SteadyCaller _direct = null!, _proxied = null!;
    private long _killed, _hung;

    public static string? HAProxy { get; } = $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin".Split(':')
        .Select(static folder => Path.Combine(folder, "haproxy")).FirstOrDefault(File.Exists);

    private string Server => $"127.0.0.1:{port}";

    /// <summary>Starts the server, the service instances and the callers. Returns once both callers have reached every instance.</summary>
    public async Task Start()
    {
        StartEnsemble();
        await Task.WhenAll(Enumerable.Range(0, Size).Select(_ => StartInstance()));
        await StartCallers(warmsUp: true);
        await Wait(TimeSpan.FromSeconds(2));
    }

    public Task Wait(TimeSpan time) => Task.Delay(time, cancel);

    public void StartEnsemble() => _server = Launch(
        quorate, "serve", "--dataDir", Path.Combine(_folder, "data"), "--clientPort", $"{port}", "--admin.enableServer", "false");

    public Task KillEnsemble() => Kill(_server);

    /// <summary>Starts a further instance, and waits until it is registered, as a deployment waits for readiness.</summary>
    public async Task StartInstance()
    {
        var address = AddressOf(_instances.Count);
        var server = _instances.Count < Size / 2 ? $"127.0.0.1:{_relay.Port}" : Server;
        _instances.Add(
            Launch(Environment.ProcessPath!, OrdersInstance.Verb, "--urls", $"{address}", "--ConnectionStrings:quorate", server));
        await using var connection = new QuorateConnection(Server);
        await using var orders = await connection.Registry.DiscoverAsync("orders", cancel);
        await orders.ReadChangesAsync(cancel).FirstAsync(all => all.Any(instance => instance.Endpoint == address), cancel);
    }

    public async Task StopInstance(int index)
    {
        Launch("kill", "-TERM", _instances[index].Id.ToString(CultureInfo.InvariantCulture));
        await _instances[index].WaitForExitAsync(cancel);
    }

    public async Task KillInstance(int index)
    {
        await Kill(_instances[index]);
        _killed = Stopwatch.GetTimestamp();
    }

    public Task Hang(int index)
    {
        _hung = Stopwatch.GetTimestamp();
        return Tell(index, OrdersInstance.HangPath);
    }

    public async Task Tell(int index, string path) => (await _proxy.GetAsync(new Uri(AddressOf(index), path), cancel)).Dispose();

    public void CutHalf() => _relay.Silence();

    /// <summary>Restarts the callers, which keep only their cache files. Calls made before the restart are not counted.</summary>
    public async Task RestartCallers()
    {
        await Task.WhenAll(_direct.Stop(), _proxied.Stop());
        await StopHost();
        await Task.WhenAll(Kill(_dns), Kill(_haproxy));
        await StartCallers(warmsUp: false);
    }

    public async Task<(int Calls, int Failed, int Avoidable, int ProxyFailed, string InUse)> Finish()
    {
        var (direct, proxied) = (_direct.Stop(), _proxied.Stop());
        var failed = (await direct).Where(static call => call.Instance is null).ToList();
        // Unavoidable failures: calls in flight to a killed instance, and calls to a hung instance before the first one timed out.
        var ejected = failed.Where(call => call.End > _hung).Select(static call => call.End).DefaultIfEmpty().Min();
        var avoidable = failed.Count(call => !(call.Start < _killed && Stopwatch.GetElapsedTime(call.Start, _killed) < CallTimeout)
            && !(_hung > 0 && call.End > _hung && call.Start < ejected));
        return ((await direct).Length, failed.Count, avoidable, (await proxied).Count(static call => call.Instance is null),
            $"{InUse(await direct)}, {InUse(await proxied)}");

        static int InUse(Call[] calls) => calls.TakeLast(200).Select(static call => call.Instance).OfType<string>().Distinct().Count();
    }

    public async ValueTask DisposeAsync()
    {
        _direct?.Dispose();
        _proxied?.Dispose();
        await StopHost();
        foreach (var process in _processes)
            using (process)
                await Kill(process);
        _relay.Dispose();
        _proxy.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static Task Kill(Process process)
    {
        process.Kill();
        return process.WaitForExitAsync();
    }

    private Uri AddressOf(int instance) => new($"http://127.0.0.1:{port + 3 + instance}");

    private async Task StartCallers(bool warmsUp)
    {
        _dns = Launch(quorate, "dns", "--server", Server, "--listen", $"127.0.0.1:{port + 1}", "--cache", Path.Combine(_folder, "dns"));
        var config = Path.Combine(_folder, "haproxy.cfg");
        using var guide = new StreamReader(typeof(Fleet).Assembly.GetManifestResourceStream("haproxy.cfg")!);
        await File.WriteAllTextAsync(
            config, (await guide.ReadToEndAsync(cancel)).Replace(":8600", $":{port + 1}").Replace(":8080", $":{port + 2}"), cancel);
        _haproxy = Launch(HAProxy!, "-db", "-f", config);

        var builder = Host.CreateEmptyApplicationBuilder(new() { Args = ["--ConnectionStrings:quorate", Server] });
        builder.AddQuorateClient("quorate", options => options.CacheDirectory = Path.Combine(_folder, "caller"));
        builder.Services.AddHttpClient("orders", static http => (http.BaseAddress, http.Timeout) = (new("http://orders"), CallTimeout))
            .AddQuorateServiceDiscovery();
        _host = builder.Build();
        await _host.StartAsync(cancel);
        var clients = _host.Services.GetRequiredService<IHttpClientFactory>();

        // HAProxy answers 503 until its first DNS lookup, so always wait for it. A restarted HttpClient gets no warm-up, because it must
        // succeed from its first call.
        await Uses(_proxy, warmsUp ? Size : 1);
        await Uses(clients.CreateClient("orders"), warmsUp ? Size : 0);
        (_direct, _proxied) = (new(() => clients.CreateClient("orders")), new(() => _proxy));
    }

    private async Task Uses(HttpClient client, int instances)
    {
        for (HashSet<string> used = []; used.Count < instances; await Wait(TimeSpan.FromMilliseconds(20)))
            if (await SteadyCaller.Send(client) is { Instance: { } instance })
                used.Add(instance);
    }

    private async Task StopHost()
    {
        await (_host?.StopAsync(CancellationToken.None) ?? Task.CompletedTask);
        _host?.Dispose();
    }

    private Process Launch(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        var process = Process.Start(start)!;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        _processes.Add(process);
        return process;
    }
}
