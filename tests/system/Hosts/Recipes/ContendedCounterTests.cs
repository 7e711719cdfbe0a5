using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Tests a counter that many callers update at the same time.</summary>
public sealed class ContendedCounterTests : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private readonly RequestLog _log;
    private readonly QuorateConnection _connection;

    public ContendedCounterTests()
    {
        _log = new(new MemoryTransport(_ensemble));
        _connection = new(new QuorateOptions
        {
            ConnectionString = "member-1",
            Transport = _log,
            SessionTimeout = TimeSpan.FromSeconds(30),
            RequestTimeout = Timeout,
        });
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        _ensemble.Dispose();
    }

    [Fact]
    public async Task Concurrent_callers_of_one_connection_send_about_two_requests_each()
    {
        await Stall();
        var adds = Add(300, Cancel);
        _ensemble.Members[0].Resume();
        Assert.Equal(Enumerable.Range(1, 300).Select(static sum => (long)sum), await Task.WhenAll(adds));
        Assert.InRange(_log.Sent.Count, 600, 610);
    }

    [Fact]
    public async Task A_caller_that_cancels_while_it_waits_adds_nothing_and_blocks_nobody()
    {
        await Stall();
        using var leaving = new CancellationTokenSource();
        var (first, cancelled, last) = (Add(1, Cancel)[0], Add(1, leaving.Token)[0], Add(1, Cancel)[0]);
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        _ensemble.Members[0].Resume();
        Assert.Equal((1, 2), (await first, await last));
    }

    [Fact(Timeout = 120_000)]
    public async Task In_an_outage_all_waiting_callers_time_out_together()
    {
        await Stall();
        var adds = Add(50, TestContext.Current.CancellationToken);
        _ensemble.Advance(Timeout + TimeSpan.FromSeconds(1));
        foreach (var add in adds)
            await Assert.ThrowsAsync<ConnectionLossException>(() => add);
        _ensemble.Members[0].Resume();
    }

    /// <summary>A model in which attempts take equally long, and of those that overlap, the first succeeds.</summary>
    [Theory]
    [InlineData(30), InlineData(300)]
    public void The_backoff_keeps_the_attempts_of_separate_clients_linear(int clients)
    {
        var attempt = TimeSpan.FromMilliseconds(2);
        var turns = new CounterTurns(new(1));
        var due = new PriorityQueue<int, TimeSpan>(Enumerable.Repeat((0, TimeSpan.Zero), clients));
        var attempts = 0;
        for (var writtenAt = TimeSpan.Zero; due.TryDequeue(out var conflicts, out var now); attempts++)
        {
            if (now >= writtenAt)
                writtenAt = now + attempt;
            else
                due.Enqueue(conflicts + 1, now + attempt + turns.Backoff(conflicts, attempt));
        }
        Assert.InRange(attempts, clients, 10 * clients);
    }

    private async Task Stall()
    {
        await _connection.GetSessionAsync(Cancel);
        _ensemble.Members[0].Pause();
    }

    private Task<long>[] Add(int callers, CancellationToken cancel) =>
        [.. Enumerable.Range(0, callers).Select(_ => _connection.Counter("/n").AddAsync(1, cancel).AsTask())];
}
