using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.ServiceDiscovery;
using Quorate.Bench.Soak;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Leak tests: after many uses of one connection, the numbers of objects, timers and watches return to their baseline.</summary>
public sealed class RetentionTests : IAsyncDisposable
{
    private const int WarmUp = 25, Rounds = 250, RoundsPerReconnect = 50;

    /// <summary>
    /// How many extra objects (<c>SpareObjects</c>) and extra timers or watches (<c>Spare</c>) do not count as a leak. Object pools keep
    /// their peak size, and the baseline may be taken while a background loop briefly has no timer or watch.
    /// </summary>
    private const int SpareObjects = Rounds / 2, Spare = 4;

    private static readonly Dictionary<string, Func<RetentionTests, int, Task>> HostedUses = new()
    {
        ["configuration"] = static (test, n) => test.ChangeSetting(n),
        ["endpoint provider"] = static (test, n) => test.Resolve(n),
        ["leader service"] = static (test, _) => test.Depose(),
        ["scheduled job"] = static (test, _) => test.Depose(),
        ["service instance"] = static (test, _) => test.Unregister(),
        ["reconnect"] = static (test, n) => test.ReconnectWhileWaiting(n),
        ["expired session"] = static (test, _) => test.Expire(),
    };

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly Channel<Leadership> _leaderships = Channel.CreateUnbounded<Leadership>();
    private readonly CancellationTokenSource _lifetime = new();
    private readonly BreakableTransport _network;
    private readonly TimerCountingTransport _transport;
    private IHost _host = null!;

    public RetentionTests()
    {
        _network = new(new MemoryTransport(_ensemble));
        _transport = new(_network);
    }

    public static TheoryData<string> Uses => [.. RecipeChurn.Uses.Keys, .. HostedUses.Keys];

    /// <summary>
    /// Outlives all rounds, like a host's stopping token, so callbacks that stay registered on it show up as leaks. Through xunit's token,
    /// the census would reach the test runner and other tests.
    /// </summary>
    private CancellationToken Cancel => _lifetime.Token;

