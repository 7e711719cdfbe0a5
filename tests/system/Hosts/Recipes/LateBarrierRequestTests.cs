using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Tests that a delayed request of a double barrier does no harm after the barrier's znode has been created again.</summary>
public sealed class LateBarrierRequestTests : IAsyncDisposable
{
    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly BreakableTransport _network;
    private readonly QuorateConnection _slow, _quick;

    public LateBarrierRequestTests()
    {
        _network = new(new MemoryTransport(_ensemble));
        _slow = new(new QuorateOptions { ConnectionString = "member-1", Transport = _network });
        _quick = new(new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(_ensemble) });
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _slow.DisposeAsync();
        await _quick.DisposeAsync();
        _ensemble.Dispose();
    }

    [Theory, InlineData(1), InlineData(2)]
    public async Task A_late_request_to_end_a_round_does_not_end_a_later_one(int step)
    {
        var barrier = _slow.DoubleBarrier("/meet", 1);
        await barrier.EnterAsync(Cancel);
        var held = HoldTransaction(step);
        var leaving = barrier.LeaveAsync(Cancel);
        var send = await held;
        await _quick.Transaction().Delete("/meet/ready").Delete("/meet").CommitAsync(Cancel);
        await _quick.DoubleBarrier("/meet", 1).EnterAsync(Cancel);
        send();
        await leaving;
        Assert.NotNull(await _quick.ExistsAsync("/meet/ready", Cancel));
    }

    [Fact]
    public async Task A_late_request_to_begin_a_round_does_not_overwrite_newer_data()
    {
        await _quick.CreateAsync("/meet", "old"u8.ToArray(), cancellationToken: Cancel);
        var held = HoldTransaction(1);
        using var cancel = new CancellationTokenSource();
        var entering = _slow.DoubleBarrier("/meet", 1, "slow").EnterAsync(cancel.Token).AsTask();
        var send = await held;
        await _quick.Transaction().Delete("/meet/slow").Delete("/meet").Create("/meet", "new"u8.ToArray()).CommitAsync(Cancel);
        send();
        Assert.Equal("new"u8.ToArray(), (await _slow.GetDataAsync("/meet", Cancel)).Data);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => entering);
    }

    /// <summary>Holds back the slow client's transaction with the given number. Returns the action that sends it.</summary>
    private Task<Action> HoldTransaction(int number)
    {
        var held = new TaskCompletionSource<Action>(TaskCreationOptions.RunContinuationsAsynchronously);
        _network.Intercept = (op, send) =>
        {
            if (op == OpCode.Multi && --number == 0)
                held.SetResult(send);
            else
                send();
        };
        return held.Task;
    }
}
