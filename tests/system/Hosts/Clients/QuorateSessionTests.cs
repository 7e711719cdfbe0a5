using System.Text;
using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests the .NET client over TCP. The same tests run against Quorate and the real ZooKeeper.</summary>
public abstract class QuorateSessionTests : TwoServers
{
    private protected QuorateSessionTests(IServerFixture fixture)
        : base(fixture) { }

    [Fact]
    public async Task Znodes_can_be_created_read_updated_and_deleted()
    {
        await using var client = await Connect();
        var made = await client.CreateAsync("/a", "one"u8.ToArray(), cancellationToken: Cancel);
        Assert.Equal("/a", made.Path);
        var (data, stat) = await client.GetDataAsync("/a", Cancel);
        Assert.Equal("one", Encoding.UTF8.GetString(data));
        Assert.Equal(0, stat.Version);
        Assert.Equal(1, (await client.SetDataAsync("/a", "two"u8.ToArray(), stat.Version, Cancel)).Version);
        await Assert.ThrowsAsync<BadVersionException>(async () => await client.SetDataAsync("/a", default, stat.Version, Cancel));
        await client.CreateAsync("/a/b", cancellationToken: Cancel);
        Assert.Equal(["b"], (await client.GetChildrenAsync("/a", Cancel)).Names);
        Assert.Equal(1, await client.CountDescendantsAsync("/a", Cancel));
        await Assert.ThrowsAsync<NotEmptyException>(async () => await client.DeleteAsync("/a", cancellationToken: Cancel));
        await client.DeleteAsync("/a/b", cancellationToken: Cancel);
        await client.DeleteAsync("/a", cancellationToken: Cancel);
        Assert.Null(await client.ExistsAsync("/a", Cancel));
        await client.SyncAsync(Cancel);
    }

    [Fact]
    public async Task Each_error_throws_its_own_exception_type_with_the_znode_path()
    {
        await using var client = await Connect();
        var missing = await Assert.ThrowsAsync<NoNodeException>(async () => await client.GetDataAsync("/none", Cancel));
        Assert.Equal(("/none", ErrorCode.NoNode, OpCode.GetData), (missing.Path, missing.Code, missing.Operation));
        await client.CreateAsync("/x", cancellationToken: Cancel);
        var twice = await Assert.ThrowsAsync<NodeExistsException>(async () => await client.CreateAsync("/x", cancellationToken: Cancel));
        Assert.Equal("/x", twice.Path);
        var orphan = await Assert.ThrowsAsync<NoNodeException>(async () => await client.CreateAsync("/none/x", cancellationToken: Cancel));
        Assert.Contains("parent", orphan.Message, StringComparison.Ordinal);
        await client.CreateAsync("/e", kind: ZnodeKind.Ephemeral, cancellationToken: Cancel);
        await Assert.ThrowsAsync<NoChildrenForEphemeralsException>(async () => await client.CreateAsync("/e/x", cancellationToken: Cancel));
        await Assert.ThrowsAsync<InvalidAclException>(async () => await client.SetAclAsync("/x", [], cancellationToken: Cancel));
        await Assert.ThrowsAsync<ArgumentException>(async () => await client.SetAclAsync("/x", [default], cancellationToken: Cancel));
        await Assert.ThrowsAsync<ArgumentException>(async () => await client.GetDataAsync("x", Cancel));
        await Assert.ThrowsAsync<ArgumentException>(
            async () => await client.CreateAsync("/x", kind: ZnodeKind.PersistentTtl, cancellationToken: Cancel));
    }

    [Fact]
    public async Task Ephemeral_sequential_znodes_are_numbered_in_order_and_deleted_when_their_session_closes()
    {
        await using var watcher = await Connect();
        await watcher.CreateAsync("/q", cancellationToken: Cancel);
        await using (var client = await Connect())
        {
            Assert.Equal(
                "/q/n-0000000000",
                (await client.CreateAsync("/q/n-", kind: ZnodeKind.EphemeralSequential, cancellationToken: Cancel)).Path);
            var second = await client.CreateAsync("/q/n-", kind: ZnodeKind.EphemeralSequential, cancellationToken: Cancel);
            Assert.Equal("/q/n-0000000001", second.Path);
            Assert.Equal(client.Id, second.Stat.EphemeralOwner);
            Assert.Equal(2, (await client.GetEphemeralsAsync("/q", Cancel)).Count);
        }
        await watcher.SyncAsync(Cancel);
        Assert.Empty((await watcher.GetChildrenAsync("/q", Cancel)).Names);
    }

