using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>Tests services registered with <c>AddLeaderService</c> in the generic host, using a manual clock.</summary>
public sealed class LeaderServiceTests : IDisposable
{
    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();
    private readonly LogLines _log = new();
    private volatile HealthStatus _database = HealthStatus.Healthy;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _ensemble.Dispose();

    [Fact]
    public async Task A_stopping_host_releases_leadership_only_after_its_leader_service_has_returned()
    {
        using var first = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        using var second = await Start();
        var stopping = first.StopAsync(Cancel);
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(TimeSpan.FromMinutes(2), call.Token));
        _ensemble.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((false, LeaseEndReason.None), (call.Leadership.MayAct, call.Leadership.EndReason));
        await call.Leadership.Transaction().Create("/checkpoint").CommitAsync(Cancel);
        Assert.False(_calls.Reader.TryPeek(out _));
        call.End.SetResult();
        await stopping;
        Assert.True(call.Service.IsDisposed);
        Assert.True((await _calls.Reader.ReadAsync(Cancel)).Leadership.FencingToken > call.Leadership.FencingToken);
        await _log.Has("Information: Job is giving up /job", Cancel);
        Assert.DoesNotContain(_log.All, static line => line.Split(':')[0] is "Warning" or "Error");
    }

    [Fact]
    public async Task StopApplication_cancels_the_leader_service_but_keeps_its_lease_until_it_returns()
    {
        using var host = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        Assert.True(call.Token.IsCancellationRequested);
        await call.Leadership.Transaction().Create("/checkpoint").CommitAsync(Cancel);
        call.End.SetResult();
        await host.StopAsync(Cancel);
        Assert.Equal(LeaseEndReason.Released, call.Leadership.EndReason);
        Assert.False(_calls.Reader.TryPeek(out _));
    }

    [Fact]
    public async Task A_leader_service_whose_cleanup_blocks_does_not_stall_StopApplication()
    {
        // With a manual clock, the client has no threads of its own, and runs all callbacks inline.
        using var realTime = MemoryEnsemble.Start();
        using var host = await Start(new MemoryTransport(realTime));
        var call = await _calls.Reader.ReadAsync(Cancel);
        using var shutdownContinues = new ManualResetEventSlim();
        var wasUnblocked = false;
        call.Token.Register(() =>
        {
            wasUnblocked = shutdownContinues.Wait(TimeSpan.FromMinutes(2));
            call.End.SetResult();
        });
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        shutdownContinues.Set();
        await call.End.Task.WaitAsync(Cancel);
        Assert.True(wasUnblocked);
        await host.StopAsync(Cancel);
    }

    [Fact]
    public async Task A_stopping_host_keeps_the_lease_and_waits_while_a_cancellation_callback_runs()
    {
        using var host = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        using var cleanup = new SemaphoreSlim(0);
        call.Token.Register(() =>
        {
            call.End.SetResult();
            cleanup.Wait(Cancel);
        });
        // With a manual clock, callbacks run on the cancelling thread, and their timeout passes only when the test advances the time.
        var lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
        var cancelling = Task.Factory.StartNew(lifetime.StopApplication, Cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await call.End.Task;
        var stopping = host.Services.GetServices<IHostedService>().OfType<BackgroundService>().Single().ExecuteTask!;
        await Assert.ThrowsAsync<TimeoutException>(() => stopping.WaitAsync(TimeSpan.FromMilliseconds(300), Cancel));
        Assert.Equal((LeaseEndReason.None, false), (call.Leadership.EndReason, call.Service.IsDisposed));

        cleanup.Release();
        await Task.WhenAll(stopping, cancelling);
        Assert.Equal(LeaseEndReason.Released, call.Leadership.EndReason);
    }

    [Fact]
    public async Task A_hung_cancellation_callback_does_not_prevent_the_handover_at_shutdown()
    {
        using var realTime = MemoryEnsemble.Start();
        using var host = await Start(new MemoryTransport(realTime));
        var call = await _calls.Reader.ReadAsync(Cancel);
        var hang = new TaskCompletionSource();
        call.Token.Register(() =>
        {
            call.End.SetResult();
            hang.Task.Wait(TimeSpan.FromMinutes(2));
        });
        await host.StopAsync(Cancel);
        Assert.Equal(LeaseEndReason.Released, call.Leadership.EndReason);
        await _log.Has("Warning: A cancellation callback of Job did not return", Cancel);
        hang.SetResult();
    }

    [Fact]
    public async Task Cancelling_RunAsync_runs_the_leaders_callbacks_on_the_cancelling_thread()
    {
        using var realTime = MemoryEnsemble.Start();
        await using var connection = new QuorateConnection(realTime.ConnectionString);
        await using var election = connection.Election("/plain");
        using var stopping = new CancellationTokenSource();
        var running = election.RunAsync(new Job(_calls).LeadAsync, stopping.Token).AsTask();
        var call = await _calls.Reader.ReadAsync(Cancel);
        Thread? callbackThread = null;
        call.Token.Register(() => callbackThread = Thread.CurrentThread);
        stopping.Cancel();
        Assert.Same(Thread.CurrentThread, callbackThread);
        call.End.SetResult();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    [Fact]
    public async Task A_service_that_releases_leadership_rejoins_the_election_at_most_once_a_second()
    {
        var network = new MemoryTransport(_ensemble);
        using var host = await Start(network);
        var call = await _calls.Reader.ReadAsync(Cancel);
        for (var round = 0; round < 3; round++)
        {
            var releasedAt = network.Time.GetTimestamp();
            await call.Leadership.DisposeAsync();
            call.End.SetResult();
            call = await AdvanceToNextCall();
            Assert.True(network.Time.GetElapsedTime(releasedAt) >= TimeSpan.FromSeconds(1));
        }
    }

    [Fact]
    public async Task A_disconnected_leader_is_cancelled_before_its_lease_deadline_and_leads_again_in_a_new_session()
    {
        var network = new MemoryTransport(_ensemble);
        using var host = await Start(network);
        var call = await _calls.Reader.ReadAsync(Cancel);
        var client = host.Services.GetRequiredService<QuorateConnection>().Current!;
        var left = new TaskCompletionSource<TimeSpan>();
        call.Token.Register(() => left.SetResult(call.Leadership.Handle.Deadline - client.Now));
        network.CutOff();
        _ensemble.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(1, (await left.Task.WaitAsync(Cancel)).TotalSeconds, tolerance: 0.002);
        await _log.Has("Warning: Job is still running past the deadline for /job", Cancel);
        call.End.SetCanceled(call.Token);
        await _log.Has("Warning: Job no longer leads /job: no server confirmed", Cancel);
        network.Heal();
        var next = await AdvanceToNextCall();
        Assert.NotSame(call.Service, next.Service);
        Assert.NotSame(client, host.Services.GetRequiredService<QuorateConnection>().Current);
        Assert.DoesNotContain(_log.All, static line => line.StartsWith("Error", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_lease_cancelled_near_its_deadline_is_released_on_reconnect_unless_its_leader_service_still_runs()
    {
        var network = new MemoryTransport(_ensemble);
        using var host = await Start(network);
        var call = await _calls.Reader.ReadAsync(Cancel);
        await using var election = host.Services.GetRequiredService<QuorateConnection>().Election("/other");
        var acquired = await election.AcquireLeadershipAsync(Cancel);
        network.CutOff();
        _ensemble.Advance(acquired.TimeLeft - TimeSpan.FromSeconds(1));
        Assert.False(acquired.MayAct || call.Leadership.MayAct);
        network.Heal();
        _ensemble.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal((LeaseEndReason.Released, LeaseEndReason.None), (acquired.EndReason, call.Leadership.EndReason));
        Assert.False(call.Leadership.MayAct);
        Assert.True((await election.AcquireLeadershipAsync(Cancel)).MayAct);
    }

    [Fact]
    public async Task A_service_that_fails_is_logged_and_runs_again()
    {
        using var host = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        call.End.SetException(new TaskCanceledException("a timeout of its own"));
        Assert.Contains("a timeout of its own", await _log.Has("Error: Job failed", Cancel), StringComparison.Ordinal);
        Assert.True(call.Token.IsCancellationRequested);
        Assert.Equal(LeaseEndReason.Released, call.Leadership.EndReason);
        await AdvanceToNextCall();
    }

    [Fact]
    public async Task A_service_that_returns_before_cancellation_releases_leadership_and_rejoins_after_a_backoff()
    {
        using var first = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        using var second = await Start();
        call.End.SetResult();
        var warning = await _log.Has("Warning: Job returned before it was cancelled", Cancel);
        Assert.Contains("Rejoining the election in 1 s", warning, StringComparison.Ordinal);
        var next = await _calls.Reader.ReadAsync(Cancel);
        Assert.Equal((HealthStatus.Degraded, HealthStatus.Healthy), (await HealthOf(first), await HealthOf(second)));

        next.Token.Register(next.End.SetResult);
        await second.StopAsync(Cancel);
        (await AdvanceToNextCall()).End.SetResult();
        await _log.Has("Rejoining the election in 2 s", Cancel);
    }

    [Fact]
    public async Task A_RunAsync_callback_that_returns_before_cancellation_logs_a_warning()
    {
        using var host = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        var election = host.Services.GetRequiredService<QuorateConnection>().Election("/plain");
        var running = election.RunAsync(static _ => ValueTask.CompletedTask, Cancel).AsTask();
        await _log.Has("Warning: The leader of /plain returned before it was cancelled", Cancel);
        await election.DisposeAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        call.End.SetResult();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_service_that_returns_after_releasing_or_losing_leadership_stays_healthy(bool releases)
    {
        using var host = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        call.Token.Register(call.End.SetResult);
        if (releases)
            await call.Leadership.DisposeAsync();
        else
            await host.Services.GetRequiredService<QuorateConnection>().DeleteAsync(call.Leadership.HolderPath, cancellationToken: Cancel);
        await (releases ? AdvanceToNextCall() : _calls.Reader.ReadAsync(Cancel).AsTask());
        Assert.Equal(HealthStatus.Healthy, await HealthOf(host));
        await _log.Has(releases ? "Information: Job has released /job" : "Warning: Job no longer leads /job: its znode", Cancel);
        Assert.Equal(releases ? 0 : 1, _log.All.Count(static line => line.Split(':')[0] is "Warning" or "Error"));
    }

    [Fact]
    public async Task ResignAfter_still_releases_the_leadership_of_a_service_that_hangs_during_shutdown()
    {
        using var first = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        using var second = await Start();
        var stopping = first.StopAsync(Cancel);
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(TimeSpan.FromMinutes(2), call.Token));
        call.Leadership.ResignAfter(TimeSpan.FromSeconds(2));
        await AdvanceToNextCall();
        Assert.IsType<TimeoutException>(call.Leadership.Resignation);
        call.End.SetResult();
        await stopping;
    }

    [Fact]
    public void Registering_two_services_for_the_same_election_is_rejected()
    {
        var services = new ServiceCollection().AddLeaderService<Job>("/a/leader").AddScheduledJob<Job>("/b", "@daily");
        services.AddLeaderService<Job>("/a/leader", connectionKey: "other");
        Rejected("/a/leader", () => services.AddLeaderService<Job>("/a/leader"));
        Rejected("/a/leader", () => services.AddScheduledJob<Job>("/a", "@daily"));
        Rejected("/b/leader", () => services.AddLeaderService<Job>("/b/leader"));

        static void Rejected(string path, Action add) =>
            Assert.Contains($"already uses the election {path}", Assert.Throws<ArgumentException>(add).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_host_starts_and_stops_during_an_outage_and_becomes_leader_once_a_server_is_back()
    {
        _ensemble.Members[0].Kill();
        using (var early = await Start())
            await early.StopAsync(Cancel);
        using var host = await Start();
        _ensemble.Advance(TimeSpan.FromMinutes(1));
        _ensemble.Members[0].Restart();
        await AdvanceToNextCall();
    }

    [Fact]
    public async Task A_hung_leader_resigns_at_its_ResignAfter_deadline_and_is_reported_unhealthy()
    {
        using var first = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        using var second = await Start();
        for (var step = 0; step < 3; step++)
        {
            call.Leadership.ResignAfter(TimeSpan.FromSeconds(2));
            _ensemble.Advance(TimeSpan.FromSeconds(1.5));
        }
        Assert.False(call.Token.IsCancellationRequested);
        _ensemble.Advance(TimeSpan.FromSeconds(0.6));
        Assert.True(call.Token.IsCancellationRequested);
        Assert.Equal((false, LeaseEndReason.None), (call.Leadership.MayAct, call.Leadership.EndReason));
        await AdvanceToNextCall();
        Assert.Equal(LeaseEndReason.Released, call.Leadership.EndReason);
        Assert.Contains("no progress for 2 s", await _log.Has("Error: Job has resigned from /job", Cancel), StringComparison.Ordinal);
        Assert.Equal((HealthStatus.Unhealthy, HealthStatus.Healthy), (await HealthOf(first), await HealthOf(second)));
    }

    [Fact]
    public async Task A_leader_resigns_when_its_health_check_fails_and_leads_only_after_it_has_recovered()
    {
        using var host = await Start(healthCheck: "database");
        var call = await _calls.Reader.ReadAsync(Cancel);
        call.Token.Register(() => call.End.SetCanceled(call.Token));
        _database = HealthStatus.Unhealthy;
        await AdvanceUntil(_log.Has("Rejoining the election in 2 s", Cancel));
        Assert.Contains("'database' is unhealthy", await _log.Has("Error: Job failed", Cancel), StringComparison.Ordinal);
        Assert.False(call.Leadership.EndReason == LeaseEndReason.None || _calls.Reader.TryPeek(out _));
        _database = HealthStatus.Degraded;
        await AdvanceToNextCall();
        await Assert.ThrowsAsync<InvalidOperationException>(() => Start(healthCheck: "misspelt"));
    }

    [Fact]
    public async Task A_repeatedly_failing_leader_service_is_reported_degraded_until_it_has_led_for_a_while()
    {
        using var host = await Start();
        foreach (var pause in (int[])[1, 2, 4, 8])
        {
            (await AdvanceToNextCall()).End.SetException(new InvalidDataException());
            await _log.Has($"Rejoining the election in {pause} s", Cancel);
            Assert.Equal(HealthStatus.Degraded, await HealthOf(host));
        }
        await AdvanceToNextCall();
        Assert.Equal(HealthStatus.Degraded, await HealthOf(host));
        _ensemble.Advance(TimeSpan.FromSeconds(33));
        Assert.Equal(HealthStatus.Healthy, await HealthOf(host));
    }

    private static async Task<HealthStatus> HealthOf(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancel)).Entries["quorate_leader:/job"].Status;

    private Task<Call> AdvanceToNextCall() => AdvanceUntil(_calls.Reader.ReadAsync(Cancel).AsTask());

    private async Task<T> AdvanceUntil<T>(Task<T> happening)
    {
        var next = happening.WaitAsync(TimeSpan.FromMinutes(2), Cancel);
        while (await Task.WhenAny(next, Task.Delay(1, Cancel)) != next)
            _ensemble.Advance(TimeSpan.FromMilliseconds(50));
        return await next;
    }

    private async Task<IHost> Start(MemoryTransport? network = null, string? healthCheck = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new LogLinesProvider(_log));
        builder.Services.UseTransport(network ?? new MemoryTransport(_ensemble)).AddSingleton(_calls);
        builder.Services.AddLeaderService<Job>("/job", healthCheck: healthCheck);
        builder.Services.AddHealthChecks().AddCheck("database", () => new(_database));
        builder.AddQuorateClient("quorate", static options => options.ConnectionString = "member-1");
        var host = builder.Build();
        await host.StartAsync(Cancel);
        return host;
    }

    /// <summary>One invocation of the leader service, which keeps running until the test completes <c>End</c>.</summary>
    private sealed record Call(Job Service, Leadership Leadership, TaskCompletionSource End)
    {
        public CancellationToken Token => Leadership.CancellationToken;
    }

    private sealed class Job(Channel<Call> calls) : ILeaderService, IScheduledJob, IDisposable
    {
        public bool IsDisposed { get; private set; }

        public ValueTask LeadAsync(Leadership leadership)
        {
            var call = new Call(this, leadership, new());
            calls.Writer.TryWrite(call);
            return new(call.End.Task);
        }

        public ValueTask RunAsync(ScheduledRun run) => LeadAsync(run.Leadership);

        public void Dispose() => IsDisposed = true;
    }
}
