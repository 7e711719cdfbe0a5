using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Clients;

namespace Quorate.Tests.Hosts.Memory;

/// <summary>
/// Tests <c>MemoryEnsemble</c>, the in-memory cluster that applications embed in their own tests, and the faults that it can simulate.
/// </summary>
public class MemoryEnsembleTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static Task<QuorateSession> Connect(MemoryTransport transport, params ReadOnlySpan<int> members)
    {
        var places = string.Join(',', members.ToArray().Select(static id => $"member-{id}"));
        return QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = places, Transport = transport, ConnectTimeout = TimeSpan.FromSeconds(60) },
            Cancel).AsTask();
    }

    [Fact]
    public async Task Several_ensembles_run_side_by_side_without_ports()
    {
        var ensembles = Enumerable.Range(0, 12).Select(static _ => MemoryEnsemble.Start(members: 3)).ToList();
        try
        {
            await Task.WhenAll(ensembles.Select(static async ensemble =>
            {
                await using var client = await Connect(new(ensemble), 1, 2, 3);
                Assert.Equal("/same", (await client.CreateAsync("/same", cancellationToken: Cancel)).Path);
            }));
        }
        finally
        {
            ensembles.ForEach(static ensemble => ensemble.Dispose());
        }
    }

    [Fact]
    public async Task The_larger_side_of_a_partition_continues_and_the_smaller_one_catches_up_afterwards()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        SpinWait.SpinUntil(() => ensemble.Leader is not null);
        var alone = ensemble.Leader?.Id.Value ?? 1;
        var others = ensemble.Members.Select(static member => (int)member.Id.Value).Where(id => id != alone).ToArray();
        ensemble.Partition(alone);
        await using var client = await Connect(new(ensemble), others);
        await client.CreateAsync("/meanwhile", cancellationToken: Cancel);
        ensemble.Heal();
        await using var behind = await Connect(new(ensemble), alone);
        await behind.SyncAsync(Cancel);
        Assert.NotNull(await behind.ExistsAsync("/meanwhile", Cancel));
    }

    [Fact]
    public async Task A_power_failure_loses_only_unflushed_data_and_no_acknowledged_write()
    {
        using var ensemble = MemoryEnsemble.Start();
        var member = ensemble.Members[0];
        await using (var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(ensemble), MaxOutstandingRequests = 1 },
            Cancel))
        {
            await client.CreateAsync("/acknowledged", cancellationToken: Cancel);
            member.HangDisk();
            var lost = client.CreateAsync("/in-doubt", cancellationToken: Cancel);
            // Make sure that the create has been sent: only then does the client reject a second request. Otherwise, the disk request
            // awaited below could be an unrelated one.
            await Assert.ThrowsAsync<TooManyRequestsException>(async () => await client.ExistsAsync("/", Cancel));
            SpinWait.SpinUntil(() => member.DiskIsAsked);
            member.Kill(power: true);
            await Assert.ThrowsAsync<UnknownOutcomeException>(async () => await lost);
        }
        member.ReleaseDisk();
        member.Restart();
        await using var after = await Connect(new(ensemble), 1);
        Assert.NotNull(await after.ExistsAsync("/acknowledged", Cancel));
        Assert.Null(await after.ExistsAsync("/in-doubt", Cancel));
    }

    [Fact]
    public async Task With_a_manual_clock_a_client_keeps_its_session_and_leadership_while_minutes_pass()
    {
        using var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) }, members: 3);
        await using var client = await Connect(new(ensemble), 1, 2, 3);
        await using var election = client.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);
        var (session, began) = (client.Id, client.Now);
        ensemble.Advance(TimeSpan.FromMinutes(5));
        Assert.Equal(TimeSpan.FromMinutes(5), client.Now - began);
        Assert.Equal((SessionState.Connected, session), (client.State, client.Id));
        Assert.True(master.MayAct);
        Assert.NotNull(await client.ExistsAsync("/master", Cancel));
    }

    [Fact]
    public async Task With_a_manual_clock_an_isolated_leader_stops_before_its_lease_deadline_and_is_replaced_after_it()
    {
        using var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) }, members: 3);
        var transport = new MemoryTransport(ensemble);
        await using var client = await Connect(transport, 1, 2, 3);
        await using var other = await Connect(new(ensemble), 1, 2, 3);
        await using var election = client.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);
        await using var candidacy = other.Election("/master");
        var next = candidacy.AcquireLeadershipAsync(Cancel);
        transport.CutOff();
        var deadline = master.Handle.Deadline;
        var margin = client.SessionTimeout / 10;
        var millisecond = TimeSpan.FromMilliseconds(1);
        ensemble.Advance(deadline - client.Now - margin - millisecond);
        Assert.True(master.MayAct);
        ensemble.Advance(millisecond);
        Assert.False(master.MayAct);
        await master.CancellationToken.WhenFired();
        ensemble.Advance(margin - new TimeSpan(1));
        Assert.Equal(LeaseEndReason.None, master.EndReason);
        Assert.False(next.IsCompleted);
        ensemble.Advance(new TimeSpan(1));
        Assert.Equal(LeaseEndReason.Fenced, master.EndReason);
        ensemble.Advance(TimeSpan.FromSeconds(15));
        Assert.True((await next).FencingToken > master.FencingToken);
        transport.Heal();
        ensemble.Advance(TimeSpan.FromSeconds(15));
        Assert.Equal(SessionState.Expired, await client.Ended.WaitAsync(Cancel));
    }

    [Fact]
    public async Task With_a_manual_clock_timers_fire_in_order_and_only_when_the_clock_is_advanced()
    {
        using var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        var time = ensemble.Time.Provider;
        List<string> fired = [];
        await using var second =
            time.CreateTimer(_ => fired.Add($"second {time.GetUtcNow():ss}"), null, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(2));
        await using var first =
            time.CreateTimer(_ => fired.Add($"first {time.GetUtcNow():ss}"), null, TimeSpan.FromSeconds(1), Timeout.InfiniteTimeSpan);
        await using var moved =
            time.CreateTimer(_ => fired.Add($"moved {time.GetUtcNow():ss}"), null, TimeSpan.FromSeconds(1), Timeout.InfiniteTimeSpan);
        moved.Change(TimeSpan.FromSeconds(3), Timeout.InfiniteTimeSpan);
        var delay = Task.Delay(TimeSpan.FromSeconds(4), time, Cancel);
        ensemble.Advance(TimeSpan.FromSeconds(3.5));
        Assert.Equal(["first 01", "second 02", "moved 03"], fired);
        Assert.False(delay.IsCompleted);
        ensemble.Advance(TimeSpan.FromSeconds(0.5));
        await delay;
        Assert.Equal("second 04", fired[^1]);
    }

    [Fact]
    public async Task An_isolated_client_loses_its_pending_write_but_keeps_its_session_when_the_partition_heals()
    {
        using var ensemble = MemoryEnsemble.Start(new() { Settings = new() { MaxSessionTimeout = TimeSpan.FromMinutes(5) } });
        var transport = new MemoryTransport(ensemble);
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1", Transport = transport, SessionTimeout = TimeSpan.FromMinutes(5) },
            Cancel);
        var session = client.Id;
        transport.CutOff();
        var lost = client.CreateAsync("/lost", cancellationToken: Cancel);
        SpinWait.SpinUntil(() => transport.HasLost);
        Assert.False(lost.IsCompleted);
        transport.Heal();
        await Assert.ThrowsAsync<UnknownOutcomeException>(async () => await lost);
        Assert.Null(await client.ExistsAsync("/lost", Cancel));
        Assert.Equal(session, client.Id);
    }
}