    [Fact]
    public async Task Requests_are_pipelined_in_order()
    {
        await using var client = await Connect();
        await client.CreateAsync("/n", cancellationToken: Cancel);
        var writes = Enumerable.Range(0, 500)
            .Select(i => client.SetDataAsync("/n", BitConverter.GetBytes(i), i, Cancel).AsTask()).ToArray();
        var stats = await Task.WhenAll(writes);
        Assert.Equal(Enumerable.Range(1, 500), stats.Select(stat => stat.Version));
        var reads = Enumerable.Range(0, 2000).Select(_ => client.GetDataAsync("/n", Cancel).AsTask()).ToArray();
        Assert.All(await Task.WhenAll(reads), read => Assert.Equal(499, BitConverter.ToInt32(read.Data)));
    }

    [Fact]
    public async Task A_transaction_is_all_or_nothing()
    {
        await using var client = await Connect();
        var results = await client.Transaction().Create("/t", "x"u8.ToArray()).Create("/t/s-", kind: ZnodeKind.PersistentSequential)
            .SetData("/t", "y"u8.ToArray(), 0).Check("/t", 1).CommitAsync(Cancel);
        Assert.Equal(["/t", "/t/s-0000000000", null, null], results.Select(result => result.Path));
        Assert.Equal(1, results[2].Stat!.Value.Version);
        var failure = await Assert.ThrowsAsync<TransactionFailedException>(() =>
            client.Transaction().SetData("/t", "z"u8.ToArray()).Delete("/none").Create("/u").CommitAsync(Cancel).AsTask());
        Assert.Equal(1, failure.FailedIndex);
        Assert.IsType<NoNodeException>(failure.Error);
        Assert.Equal("/none", failure.Path);
        Assert.Equal("y", Encoding.UTF8.GetString((await client.GetDataAsync("/t", Cancel)).Data));
        Assert.Null(await client.ExistsAsync("/u", Cancel));
    }

    [Fact]
    public async Task One_shot_watches_report_the_first_change()
    {
        await using var client = await Connect();
        await using var other = await Connect();
        var (before, created) = await client.WatchExistsAsync("/w", Cancel);
        Assert.Null(before);
        await other.CreateAsync("/w", cancellationToken: Cancel);
        Assert.Equal(WatchEvent.NodeCreated, (await created.WaitAsync(Cancel)).Kind);
        var data = await client.WatchDataAsync("/w", Cancel);
        var children = await client.WatchChildrenAsync("/w", Cancel);
        await other.SetDataAsync("/w", "1"u8.ToArray(), cancellationToken: Cancel);
        Assert.Equal((WatchEvent.NodeDataChanged, "/w"), ((await data.Changed.WaitAsync(Cancel)).Kind, (await data.Changed).Path));
        Assert.False(children.Changed.IsCompleted);
        await other.CreateAsync("/w/c", cancellationToken: Cancel);
        Assert.Equal(WatchEvent.NodeChildrenChanged, (await children.Changed.WaitAsync(Cancel)).Kind);
    }

    [Fact]
    public async Task Persistent_watches_report_every_change_until_they_are_disposed()
    {
        await using var client = await Connect();
        await using var other = await Connect();
        await other.CreateAsync("/r", cancellationToken: Cancel);
        await using var watch = await client.WatchAsync("/r", isRecursive: true, Cancel);
        await other.CreateAsync("/r/a", cancellationToken: Cancel);
        await other.CreateAsync("/r/a/b", cancellationToken: Cancel);
        await other.SetDataAsync("/r/a/b", default, cancellationToken: Cancel);
        await other.DeleteAsync("/r/a/b", cancellationToken: Cancel);
        var seen = new List<string>();
        await foreach (var change in watch.WithCancellation(Cancel))
        {
            seen.Add($"{change.Kind} {change.Path}");
            if (seen.Count == 4)
                break;
        }
        Assert.Equal(["NodeCreated /r/a", "NodeCreated /r/a/b", "NodeDataChanged /r/a/b", "NodeDeleted /r/a/b"], seen);
    }

