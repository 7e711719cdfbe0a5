using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests how the .NET client behaves when members of an in-memory cluster fail.</summary>
public class ReconnectTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static QuorateOptions At(MemoryEnsemble ensemble, string servers) => new()
    {
        ConnectionString = servers,
        Transport = new MemoryTransport(ensemble),
        SessionTimeout = TimeSpan.FromSeconds(30),
        ConnectTimeout = TimeSpan.FromSeconds(60),
    };

    [Fact]
    public async Task A_session_continues_at_another_member_with_its_ephemerals_and_watches()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var client = await QuorateSession.ConnectAsync(At(ensemble, "member-1,member-2,member-3"), Cancel);
        await client.CreateAsync("/mine", kind: ZnodeKind.Ephemeral, cancellationToken: Cancel);
        await using var watch = await client.WatchAsync("/mine", cancellationToken: Cancel);
        var session = client.Id;
        foreach (var member in ensemble.Members)
        {
            member.Kill();
            Assert.NotNull(await RecipeRetries.Retry(() => client.ExistsAsync("/mine", Cancel)));
            Assert.Equal(session, client.Id);
            member.Restart();
        }
        await RecipeRetries.Retry(() => client.SetDataAsync("/mine", "x"u8.ToArray(), cancellationToken: Cancel));
        await foreach (var change in watch.WithCancellation(Cancel))
            if (change.Kind == WatchEvent.NodeDataChanged)
                break;
    }

    [Fact]
    public async Task On_disconnect_a_pending_write_throws_UnknownOutcome_and_a_pending_read_ConnectionLoss()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var client =
            await QuorateSession.ConnectAsync(At(ensemble, "member-1,member-2,member-3") with { MaxOutstandingRequests = 2 }, Cancel);
        var suspended = new TaskCompletionSource();
        client.StateChanged += state =>
        {
            if (state == SessionState.Suspended)
                suspended.TrySetResult();
        };
        foreach (var member in ensemble.Members)
            member.Pause();
        var write = client.CreateAsync("/maybe", cancellationToken: Cancel);
        var read = client.ExistsAsync("/maybe", Cancel);
        // Make sure that the write and the read are in flight: the client rejects a third request only after it has sent those two.
        await Assert.ThrowsAsync<TooManyRequestsException>(async () => await client.ExistsAsync("/more", Cancel));
        foreach (var member in ensemble.Members)
            member.Kill();
        await Assert.ThrowsAsync<UnknownOutcomeException>(async () => await write);
        await Assert.ThrowsAsync<ConnectionLossException>(async () => await read);
        await suspended.Task.WaitAsync(Cancel);
    }

    [Fact]
    public async Task A_session_expiry_is_reported_to_the_client()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var client = await QuorateSession.ConnectAsync(At(ensemble, "member-1,member-2,member-3"), Cancel);
        await client.CreateAsync("/mine", kind: ZnodeKind.Ephemeral, cancellationToken: Cancel);
        ensemble.ExpireSession(client.Id);
        Assert.Equal(SessionState.Expired, await client.Ended.WaitAsync(Cancel));
        var expired = await Assert.ThrowsAsync<SessionExpiredException>(async () => await client.ExistsAsync("/mine", Cancel));
        Assert.Equal("/mine", expired.Path);
        await using var next = await QuorateSession.ConnectAsync(At(ensemble, "member-2"), Cancel);
        Assert.Null(await next.ExistsAsync("/mine", Cancel));
    }

    [Fact]
    public async Task The_connect_timeout_error_lists_the_unreachable_servers()
    {
        using var ensemble = MemoryEnsemble.Start();
        ensemble.Members[0].Kill();
        var options = At(ensemble, "member-1:2181,member-7:2182") with { ConnectTimeout = TimeSpan.FromSeconds(3) };
        var loss = await Assert.ThrowsAsync<ConnectionLossException>(() => QuorateSession.ConnectAsync(options, Cancel).AsTask());
        Assert.Contains("member-1:2181, member-7:2182", loss.Message, StringComparison.Ordinal);
        Assert.Contains("Last attempt:", loss.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Disposing_a_watch_does_not_remove_another_that_is_being_set_on_the_same_path()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(At(ensemble, "member-1"), Cancel);
        for (var round = 0; round < 50; round++)
        {
            var first = await client.WatchAsync("/w", cancellationToken: Cancel);
            var setting = client.WatchAsync("/w", cancellationToken: Cancel);
            await first.DisposeAsync();
            await using var second = await setting;
            await client.CreateAsync("/w", cancellationToken: Cancel);
            await client.DeleteAsync("/w", cancellationToken: Cancel);
            await foreach (var change in second.WithCancellation(Cancel))
                if (change.Kind == WatchEvent.NodeDeleted)
                    break;
        }
    }

    [Fact]
    public async Task Cancelling_WatchAsync_leaves_no_watch_on_the_server()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(At(ensemble, "member-1"), Cancel);
        ensemble.Members[0].Pause();
        using var timeout = new CancellationTokenSource();
        var setting = client.WatchAsync("/w", cancellationToken: timeout.Token).AsTask();
        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => setting);
        ensemble.Members[0].Resume();
        Assert.False(await client.HasWatchAsync("/w", WatcherType.Any, Cancel));
    }

    [Fact]
    public async Task Disposing_a_watch_does_not_wait_for_unreachable_servers()
    {
        using var ensemble = MemoryEnsemble.Start();
        var options = At(ensemble, "member-1") with { CloseTimeout = TimeSpan.FromMilliseconds(10) };
        await using var client = await QuorateSession.ConnectAsync(options, Cancel);
        var watch = await client.WatchAsync("/w", cancellationToken: Cancel);
        ensemble.Members[0].Kill();
        await watch.DisposeAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(60), Cancel);
        ensemble.Members[0].Restart();

        // The watch is removed in the background, so HasWatchAsync may still find it at first.
        for (var looks = 1; await RecipeRetries.Retry(() => client.HasWatchAsync("/w", WatcherType.Any, Cancel)); looks++)
        {
            Assert.True(looks < 3000, "The watch was not removed.");
            await Task.Delay(20, Cancel);
        }
    }

    [Fact]
    public async Task Disposing_completes_all_pending_calls()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        var client = await QuorateSession.ConnectAsync(At(ensemble, "member-1,member-2,member-3"), Cancel);
        var asked = Enumerable.Range(0, 1000).Select(i => client.CreateAsync($"/n-{i}", cancellationToken: Cancel).AsTask()).ToArray();
        var first = client.DisposeAsync().AsTask();
        await Task.WhenAll(first, client.DisposeAsync().AsTask());
        foreach (var request in asked)
            try
            {
                await request.WaitAsync(TimeSpan.FromSeconds(60), Cancel);
            }
            catch (QuorateException problem)
            {
                Assert.True(problem is ConnectionLossException or UnknownOutcomeException or SessionExpiredException, problem.Message);
            }
    }
}
