using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests which failures make a client lose its leadership or lock, and which do not. The tests isolate and kill the members of an in-memory
/// cluster.
/// </summary>
public sealed class FenceTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static MemoryEnsemble Start() =>
        MemoryEnsemble.Start(new() { Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(6) } }, members: 3);

    private static Task<QuorateSession> Connect(MemoryEnsemble ensemble, string servers,
        double seconds) => QuorateSession.ConnectAsync(new QuorateOptions
        {
            ConnectionString = servers,
            Transport = new MemoryTransport(ensemble),
            SessionTimeout = TimeSpan.FromSeconds(seconds),
            ConnectTimeout = TimeSpan.FromSeconds(60),
        }, Cancel).AsTask();

    [Slow]
    [Fact]
    public async Task An_isolated_leader_loses_leadership_at_its_fence_before_a_successor_is_elected()
    {
        using var ensemble = Start();
        await using var client = await Connect(ensemble, "member-1", 6);
        await using var other = await Connect(ensemble, "member-2,member-3", 30);
        await using var election = client.Election("/master");
        await using var others = other.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);
        var next = others.AcquireLeadershipAsync(Cancel).AsTask();
        var mayActWhenOtherWon =
            next.ContinueWith(_ => master.MayAct, Cancel, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        ensemble.Partition(1);
        await master.CancellationToken.WhenFired();
        await master.Handle.Ended.WhenFired();
        Assert.Equal((LeaseEndReason.Fenced, false), (master.EndReason, master.MayAct));
        Assert.True((await next).FencingToken > master.FencingToken);
        Assert.False(await mayActWhenOtherWon);
        ensemble.Heal();
        Assert.Equal(SessionState.Expired, await client.Ended.WaitAsync(Cancel));
        await Assert.ThrowsAnyAsync<QuorateException>(() => election.AcquireLeadershipAsync(Cancel).AsTask());
    }

    [Fact]
    public async Task A_client_keeps_its_leadership_when_it_reconnects_to_another_member()
    {
        using var ensemble = Start();
        await using var client = await Connect(ensemble, "member-1,member-2,member-3", 30);
        await using var election = client.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);
        var reconnected = new SemaphoreSlim(0);
        client.StateChanged += state =>
        {
            if (state == SessionState.Connected)
                reconnected.Release();
        };
        foreach (var member in ensemble.Members)
        {
            member.Kill();
            while (client.State == SessionState.Connected && reconnected.CurrentCount == 0 && !await Answers(client))
                await Task.Delay(10, Cancel);
            member.Restart();
        }
        await Until(() => Answers(client));
        Assert.True(master.MayAct);
        Assert.Same(master, await election.AcquireLeadershipAsync(Cancel));
        await master.Transaction().Create("/done").CommitAsync(Cancel);
    }

    [Fact]
    public async Task Expiring_the_session_of_a_lock_holder_ends_its_lease_and_passes_the_lock_on()
    {
        using var ensemble = Start();
        await using var client = await Connect(ensemble, "member-1,member-2,member-3", 30);
        await using var other = await Connect(ensemble, "member-1,member-2,member-3", 30);
        var held = await client.Lock("/report").AcquireAsync(cancellationToken: Cancel);
        var next = other.Lock("/report").AcquireAsync(cancellationToken: Cancel);
        ensemble.ExpireSession(client.Id);
        await held.CancellationToken.WhenFired();
        Assert.False(held.MayAct);
        Assert.True((await next).FencingToken > held.FencingToken);
        await held.DisposeAsync();
    }

    [Fact]
    public async Task A_lock_released_while_isolated_is_removed_after_the_reconnect()
    {
        using var ensemble = Start();
        var options = new QuorateOptions
        {
            ConnectionString = "member-1",
            Transport = new MemoryTransport(ensemble),
            SessionTimeout = TimeSpan.FromSeconds(30),
            CloseTimeout = TimeSpan.FromMilliseconds(20),
        };
        await using var client = await QuorateSession.ConnectAsync(options, Cancel);
        await using var other = await Connect(ensemble, "member-2", 30);
        var held = await client.Lock("/report").AcquireAsync(cancellationToken: Cancel);
        var next = other.Lock("/report").AcquireAsync(cancellationToken: Cancel);
        ensemble.Members[0].Kill();
        await held.DisposeAsync();
        Assert.False(held.MayAct);
        Assert.False(next.IsCompleted);
        ensemble.Members[0].Restart();
        await using var hold = await next;
        Assert.True(hold.MayAct);
    }

    private static async Task<bool> Answers(QuorateSession client)
    {
        try
        {
            await client.SyncAsync(Cancel);
            return true;
        }
        catch (ConnectionLossException)
        {
            return false;
        }
    }

    private static async Task Until(Func<Task<bool>> holds)
    {
        while (!await holds())
            await Task.Delay(10, Cancel);
    }
}
