using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts;

namespace Quorate.Tests.Extensions;

/// <summary>Leader services in the generic host, in manual time.</summary>
public sealed class LeaderServiceTests : IDisposable
{
    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();
    private readonly LogLines _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _ensemble.Dispose();

    [Fact]
    public async Task A_host_that_stops_hands_over_only_after_its_service_has_ended()
    {
        using var first = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        using var second = await Start();
        var stopping = first.StopAsync(Cancel);
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(TimeSpan.FromMinutes(2), call.Token));
        _ensemble.Advance(TimeSpan.FromSeconds(1));
        Assert.True(call.Leadership.MayAct);
        call.End.SetResult();
        await stopping;
        Assert.True(call.Service.IsDisposed);
        Assert.True((await _calls.Reader.ReadAsync(Cancel)).Leadership.FencingToken > call.Leadership.FencingToken);
        await _log.Has("Information: Job gives up /job", Cancel);
        Assert.DoesNotContain(_log.All, static line => line.Split(':')[0] is "Warning" or "Error");
    }

    [Fact]
    public async Task A_leader_that_is_cut_off_is_cancelled_before_its_deadline_and_leads_again_in_a_new_session()
    {
        var network = new MemoryTransport(_ensemble);
        using var host = await Start(network);
        var call = await _calls.Reader.ReadAsync(Cancel);
        var client = host.Services.GetRequiredService<QuorateConnection>().Current!;
        var left = new TaskCompletionSource<TimeSpan>();
        call.Token.Register(() => left.SetResult(call.Leadership.Deadline - client.Now));
        network.CutOff();
        _ensemble.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(1, (await left.Task.WaitAsync(Cancel)).TotalSeconds, tolerance: 0.002);
        await _log.Has("Warning: Job still runs after the deadline of /job", Cancel);
        call.End.SetCanceled(call.Token);
        await _log.Has("Warning: Job no longer leads /job: no server confirmed", Cancel);
        network.Heal();
        var next = await AdvanceToNextCall();
        Assert.NotSame(call.Service, next.Service);
        Assert.NotSame(client, host.Services.GetRequiredService<QuorateConnection>().Current);
        Assert.DoesNotContain(_log.All, static line => line.StartsWith("Error", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_service_that_fails_is_logged_and_runs_again()
    {
        using var host = await Start();
        var call = await _calls.Reader.ReadAsync(Cancel);
        call.End.SetException(new TaskCanceledException("a timeout of its own"));
        Assert.Contains("a timeout of its own", await _log.Has("Error: Job failed", Cancel), StringComparison.Ordinal);
        Assert.True(call.Token.IsCancellationRequested);
        Assert.False(call.Leadership.MayAct);
        await AdvanceToNextCall();
    }

    [Fact]
    public async Task A_host_starts_and_stops_without_servers_and_leads_when_they_come()
    {
        _ensemble.Members[0].Kill();
        using (var early = await Start())
            await early.StopAsync(Cancel);
        using var host = await Start();
        _ensemble.Advance(TimeSpan.FromMinutes(1));
        _ensemble.Members[0].Restart();
        await AdvanceToNextCall();
    }

    private async Task<Call> AdvanceToNextCall()
    {
        var next = _calls.Reader.ReadAsync(Cancel).AsTask().WaitAsync(TimeSpan.FromMinutes(2), Cancel);
        while (await Task.WhenAny(next, Task.Delay(1, Cancel)) != next)
            _ensemble.Advance(TimeSpan.FromMilliseconds(50));
        return await next;
    }

    private async Task<IHost> Start(MemoryTransport? network = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new LogLinesProvider(_log));
        builder.Services.AddSingleton<ClientTransport>(network ?? new(_ensemble)).AddSingleton(_calls).AddLeaderService<Job>("/job");
        builder.AddQuorateClient("quorate", static options => options.ConnectionString = "member-1");
        var host = builder.Build();
        await host.StartAsync(Cancel);
        return host;
    }

    /// <summary>A call of the service, which runs until the test ends it.</summary>
    private sealed record Call(Job Service, Leadership Leadership, TaskCompletionSource End, CancellationToken Token);

    private sealed class Job(Channel<Call> calls) : ILeaderService, IDisposable
    {
        public bool IsDisposed { get; private set; }

        public ValueTask LeadAsync(Leadership leadership, CancellationToken cancellationToken)
        {
            var call = new Call(this, leadership, new(), cancellationToken);
            calls.Writer.TryWrite(call);
            return new(call.End.Task);
        }

        public void Dispose() => IsDisposed = true;
    }
}
