using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorate.Bench.Soak;

/// <summary>
/// The long-running client application of the soak test (bench/soak/run). It writes its statistics to report.json in its working directory.
/// </summary>
internal sealed class SoakApplication(QuorateConnection connection, ServiceRegistry registry, QuorateOptions options) : BackgroundService
{
    public const string Verb = "soak-application";

    private const string Ledger = "/ledger", Setting = "/settings/large";

    /// <summary>
    /// The size of the configuration value that is rewritten periodically. It is large enough to fill the members' fixed-size buffers
    /// during the warm-up, and to make a leak visible within minutes.
    /// </summary>
    private const int SettingBytes = 64 << 10;

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<string, int> _done = new() { ["job"] = 0, ["renewed certificate"] = 0 }, _failed = new();
    private long _acknowledged;
    private string? _identity;

    /// <param name="arguments">The connection string, the CA file, and the file with the client's certificate and key.</param>
    public static async Task<int> Run(string[] arguments)
    {
        if (arguments is not [var servers, var authority, var certificate])
        {
            await Console.Error.WriteLineAsync($"{Verb} is a part of the soak test. Start bench/soak/run.");
            return 2;
        }
        var tls = ClientTls.FromPem(authority, certificate);
        var builder = Host.CreateEmptyApplicationBuilder(new() { Args = ["--ConnectionStrings:quorate", servers] });
        builder.Logging.AddSimpleConsole(static log => log.TimestampFormat = "HH:mm:ss ").SetMinimumLevel(LogLevel.Warning);
        builder.Configuration.AddQuorate("/settings", optional: true, options => options.Tls = tls);
        builder.AddQuorateClient("quorate", client =>
        {
            client.Tls = tls;
            // Use a long timeout, because a session expiry would clean up leaked watches and so hide the leak.
            client.SessionTimeout = TimeSpan.FromSeconds(40);
            client.ServiceEndpoint = new("http://10.255.0.1:80");
            client.CacheDirectory = "cache";
            client.CacheMaxAge = TimeSpan.FromMinutes(1);
        });
        builder.Services.AddSingleton(new QuorateOptions { ConnectionString = servers, Tls = tls })
            .AddSingleton<SoakApplication>().AddHostedService(static services => services.GetRequiredService<SoakApplication>())
            .AddQuorateServiceInstance("application").AddQuorateServiceEndpointProvider().AddScheduledJob<Job>("/job", "*/5 * * * * *");
        await builder.Build().RunAsync();
        return 0;
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await connection.EnsureExistsAsync(Setting, stoppingToken);
        var churn = await RecipeChurn.Open(connection, registry, stoppingToken);
        await using var expiring = new QuorateConnection(options);
        await using var survivor = await expiring.JoinGroupAsync("/churn/group", "survivor", cancellationToken: stoppingToken);
        Task[] loops =
        [
            .. RecipeChurn.Uses.Select(use => Repeat(use.Key, seconds: 8, (n, cancel) => use.Value(churn, n, cancel), stoppingToken)),
            Repeat("ledger", seconds: 0.5, (_, cancel) => ExtendLedger(cancel), stoppingToken),
            Repeat("setting", seconds: 2, (_, cancel) => ChangeSetting(cancel), stoppingToken),
            Repeat("session", seconds: 5, (_, cancel) => EndSession(expiring, cancel), stoppingToken),
            Repeat("report", seconds: 10, (_, cancel) => Report(cancel), stoppingToken),
        ];
        await await Task.WhenAny(loops);   // an unexpected exception stops the host
    }

    private async Task Repeat(string name, double seconds, Func<int, CancellationToken, Task> step, CancellationToken stopping)
    {
        _done[name] = 0;
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(seconds));
        for (var n = 0; await timer.WaitForNextTickAsync(stopping); n++)
        {
            using var late = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            late.CancelAfter(StepTimeout);
            try
            {
                await step(n, late.Token);
                Count(_done, name);
            }
            catch (Exception problem) when (problem is QuorateException or OperationCanceledException)
            {
                Count(_failed, $"{name}: {problem.GetType().Name}");
            }
        }
    }

    /// <summary>
    /// Detects lost writes by incrementing a counter that only this process writes. Each value builds on the previous one, so a later write
    /// cannot hide a lost one.
    /// </summary>
    private async Task ExtendLedger(CancellationToken cancel)
    {
        var value = await connection.Counter(Ledger).AddAsync(1, cancel);
        if (value <= _acknowledged)
            throw new InvalidDataException($"An acknowledged write is lost: {Ledger} went from {_acknowledged} back to {value - 1}.");
        Volatile.Write(ref _acknowledged, value);
    }

    private async Task ChangeSetting(CancellationToken cancel) =>
        await connection.SetDataAsync(Setting, new byte[SettingBytes], cancellationToken: cancel);

    private async Task EndSession(QuorateConnection expiring, CancellationToken cancel)
    {
        var session = await expiring.GetSessionAsync(cancel);
        var identity = (await session.WhoAmIAsync(cancel)).Single(static one => one.Scheme == "x509").ToString();
        if (_identity is not null && identity != _identity)
            Count(_done, "renewed certificate");
        _identity = identity;
        await QuorateSession.CloseSessionAsync(options, session.Id, session.SessionPassword, cancel);
    }

    private async Task Report(CancellationToken cancel)
    {
        var report = new
        {
            heap = GC.GetTotalMemory(forceFullCollection: true),
            timers = Timer.ActiveCount,
            acknowledged = Volatile.Read(ref _acknowledged),
            done = _done,
            failed = _failed,
        };
        await File.WriteAllTextAsync("report.new", JsonSerializer.Serialize(report), cancel);
        File.Move("report.new", "report.json", overwrite: true);
    }

    private static void Count(ConcurrentDictionary<string, int> counts, string name) =>
        counts.AddOrUpdate(name, 1, static (_, count) => count + 1);

    private sealed class Job(SoakApplication application) : IScheduledJob
    {
        public ValueTask RunAsync(ScheduledRun run)
        {
            Count(application._done, "job");
            return ValueTask.CompletedTask;
        }
    }
}
