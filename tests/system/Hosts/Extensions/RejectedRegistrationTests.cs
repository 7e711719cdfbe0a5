using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>Tests that service instances and group members outlast a rejection, using a manual clock.</summary>
public sealed class RejectedRegistrationTests : IAsyncLifetime
{
    private const string Service = "/services/orders", Instance = "/services/orders/1";

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly LogLines _log = new();
    private QuorateSession _operator = null!;
    private MemoryTransport _network = null!;
    private volatile HealthStatus _database = HealthStatus.Healthy;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IEnumerable<string> Rejections => _log.All.Where(static line => line.Contains("Retrying every", StringComparison.Ordinal));

    public async ValueTask InitializeAsync()
    {
        _network = new(_ensemble);
        _operator = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(_ensemble) }, Cancel);
        await _operator.EnsureExistsAsync(Service, Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        await _operator.DisposeAsync();
        _ensemble.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_rejected_instance_is_logged_once_and_is_degraded_until_a_retry_registers_it(bool isFirstRegistration)
    {
        if (isFirstRegistration)
            await Deny(Service, Permissions.Create);
        using var host = await Start();
        if (!isFirstRegistration)
        {
            await _log.Has("Registered as", Cancel);
            await Deny(Service, Permissions.Create);
            await _operator.DeleteAsync(Instance, cancellationToken: Cancel);
        }
        await _log.Has($"Warning: The registration {Instance} was rejected", Cancel);
        var later = _ensemble.Time.Provider.GetUtcNow().AddSeconds(35);
        await AdvanceUntil(async () =>
        {
            Assert.Equal(HealthStatus.Degraded, await HealthOf(host));
            return _ensemble.Time.Provider.GetUtcNow() > later;
        });

        await Deny(Service, Permissions.None);
        await AdvanceUntil(async () => await HealthOf(host) == HealthStatus.Healthy);
        Assert.NotNull(await _operator.ExistsAsync(Instance, Cancel));
        Assert.Single(Rejections);
        await host.StopAsync(Cancel);
    }

    [Fact]
    public async Task An_instance_whose_chroot_was_deleted_is_rejected_until_the_chroot_is_back()
    {
        await _operator.CreateAsync("/shop", cancellationToken: Cancel);
        using var host = await Start("member-1/shop");
        await _log.Has("Registered as", Cancel);
        await _operator.Transaction().Delete($"/shop{Instance}").Delete($"/shop{Service}").Delete("/shop/services").Delete("/shop")
            .CommitAsync(Cancel);
        await _log.Has($"Warning: The registration {Instance} was rejected. The chroot /shop does not exist", Cancel);
        Assert.Equal(HealthStatus.Degraded, await HealthOf(host));

        await _operator.CreateAsync("/shop", cancellationToken: Cancel);
        await AdvanceUntil(async () => await HealthOf(host) == HealthStatus.Healthy);
        Assert.NotNull(await _operator.ExistsAsync($"/shop{Instance}", Cancel));
        Assert.Single(Rejections);
        await host.StopAsync(Cancel);
    }

    [Fact]
    public async Task An_instance_is_degraded_while_it_has_no_session()
    {
        using var host = await Start("member-1/shop");
        Assert.Equal(HealthStatus.Degraded, await HealthOf(host));
        await _operator.CreateAsync("/shop", cancellationToken: Cancel);
        await AdvanceUntil(async () => await HealthOf(host) == HealthStatus.Healthy);
        Assert.NotNull(await _operator.ExistsAsync($"/shop{Instance}", Cancel));

        var connection = host.Services.GetRequiredService<QuorateConnection>();
        _network.CutOff();
        _ensemble.ExpireSession(connection.Current!.Id);
        await AdvanceUntil(() => Task.FromResult(connection.Current is not { State: SessionState.Connected }));
        Assert.Equal(HealthStatus.Degraded, await HealthOf(host));
        await _operator.Transaction().Delete($"/shop{Service}").Delete("/shop/services").Delete("/shop").CommitAsync(Cancel);
        _network.Heal();
        await AdvanceUntil(() => Task.FromResult(connection.LastError is ArgumentException));
        Assert.Equal(HealthStatus.Degraded, await HealthOf(host));
        await host.StopAsync(Cancel);
    }

    [Fact]
    public async Task A_rejected_status_update_is_retried()
    {
        using var host = await Start();
        await _log.Has("Registered as", Cancel);
        await Deny(Instance, Permissions.Write);
        _database = HealthStatus.Unhealthy;
        await _log.Has("was rejected", Cancel);
        Assert.Equal(HealthStatus.Degraded, await HealthOf(host));

        await Deny(Instance, Permissions.None);
        await AdvanceUntil(async () => await HealthOf(host) == HealthStatus.Healthy);
        var entry = System.Text.Encoding.UTF8.GetString((await _operator.GetDataAsync(Instance, Cancel)).Data);
        Assert.Contains("notReady", entry, StringComparison.Ordinal);
        await host.StopAsync(Cancel);
    }

    [Fact]
    public async Task Frequent_updates_do_not_postpone_the_retry()
    {
        await using var connection = Connect();
        await using var registration = await connection.Registry.RegisterAsync(Orders(), Cancel);
        await Deny(Service, Permissions.Create);
        await _operator.DeleteAsync(Instance, cancellationToken: Cancel);
        await _log.Has("was rejected", Cancel);
        await Deny(Service, Permissions.None);
        await AdvanceUntil(async () =>
        {
            await Record.ExceptionAsync(() => registration.UpdateAsync(Orders(), Cancel).AsTask());
            return registration.State == RegistrationState.Registered;
        });
    }

    [Fact]
    public async Task A_rejected_first_RegisterAsync_throws_and_logs_nothing()
    {
        await using var connection = Connect();
        await Deny(Service, Permissions.Create);
        await Assert.ThrowsAsync<NoAuthException>(() => connection.Registry.RegisterAsync(Orders(), Cancel).AsTask());
        Assert.Empty(_log.All);
    }

    [Fact]
    public async Task A_group_rejoins_and_lists_its_members_again_after_a_rejection()
    {
        await using var connection = Connect();
        await using var group = await connection.JoinGroupAsync(Service, "1", cancellationToken: Cancel);
        await Deny(Service, Permissions.Create | Permissions.Read);
        _ensemble.ExpireSession(connection.Current!.Id);
        await AdvanceUntil(() => Task.FromResult(_log.All.Length == 2));

        await Deny(Service, Permissions.None);
        await _operator.CreateAsync($"{Service}/2", cancellationToken: Cancel);
        await AdvanceUntil(() => Task.FromResult(group is { State: RegistrationState.Registered, Members.Count: 2 }));
        Assert.Equal(2, _log.All.Length);
    }

    private static ServiceInstance Orders() => new() { Service = "orders", Id = "1", Endpoint = new("http://10.0.0.7:8080") };

    private static async Task<HealthStatus> HealthOf(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancel)).Entries["quorate_instance"].Status;

    private async Task Deny(string path, Permissions denied) =>
        await _operator.SetAclAsync(path, [new(Permissions.All & ~denied, "world", "anyone")], cancellationToken: Cancel);

    private async Task AdvanceUntil(Func<Task<bool>> holds)
    {
        using var hung = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (!await holds())
        {
            _ensemble.Advance(TimeSpan.FromMilliseconds(200));
            await Task.Delay(1, hung.Token);
        }
    }

    private QuorateConnection Connect() =>
        new(new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(_ensemble) })
        {
            WarningLog = warning => _log.Log(LogLevel.Warning, default, warning, null, static (text, _) => text),
        };

    private async Task<IHost> Start(string connectionString = "member-1")
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new LogLinesProvider(_log));
        builder.Services.UseTransport(_network).AddQuorateServiceInstance(static _ => Orders());
        builder.Services.AddHealthChecks().AddCheck("database", () => new(_database));
        builder.AddQuorateClient("quorate", options =>
        {
            options.ConnectionString = connectionString;
            options.DrainTime = TimeSpan.Zero;
            options.HealthCheckPeriod = TimeSpan.FromMilliseconds(20);
        });
        var host = builder.Build();
        await host.StartAsync(Cancel);
        return host;
    }
}