    private QuorateConnection Connection => Get<QuorateConnection>();

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync(Cancel);
        _host.Dispose();
        _ensemble.Dispose();
        _lifetime.Dispose();
    }

    [Theory, MemberData(nameof(Uses))]
    public async Task Repeated_use_of_a_client_feature_leaks_no_objects_timers_or_watches(string use)
    {
        await Start(use);
        var churn = await RecipeChurn.Open(Connection, Get<ServiceRegistry>(), Cancel);
        object[] roots = [churn, _lifetime, _transport, Get<IEnumerable<IHostedService>>(), Get<IConfiguration>()];
        await Repeat(0, WarmUp);
        var baseline = await Measure(roots);
        var session = Connection.Current;

        await Repeat(WarmUp, Rounds);

        // Cleanup runs in the background, partly on timers of several minutes, so allow up to 30 simulated minutes.
        string? growth = null;
        for (var minute = 0; minute < 30; minute++)
            if ((growth = (await Measure(roots)).GrowthSince(baseline)) is null)
                break;
        Assert.True(growth is null, growth);
        Assert.True(use == "expired session" || session == Connection.Current, "A new session would hide leaked watches.");

        async Task Repeat(int first, int count)
        {
            foreach (var n in Enumerable.Range(first, count))
            {
                var running = HostedUses.GetValueOrDefault(use)?.Invoke(this, n) ?? RecipeChurn.Uses[use](churn, n, Cancel);
                await running.WaitAsync(TimeSpan.FromMinutes(2), Cancel);
                if (n % RoundsPerReconnect == 0)
                    await Reconnect();
            }
        }
    }

    private T Get<T>() where T : notnull => _host.Services.GetRequiredService<T>();

    private async Task Start(string use)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { Args = ["--ConnectionStrings:quorate", "member-1"] });
        builder.Configuration["QuorateClient:SessionTimeout"] = "00:00:40";
        builder.Configuration["QuorateClient:DrainTime"] = "00:00:00";
        builder.AddQuorateClient("quorate");
        builder.Services.UseTransport(_transport).AddSingleton(_transport.Time).AddSingleton(_leaderships)
            .AddQuorateServiceEndpointProvider()
            .AddQuorateServiceInstance(static _ => new() { Service = "own", Id = "1", Endpoint = new("http://10.255.0.1") });
        if (use == "configuration")
        {
            await using var setup = new QuorateConnection(_ensemble.ConnectionString);
            await setup.EnsureExistsAsync("/settings", Cancel);
            builder.Configuration.AddQuorate("/settings", configure: options => options.Transport = _transport);
        }
        if (use == "leader service")
            builder.Services.AddLeaderService<Leader>("/leader");
        if (use == "scheduled job")
            builder.Services.AddScheduledJob<Leader>("/job", "* * * * * *");
        _host = builder.Build();
        await _host.StartAsync(Cancel);
    }

    private async Task<Usage> Measure(object[] roots)
    {
        _ensemble.Advance(TimeSpan.FromMinutes(1));
        await Connection.SyncAsync(Cancel);
        return new(ObjectGraph.Census(roots), _transport.Timers, _ensemble.Members[0].Server.Admin.WatchCount);
    }

    private Task Reconnect()
    {
        _network.Cut();
        _network.Heal();
        return AdvanceUntil(() => Connection.Current!.State == SessionState.Connected);
    }

    private async Task ReconnectWhileWaiting(int n)
    {
        await using var election = Connection.Election($"/vacant-{n}");
        await using var statuses = election.WatchLeaderAsync(Cancel).GetAsyncEnumerator(Cancel);
        await statuses.MoveNextAsync();
        var unconfirmed = statuses.MoveNextAsync();
        await Reconnect();
        await unconfirmed;
    }

    private async Task AdvanceUntil(Func<bool> holds)
    {
        for (var begun = Environment.TickCount64; !holds(); await Task.Yield())
        {
            Assert.True(Environment.TickCount64 - begun < 120_000);
            _ensemble.Advance(TimeSpan.FromMilliseconds(100));
        }
    }

    private async Task ChangeSetting(int n)
    {
        await Connection.EnsureExistsAsync("/settings/number", Cancel);
        await Connection.SetDataAsync("/settings/number", Encoding.UTF8.GetBytes($"{n}"), cancellationToken: Cancel);
        await AdvanceUntil(() => Get<IConfiguration>()["number"] == $"{n}");
    }

    private async Task Resolve(int n)
    {
        var registry = Get<ServiceRegistry>();
        await using var instance = await registry.RegisterAsync(new() { Service = $"s{n}", Endpoint = new("http://10.0.0.1") }, Cancel);
        await AdvanceUntil(() => registry.WatchServices().Names?.Contains($"s{n}") == true);
        await Get<ServiceEndpointResolver>().GetEndpointsAsync($"http://s{n}", Cancel);
        _ensemble.Advance(TimeSpan.FromSeconds(5));   // advance the clock, so that the resolver disposes its idle endpoint providers
    }

    private async Task Depose()
    {
        await AdvanceUntil(() => _leaderships.Reader.Count > 0);
        await (await _leaderships.Reader.ReadAsync(Cancel)).DisposeAsync();
    }

    private async Task Unregister()
    {
        await Registered();
        await Connection.DeleteAsync("/services/own/1", cancellationToken: Cancel);
    }

    private async Task Registered()
    {
        while (await Connection.ExistsAsync("/services/own/1", Cancel) is null)
            await Task.Yield();
    }

    private async Task Expire()
    {
        var session = Connection.Current!;
        _ensemble.ExpireSession(session.Id);
        await AdvanceUntil(() => Connection.Current != session);
        await Registered();
    }

    private sealed record Usage(Dictionary<Type, int> Objects, int Timers, int Watches)
    {
        public string? GrowthSince(Usage baseline)
        {
            var objects = Objects.Values.Sum() - baseline.Objects.Values.Sum();
            var timers = Timers - baseline.Timers;
            var watches = Watches - baseline.Watches;
            if (objects <= SpareObjects && timers <= Spare && watches <= Spare)
                return null;
            var types = Objects.Select(pair => (Count: pair.Value - baseline.Objects.GetValueOrDefault(pair.Key), pair.Key.Name));
            return $"Left over: {watches} watches, {timers} timers, {objects} objects: {string.Join(' ', types.OrderDescending().Take(5))}";
        }
    }

    /// <summary>
    /// A leader service and scheduled job that blocks until the test releases its leadership. As a job, it blocks only in the first attempt
    /// of each run, and completes the retry immediately.
    /// </summary>
    private sealed class Leader(Channel<Leadership> leaderships) : ILeaderService, IScheduledJob
    {
        public async ValueTask LeadAsync(Leadership leadership)
        {
            leaderships.Writer.TryWrite(leadership);
            await Task.Delay(Timeout.Infinite, leadership.CancellationToken);
        }

        public ValueTask RunAsync(ScheduledRun run) => run.Attempt == 1 ? LeadAsync(run.Leadership) : default;
    }
}
