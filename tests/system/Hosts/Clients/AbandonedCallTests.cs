using System.Buffers.Binary;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests client calls that time out or are cancelled during a network outage that is too short to expire the session. The tests use a
/// manual clock.
/// </summary>
public sealed class AbandonedCallTests : IAsyncLifetime
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2), TestTimeout = TimeSpan.FromSeconds(60);

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private MemoryTransport _transport = null!;
    private QuorateConnection _connection = null!;
    private QuorateSession _client = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private QuorateOptions Options => new()
    {
        ConnectionString = "member-1",
        Transport = _transport,
        SessionTimeout = TimeSpan.FromSeconds(40),
        RequestTimeout = RequestTimeout,
        CloseTimeout = TimeSpan.Zero,
    };

    public async ValueTask InitializeAsync()
    {
        _transport = new(_ensemble);
        _connection = new(Options);
        _client = await _connection.GetSessionAsync(Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        _ensemble.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Calls_that_time_out_while_disconnected_are_never_executed(bool hasSession)
    {
        Disconnect();
        await using var unopened = new QuorateConnection(Options);
        var connection = hasSession ? _connection : unopened;
        Task[] calls =
        [
            connection.GetDataAsync("/", Cancel).AsTask(),
            connection.CreateAsync("/first", cancellationToken: Cancel).AsTask(),
            connection.WatchAsync("/", cancellationToken: Cancel).AsTask(),
            connection.Counter("/counter").AddAsync(1, Cancel).AsTask(),
            connection.Barrier("/barrier").RaiseAsync(Cancel).AsTask(),
            connection.Queue("/queue").CountAsync(Cancel).AsTask(),
            connection.Queue("/queue").TryDequeueAsync(Cancel).AsTask(),
        ];
        Advance(RequestTimeout / 2);
        var behind = connection.Transaction().Create("/second").CommitAsync(Cancel).AsTask();
        Advance(RequestTimeout / 2);
        foreach (var call in calls)
            await Fails<ConnectionLossException>(call, "timed out after 2 s");
        await Fails<ConnectionLossException>(behind, "an earlier write timed out");
        Reconnect();
        Assert.Equal(["zookeeper"], (await _client.GetChildrenAsync("/", Cancel)).Names);
    }

    [Fact]
    public async Task A_write_that_was_sent_and_times_out_has_an_unknown_outcome()
    {
        var lease = await _client.Lock("/lock").AcquireAsync(cancellationToken: Cancel);
        _transport.CutOff();
        Task[] writes =
            [_client.CreateAsync("/a", cancellationToken: Cancel).AsTask(), lease.Transaction().Create("/b").CommitAsync(Cancel).AsTask()];
        Advance(RequestTimeout);
        foreach (var write in writes)
            await Fails<UnknownOutcomeException>(write, "timed out after 2 s");
    }

    [Fact]
    public async Task Work_that_is_cancelled_before_it_is_sent_is_never_sent()
    {
        var before = await _client.CreateAsync("/a", cancellationToken: Cancel);
        Disconnect();
        using var cancel = new CancellationTokenSource();
        Task[] calls =
        [
            // Disable the request timeout for these calls, so that only the cancellation can be what stops them from being sent.
            CallTime.WithoutTimeout(() => _client.SetDataAsync("/a", default, cancellationToken: cancel.Token).AsTask()),
            CallTime.WithoutTimeout(() => _client.AddAuthAsync("digest", "a:b"u8.ToArray(), cancel.Token).AsTask()),
            _client.Lock("/a").AcquireAsync(cancellationToken: cancel.Token).AsTask(),
        ];
        await cancel.CancelAsync();
        foreach (var call in calls)
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        Reconnect();
        Assert.Equal(before.Stat, await _client.ExistsAsync("/a", Cancel));
        Assert.DoesNotContain(await _client.WhoAmIAsync(Cancel), static identity => identity.Scheme == "digest");
    }

    [Fact]
    public async Task The_request_timeout_does_not_apply_to_lock_barrier_and_queue_waits_or_to_lock_releases()
    {
        var lease = await _client.Lock("/lock").AcquireAsync(cancellationToken: Cancel);
        await _client.Queue("/queue").EnqueueAsync("item"u8.ToArray(), Cancel);
        Disconnect();
        var write = _client.CreateAsync("/a", cancellationToken: Cancel).AsTask();
        await lease.DisposeAsync();
        var waits = Task.WhenAll(
            _client.Lock("/lock").AcquireAsync(cancellationToken: Cancel).AsTask(),
            _client.Barrier("/barrier").WaitAsync(Cancel).AsTask(),
            _client.Queue("/queue").DequeueAsync(Cancel).AsTask());
        Advance(RequestTimeout * 2);
        await Fails<ConnectionLossException>(write, "timed out");
        Reconnect();
        await waits.WaitAsync(TestTimeout, Cancel);
    }

    [Fact]
    public async Task A_dequeue_whose_delete_is_lost_outlasts_its_timeout_and_then_fails_without_taking_the_item()
    {
        await _client.Queue("/queue").EnqueueAsync("item"u8.ToArray(), Cancel);
        var transport = new CutAtDelete(_transport);
        await using var taker = await QuorateSession.ConnectAsync(Options with { Transport = transport }, Cancel);
        var taking = taker.Queue("/queue").TryDequeueAsync(Cancel).AsTask();
        await transport.HasCut.Task.WaitAsync(TestTimeout, Cancel);
        // Reading Id takes the client's internal lock, so this blocks until the sending thread has started the delete's timeout.
        _ = taker.Id;
        Advance(RequestTimeout);
        Assert.False(taking.IsCompleted, "the reply may still come");
        AdvanceUntil(SessionState.Suspended);
        Advance(RequestTimeout);
        Assert.False(taking.IsCompleted, "the item may have been taken");
        Reconnect();
        while (taker.State != SessionState.Connected)
            Advance(TimeSpan.FromMilliseconds(100));
        await Fails<ConnectionLossException>(taking, "had no effect");
        Assert.Equal(1, await _client.Queue("/queue").CountAsync(Cancel));
    }

    private static async Task Fails<T>(Task call, string says) where T : QuorateException =>
        Assert.Contains(says, (await Assert.ThrowsAsync<T>(() => call.WaitAsync(TestTimeout, Cancel))).Message, StringComparison.Ordinal);

    /// <summary>Advances the clock after the client has processed all calls submitted so far.</summary>
    private void Advance(TimeSpan span)
    {
        ((ICompletionOwner)_client).ProcessSubmitted();
        // Reading Id takes the client's internal lock, so this waits for any other thread that is still processing the calls.
        _ = _client.Id;
        _ensemble.Advance(span);
    }

    private void Disconnect()
    {
        _transport.CutOff();
        AdvanceUntil(SessionState.Suspended);
    }

    private void Reconnect()
    {
        _transport.Heal();
        AdvanceUntil(SessionState.Connected);
    }

    private void AdvanceUntil(SessionState state)
    {
        for (var step = 0; step < 400 && _client.State != state; step++)
            Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(state, _client.State);
    }

    /// <summary>A transport that cuts the network just before the first transaction is sent, so that the request is lost.</summary>
    private sealed class CutAtDelete(MemoryTransport network) : ClientTransport
    {
        public TaskCompletionSource HasCut { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        internal override TimeProvider Time => network.Time;

        internal override IClientLink Connect(ServerAddress server, ILinkOwner owner) => new Link(network.Connect(server, owner), Cut);

        private void Cut()
        {
            if (HasCut.Task.IsCompleted)
                return;
            network.CutOff();
            HasCut.SetResult();
        }

        private sealed class Link(IClientLink inner, Action cut) : IClientLink
        {
            public void Send(ReadOnlySpan<byte> bytes)
            {
                if (BinaryPrimitives.ReadInt32BigEndian(bytes[8..]) == (int)OpCode.Multi)
                    cut();
                inner.Send(bytes);
            }

            public void Close() => inner.Close();
        }
    }
}
