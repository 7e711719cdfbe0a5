using Quorate.Tests.Hosts.Recipes;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests the .NET client while its server is suspended, restarted or unreachable. The same tests run against Quorate and the real
/// ZooKeeper.
/// </summary>
public abstract class OutageTests : IAsyncLifetime
{
    private ServerProcess _server = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private QuorateOptions Options => new()
    {
        ConnectionString = _server.Endpoint,
        SessionTimeout = TimeSpan.FromSeconds(40),
        ConnectTimeout = TimeSpan.FromSeconds(60),
    };

    public async ValueTask InitializeAsync()
    {
        _server = NewServer();
        await _server.Start(Cancel);
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return _server.DisposeAsync();
    }

    private protected abstract ServerProcess NewServer();

    [Fact]
    public async Task A_session_keeps_its_ephemerals_and_watches_across_a_server_restart()
    {
        await using var client = await QuorateSession.ConnectAsync(Options, Cancel);
        var session = client.Id;
        await client.CreateAsync("/mine", kind: ZnodeKind.Ephemeral, cancellationToken: Cancel);
        var own = await client.WatchDataAsync("/mine", Cancel);
        await using var watch = await client.WatchAsync("/made", cancellationToken: Cancel);
        await using var election = client.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);

        await _server.Kill();
        await _server.Start(Cancel);

        await RecipeRetries.Retry(() => client.SetDataAsync("/mine", "x"u8.ToArray(), cancellationToken: Cancel));
        Assert.Equal(session, client.Id);
        Assert.Equal(session, (await client.ExistsAsync("/mine", Cancel))!.Value.EphemeralOwner);
        Assert.Equal(WatchEvent.NodeDataChanged, (await own.Changed.WaitAsync(Cancel)).Kind);
        await client.CreateAsync("/made", cancellationToken: Cancel);
        await foreach (var change in watch.WithCancellation(Cancel))
            if (change.Kind == WatchEvent.NodeCreated)
                break;
        await master.Transaction().Create("/done").CommitAsync(Cancel);
    }

    /// <summary>
    /// The wiped server counts zxids from the beginning again, so it disconnects the client, which has seen a higher zxid. The client must
    /// give up its session instead of reconnecting forever.
    /// </summary>
    [Fact]
    public async Task After_the_server_loses_its_data_the_session_expires_and_a_new_one_is_opened()
    {
        await using (var writer = await QuorateSession.ConnectAsync(Options, Cancel))
            for (var i = 0; i < 100; i++)
                await writer.CreateAsync($"/lost-{i}", cancellationToken: Cancel);
        await using var connection = new QuorateConnection(Options with { SessionTimeout = TimeSpan.FromSeconds(3) });
        var client = await connection.GetSessionAsync(Cancel);
        await using var election = client.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);

        await _server.Kill();
        _server.Wipe();
        await _server.Start(Cancel);

        Assert.Equal(SessionState.Expired, await client.Ended.WaitAsync(TimeSpan.FromSeconds(60), Cancel));
        await Assert.ThrowsAsync<SessionExpiredException>(async () => await client.ExistsAsync("/lost-1", Cancel));
        Assert.False(master.MayAct);
        var next = await connection.GetSessionAsync(Cancel);
        Assert.Null(await next.ExistsAsync("/lost-1", Cancel));
        await using var again = next.Election("/master");
        Assert.True((await again.AcquireLeadershipAsync(Cancel)).MayAct);
    }

    [Fact]
    public async Task On_disconnect_a_pending_write_throws_UnknownOutcome_and_a_pending_read_ConnectionLoss()
    {
        await using var client = await QuorateSession.ConnectAsync(Options with { MaxOutstandingRequests = 2 }, Cancel);
        _server.Signal(Signals.Stop);
        var write = client.CreateAsync("/maybe", cancellationToken: Cancel).AsTask();
        var read = client.ExistsAsync("/maybe", Cancel).AsTask();
        // Make sure that the write and the read are in flight: the client rejects a third request only after it has sent those two.
        await Assert.ThrowsAsync<TooManyRequestsException>(async () => await client.ExistsAsync("/more", Cancel));
        await _server.Kill();
        var unknown = await Record.ExceptionAsync(() => write);
        Assert.IsType<UnknownOutcomeException>(unknown);
        await Assert.ThrowsAsync<ConnectionLossException>(() => read);
    }

    /// <summary>
    /// A client that is disconnected for too long loses leadership by its own clock. Another client takes over, and the first one learns
    /// that its session has expired.
    /// </summary>
    [Fact]
    public async Task A_disconnected_client_loses_leadership_at_its_fence_before_it_learns_of_its_session_expiry()
    {
        var wire = new BreakableTransport(new TcpTransport());
        var brief = Options with { SessionTimeout = TimeSpan.FromSeconds(5) };
        await using var client = await QuorateSession.ConnectAsync(brief with { Transport = wire }, Cancel);
        await using var other = await QuorateSession.ConnectAsync(Options, Cancel);
        await using var election = client.Election("/master");
        await using var others = other.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);
        var next = others.AcquireLeadershipAsync(Cancel).AsTask();
        var mayActWhenOtherWon =
            next.ContinueWith(_ => master.MayAct, Cancel, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        wire.Cut();
        Assert.True((await next.WaitAsync(Cancel)).FencingToken > master.FencingToken);
        Assert.False(await mayActWhenOtherWon);
        await master.CancellationToken.WhenFired();
        Assert.Equal(LeaseEndReason.Fenced, master.EndReason);
        wire.Heal();
        Assert.Equal(SessionState.Expired, await client.Ended.WaitAsync(Cancel));
        var expired = await Assert.ThrowsAsync<SessionExpiredException>(async () => await client.ExistsAsync("/mine", Cancel));
        Assert.Equal("/mine", expired.Path);
    }

    [Fact]
    public async Task Disposing_completes_all_pending_calls()
    {
        var client = await QuorateSession.ConnectAsync(Options, Cancel);
        var asked = Enumerable.Range(0, 1000).Select(i => client.CreateAsync($"/n-{i}", cancellationToken: Cancel).AsTask()).ToArray();
        await Task.WhenAll(client.DisposeAsync().AsTask(), client.DisposeAsync().AsTask());
        foreach (var request in asked)
            if (await Record.ExceptionAsync(() => request.WaitAsync(Cancel)) is { } problem)
                Assert.True(problem is ConnectionLossException or UnknownOutcomeException or SessionExpiredException, problem.Message);
    }
}

[Slow]
public sealed class OutagesOfQuorate : OutageTests
{
    private protected override ServerProcess NewServer() => new QuorateProcess(ServerSettings.LongSessions);
}

[Slow]
public sealed class OutagesOfZooKeeper : OutageTests
{
    private protected override ServerProcess NewServer()
    {
        Tools.NeedZooKeeper();
        return new ZooKeeperProcess(ServerSettings.LongSessions);
    }
}