    [Fact]
    public async Task ACLs_are_enforced_for_digest_identities()
    {
        await using var owner = await Connect();
        await using var stranger = await Connect();
        await owner.AddAuthAsync("digest", "me:secret"u8.ToArray(), Cancel);
        await owner.CreateAsync("/mine", "s"u8.ToArray(), acl: AclRule.Creator, cancellationToken: Cancel);
        await Assert.ThrowsAsync<NoAuthException>(async () => await stranger.GetDataAsync("/mine", Cancel));
        var acl = await owner.GetAclAsync("/mine", Cancel);
        Assert.Equal("digest", Assert.Single(acl.Entries).Scheme);
        await owner.SetAclAsync("/mine", AclRule.ReadOnly, acl.Stat.Aversion, Cancel);
        Assert.Equal("s", Encoding.UTF8.GetString((await stranger.GetDataAsync("/mine", Cancel)).Data));
        Assert.Contains(new QuorateIdentity("digest", "me"), await owner.WhoAmIAsync(Cancel));
    }

    [Fact]
    public async Task A_closed_session_refuses_later_calls()
    {
        var client = await Connect();
        var watch = await client.WatchAsync("/", cancellationToken: Cancel);
        var once = await client.WatchExistsAsync("/never", Cancel);
        await client.DisposeAsync();
        Assert.Equal(SessionState.Closed, await client.Ended.WaitAsync(Cancel));
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await client.GetDataAsync("/", Cancel));
        await Assert.ThrowsAsync<SessionExpiredException>(() => once.Changed);
        await Assert.ThrowsAsync<SessionExpiredException>(async () =>
        {
            await foreach (var _ in watch)
                Assert.Fail("an event of a session that is over");
        });
        await watch.DisposeAsync();
        await client.DisposeAsync();
    }

    [Fact]
    public async Task Cancelling_a_call_does_not_affect_the_others()
    {
        await using var client = await Connect();
        using var source = new CancellationTokenSource();
        var reads = Enumerable.Range(0, 200).Select(i => client.ExistsAsync("/", i % 2 == 0 ? source.Token : Cancel).AsTask()).ToArray();
        await source.CancelAsync();
        for (var i = 0; i < reads.Length; i++)
            if (i % 2 == 1)
                Assert.NotNull(await reads[i]);
            else
                Assert.True(await Task.WhenAny(reads[i]) is { IsFaulted: false });
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await client.ExistsAsync("/", source.Token));
    }

    [Fact]
    public async Task Emptied_containers_and_expired_TTL_znodes_are_deleted()
    {
        await using var client = await Connect();
        var container = await client.CreateAsync("/container", kind: ZnodeKind.Container, cancellationToken: Cancel);
        await client.CreateAsync("/container/c", cancellationToken: Cancel);
        await client.DeleteAsync("/container/c", cancellationToken: Cancel);
        var brief = await client.CreateAsync(
            "/brief-", kind: ZnodeKind.PersistentSequentialTtl, timeToLive: TimeSpan.FromMilliseconds(1), cancellationToken: Cancel);
        Assert.Equal("/brief-0000000001", brief.Path);
        foreach (var path in (string[])[container.Path, brief.Path])
            while (await client.WatchExistsAsync(path, Cancel) is { Value: not null } seen)
                Assert.Equal(WatchEvent.NodeDeleted, (await seen.Changed.WaitAsync(Cancel)).Kind);
    }

    [Fact]
    public async Task Each_read_in_a_batch_succeeds_or_fails_independently()
    {
        await using var client = await Connect();
        await client.CreateAsync("/m", "one"u8.ToArray(), cancellationToken: Cancel);
        await client.CreateAsync("/m/c", cancellationToken: Cancel);
        var read = await client.ReadBatch().GetData("/m").GetChildren("/m").GetData("/none").GetChildren("/m/c").ReadAsync(Cancel);
        Assert.Equal("one", Encoding.UTF8.GetString(read[0].Data));
        Assert.Equal(1, read[0].Stat.NumChildren);
        Assert.Equal(["c"], read[1].Children);
        Assert.Equal((ErrorCode.NoNode, "/none", OpCode.GetData), (read[2].Error, read[2].Path, read[2].Operation));
        Assert.Equal("/none", Assert.Throws<NoNodeException>(() => read[2].Data).Path);
        Assert.Empty(read[3].Children);
        Assert.Empty(await client.ReadBatch().ReadAsync(Cancel));
    }

    [Fact]
    public async Task Watches_can_be_queried_and_removed()
    {
        await using var client = await Connect();
        await client.CreateAsync("/w", cancellationToken: Cancel);
        Assert.False(await client.HasWatchAsync("/w", WatcherType.Data, Cancel));
        var data = await client.WatchDataAsync("/w", Cancel);
        var children = await client.WatchChildrenAsync("/w", Cancel);
        Assert.True(await client.HasWatchAsync("/w", WatcherType.Data, Cancel));
        await client.RemoveWatchesAsync("/w", WatcherType.Data, Cancel);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => data.Changed.WaitAsync(Cancel));
        Assert.False(children.Changed.IsCompleted);
        var lasting = await client.WatchAsync("/v", cancellationToken: Cancel);
        await client.RemoveWatchesAsync("/v", WatcherType.Any, Cancel);
        await foreach (var _ in lasting.WithCancellation(Cancel))
            Assert.Fail("an event of a watch that was removed");
        await lasting.DisposeAsync();
        await Assert.ThrowsAsync<NoWatcherException>(async () => await client.RemoveWatchesAsync("/v", WatcherType.Any, Cancel));
        var disposed = await client.WatchAsync("/u", isRecursive: true, Cancel);
        Assert.True(await client.HasWatchAsync("/u", WatcherType.Any, Cancel));
        await disposed.DisposeAsync();
        Assert.False(await client.HasWatchAsync("/u", WatcherType.Any, Cancel));
    }

    [Fact]
    public async Task A_persistent_watch_delivers_its_events_in_order()
    {
        await using var client = await Connect();
        await using var other = await Connect();
        var seen = new List<string>();
        await using var watch = await client.WatchAsync("/c", cancellationToken: Cancel);
        await other.CreateAsync("/c", cancellationToken: Cancel);
        for (var i = 0; i < 100; i++)
            await other.SetDataAsync("/c", default, cancellationToken: Cancel);
        await other.DeleteAsync("/c", cancellationToken: Cancel);
        await foreach (var change in watch.WithCancellation(Cancel))
        {
            seen.Add($"{change.Kind} {change.Path}");
            if (change.Kind == WatchEvent.NodeDeleted)
                break;
        }
        Assert.Equal(["NodeCreated /c", .. Enumerable.Repeat("NodeDataChanged /c", 100), "NodeDeleted /c"], seen);
    }

    [Fact]
    public async Task A_standalone_server_answers_GetConfig_and_rejects_Reconfig()
    {
        await using var client = await Connect();
        Assert.InRange((await client.GetConfigAsync(Cancel)).Servers.Count, 0, 1);
        var refusal = await Assert.ThrowsAsync<QuorateException>(async () => await client.ReconfigAsync(new() { Leaving = [7] }, Cancel));
        Assert.Equal(ErrorCode.Unimplemented, refusal.Code);
    }

    [Fact]
    public async Task The_error_for_a_missing_chroot_names_it_and_suggests_CreateChroot()
    {
        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => QuorateSession.ConnectAsync(Server + "/no/such", Cancel).AsTask());
        Assert.Contains("/no/such", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("CreateChroot", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_can_connect_to_a_chroot_without_read_permission_on_it()
    {
        await using var owner = await QuorateSession.ConnectAsync(Server, Cancel);
        await owner.CreateAsync("/unread", acl: [new(Permissions.All & ~Permissions.Read, "world", "anyone")], cancellationToken: Cancel);
        await using var client = await QuorateSession.ConnectAsync(Server + "/unread", Cancel);
        await client.CreateAsync("/a", cancellationToken: Cancel);
        Assert.NotNull(await client.ExistsAsync("/a", Cancel));
    }

    [Fact]
    public async Task The_client_refuses_requests_that_are_too_long()
    {
        await using var client = await Connect();
        var refusal = await Assert.ThrowsAsync<RequestTooLongException>(
            async () => await client.CreateAsync("/big", new byte[2 << 20], cancellationToken: Cancel));
        Assert.Contains("MaxRequestBytes", refusal.Message, StringComparison.Ordinal);
        Assert.Null(await client.ExistsAsync("/big", Cancel));
    }
}

public sealed class SessionAtQuorate(QuorateFixture fixture) : QuorateSessionTests(fixture), IClassFixture<QuorateFixture>;

[Slow]
public sealed class SessionAtZooKeeper(ZooKeeperFixture fixture) : QuorateSessionTests(fixture), IClassFixture<ZooKeeperFixture>;
