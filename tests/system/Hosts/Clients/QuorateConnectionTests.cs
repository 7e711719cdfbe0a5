using System.Collections.Concurrent;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests <c>QuorateConnection</c>, which replaces each expired session with a new one, against an in-memory cluster.</summary>
public class QuorateConnectionTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static QuorateOptions At(MemoryEnsemble ensemble) => new()
    {
        ConnectionString = "member-1,member-2,member-3",
        Transport = new MemoryTransport(ensemble),
        ConnectTimeout = TimeSpan.FromSeconds(60),
    };

    [Fact]
    public async Task The_connection_opens_a_new_session_when_the_current_one_expires()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var connection = new QuorateConnection(At(ensemble));
        var first = await connection.GetSessionAsync(Cancel);
        Assert.Same(first, await connection.GetSessionAsync(Cancel));
        ensemble.ExpireSession(first.Id);
        Assert.Equal(SessionState.Expired, await first.Ended.WaitAsync(Cancel));
        var second = await connection.GetSessionAsync(Cancel);
        Assert.NotEqual(first.Id, second.Id);
        Assert.Same(second, connection.Current);
        Assert.NotNull(await second.ExistsAsync("/", Cancel));
    }

    [Fact]
    public async Task Reads_and_writes_use_the_chroot_across_successive_sessions()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var connection = new QuorateConnection(At(ensemble) with { ConnectionString = "member-1/app", CreateChroot = true });
        await connection.EnsureExistsAsync("/a/b", Cancel);
        await using var watch = await connection.WatchAsync("/a/b", cancellationToken: Cancel);
        var stat = await connection.SetDataAsync("/a/b", "1"u8.ToArray(), cancellationToken: Cancel);
        Assert.Equal("/a/b", (await watch.FirstAsync(Cancel)).Path);
        await connection.CreateAsync("/a/mine", kind: ZnodeKind.Ephemeral, cancellationToken: Cancel);
        var transaction = connection.Transaction().SetData("/a/b", "2"u8.ToArray(), stat.Version);

        var first = connection.Current!;
        ensemble.ExpireSession(first.Id);
        await first.Ended.WaitAsync(Cancel);
        await transaction.CommitAsync(Cancel);
        await connection.SyncAsync(Cancel);
        Assert.Equal("2"u8.ToArray(), (await connection.GetDataAsync("/a/b", Cancel)).Data);
        Assert.Equal(["b"], (await connection.GetChildrenAsync("/a", Cancel)).Names);
        await connection.DeleteAsync("/a/b", cancellationToken: Cancel);
        Assert.Null(await connection.ExistsAsync("/a/b", Cancel));
        await connection.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await connection.ExistsAsync("/a", Cancel));
    }

    [Fact]
    public async Task A_write_queued_when_its_session_expires_runs_once_in_the_next_session()
    {
        using var ensemble = MemoryEnsemble.Start();
        var network = new MemoryTransport(ensemble);
        await using var connection = new QuorateConnection(At(ensemble) with { ConnectionString = "member-1", Transport = network });
        var first = await connection.GetSessionAsync(Cancel);
        var suspended = new TaskCompletionSource();
        first.StateChanged += state => _ = state == SessionState.Suspended && suspended.TrySetResult();
        network.CutOff();
        ensemble.Members[0].Kill();
        ensemble.Members[0].Restart();
        await suspended.Task.WaitAsync(Cancel);
        var creating = connection.CreateAsync("/job-", kind: ZnodeKind.PersistentSequential, cancellationToken: Cancel);
        ensemble.ExpireSession(first.Id);
        network.Heal();
        await creating;
        Assert.Equal(SessionState.Expired, first.State);
        Assert.Single((await connection.GetChildrenAsync("/", Cancel)).Names, static name => name[0] == 'j');
    }

    [Fact]
    public async Task A_read_while_no_server_is_reachable_throws_ConnectionLoss_that_names_the_server()
    {
        using var ensemble = MemoryEnsemble.Start();
        ensemble.Members[0].Kill();
        await using var connection = new QuorateConnection(At(ensemble) with { ConnectTimeout = TimeSpan.FromMilliseconds(50) });
        var loss = await Assert.ThrowsAsync<ConnectionLossException>(async () => await connection.GetDataAsync("/", Cancel));
        Assert.Contains("member-1", loss.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_lease_reports_its_deadline_and_remaining_time()
    {
        using var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
        await using var connection = new QuorateConnection(ensemble.ConnectionString);
        var lease = await connection.Lock("/printer").AcquireAsync(cancellationToken: Cancel);
        Assert.InRange(lease.TimeLeft.TotalSeconds, 5, 10);
        Assert.Equal(connection.Time.GetUtcNow() + lease.TimeLeft, lease.Deadline);
        await lease.DisposeAsync();
        Assert.Equal((TimeSpan.Zero, connection.Time.GetUtcNow()), (lease.TimeLeft, lease.Deadline));
        Assert.Equal((true, LeaseEndReason.Released), (lease.CancellationToken.IsCancellationRequested, lease.EndReason));
    }

    [Theory]
    [InlineData("printer", "'printer' is not a valid path: it does not begin with a slash. Did you mean '/printer'?")]
    [InlineData("/a//b/", "'/a//b/' is not a valid path: it ends with a slash. Did you mean '/a/b'?")]
    [InlineData("/a/..", "'/a/..' is not a valid path: it contains a relative segment (. or ..). Use a path such as '/jobs/nightly'.")]
    public async Task Every_API_rejects_an_invalid_path_and_suggests_a_valid_one(string path, string message)
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var connection = new QuorateConnection(ensemble.ConnectionString);
        var client = await connection.GetSessionAsync(Cancel);
        Func<object>[] calls =
        [
            () => connection.Lock(path), () => connection.Election(path), () => connection.ReadWriteLock(path),
            () => connection.Semaphore(path, 2), () => connection.Transaction().Delete(path), () => client.ReadBatch().GetData(path),
            () => connection.Counter(path), () => connection.Queue(path),
            () => connection.Barrier(path), () => connection.DoubleBarrier(path, 2),
            () => new QuorateConnection(At(ensemble) with { ServicesRoot = path }),
            () => connection.GetDataAsync(path, Cancel).AsTask(),
            () => connection.OpenTreeCacheAsync(path, cancellationToken: Cancel).AsTask(),
            () => connection.JoinGroupAsync(path, "me", cancellationToken: Cancel).AsTask(),
        ];
        foreach (var call in calls)
        {
            var refusal = await Assert.ThrowsAsync<ArgumentException>(() => call() as Task ?? Task.CompletedTask);
            Assert.StartsWith(message, refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task GetSessionsAsync_yields_each_session_once_and_throws_when_the_connection_is_disposed()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        var connection = new QuorateConnection(At(ensemble));
        var seen = new List<QuorateSession>();
        await Assert.ThrowsAsync<ObjectDisposedException>(async () =>
        {
            await foreach (var client in connection.GetSessionsAsync(Cancel))
            {
                Assert.All(seen, former => Assert.True(former.Ended.IsCompleted));
                seen.Add(client);
                if (seen.Count < 3)
                    ensemble.ExpireSession(client.Id);
                else
                    await connection.DisposeAsync();
            }
        });
        Assert.Equal(3, seen.Distinct().Count());
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await connection.GetSessionAsync(Cancel));
    }

    [Fact]
    public async Task Every_new_session_authenticates_with_the_configured_credential()
    {
        using var ensemble = MemoryEnsemble.Start(members: 3);
        await using var connection = new QuorateConnection(At(ensemble) with { Credential = "me:secret" });
        for (var round = 0; round < 2; round++)
        {
            var client = await connection.GetSessionAsync(Cancel);
            Assert.Contains(new QuorateIdentity("digest", "me"), await client.WhoAmIAsync(Cancel));
            ensemble.ExpireSession(client.Id);
            await client.Ended.WaitAsync(Cancel);
        }
    }

    [Fact]
    public async Task The_default_ACL_applies_to_the_chroot_and_to_every_create_without_an_explicit_ACL()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var connection = new QuorateConnection(At(ensemble) with
        {
            ConnectionString = "member-1/teams/app",
            CreateChroot = true,
            Credential = "me:secret",
            DefaultAcl = AclRule.Creator,
        });
        var session = await connection.GetSessionAsync(Cancel);
        await connection.EnsureExistsAsync("/parent/child", Cancel);
        await connection.CreateAsync("/created", cancellationToken: Cancel);
        await connection.Transaction().Create("/committed").Create("/open", acl: AclRule.Open).CommitAsync(Cancel);
        await session.Transaction().Create("/of-session").CommitAsync(Cancel);
        await using var lease = await connection.Lock("/locks/a").AcquireAsync(cancellationToken: Cancel);
        await lease.Transaction().Create("/guarded").CommitAsync(Cancel);

        foreach (var path in (string[])["/", "/parent", "/parent/child", "/created", "/committed", "/of-session", "/locks", "/guarded"])
            Assert.StartsWith("me:", Assert.Single((await session.GetAclAsync(path, Cancel)).Entries).Id, StringComparison.Ordinal);
        Assert.Equal(AclRule.Open, (await session.GetAclAsync("/open", Cancel)).Entries);
    }

    [Fact]
    public async Task A_connection_checks_and_copies_its_options()
    {
        using var ensemble = MemoryEnsemble.Start();
        Assert.Throws<ArgumentException>(() => new QuorateConnection(At(ensemble) with { DefaultAcl = [] }));
        var refusal = Assert.Throws<ArgumentException>(() => new QuorateConnection(At(ensemble) with { Credential = "hunter2" }));
        Assert.DoesNotContain("hunter2", refusal.Message, StringComparison.Ordinal);

        List<AclRule> acl = [.. AclRule.ReadOnly];
        var options = At(ensemble) with { Credential = "me:hunter2", DefaultAcl = acl };
        Assert.DoesNotContain("hunter2", options.ToString(), StringComparison.Ordinal);
        await using var connection = new QuorateConnection(options);
        options.ConnectionString = "elsewhere";
        acl.Clear();
        await connection.CreateAsync("/a", cancellationToken: Cancel);
        Assert.Equal(AclRule.ReadOnly, (await connection.Current!.GetAclAsync("/a", Cancel)).Entries);
    }

    [Fact]
    public void QuorateSession_has_no_public_factory_or_Dispose_method()
    {
        Assert.Empty(typeof(QuorateSession).GetInterfaces().Intersect([typeof(IDisposable), typeof(IAsyncDisposable)]));
        Assert.DoesNotContain(
            typeof(QuorateSession).GetMethods(), static method => method.IsStatic || method.Name is "Dispose" or "DisposeAsync");
    }

    [Fact]
    public async Task A_double_barrier_fails_on_session_expiry_and_can_be_reentered_in_the_next_session()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var connection = new QuorateConnection(At(ensemble));
        var barrier = connection.DoubleBarrier("/rounds", participants: 1);
        await barrier.EnterAsync(Cancel);
        var first = connection.Current!;
        ensemble.ExpireSession(first.Id);
        await first.Ended.WaitAsync(Cancel);
        await Assert.ThrowsAsync<SessionExpiredException>(async () => await barrier.LeaveAsync(Cancel));
        await barrier.EnterAsync(Cancel);
        await barrier.LeaveAsync(Cancel);
    }

    [Fact]
    public async Task Unreachable_servers_are_tried_until_they_answer()
    {
        using var ensemble = MemoryEnsemble.Start();
        ensemble.Members[0].Kill();
        await using var connection = new QuorateConnection(At(ensemble) with { ConnectTimeout = TimeSpan.FromMilliseconds(50) });
        var loss = await Assert.ThrowsAsync<ConnectionLossException>(async () => await connection.GetSessionAsync(Cancel));
        Assert.Contains("member-1", loss.Message, StringComparison.Ordinal);
        Assert.Null(connection.Current);
        ensemble.Members[0].Restart();
        await foreach (var client in connection.GetSessionsAsync(Cancel))
        {
            Assert.NotNull(await client.ExistsAsync("/", Cancel));
            break;
        }
        Assert.Null(connection.LastError);
    }

    [Slow]
    [Fact]
    public async Task Exceptions_from_event_handlers_are_reported_and_do_not_prevent_new_sessions()
    {
        using var ensemble = MemoryEnsemble.Start();
        ensemble.Members[0].Kill();
        var reported = new ConcurrentQueue<string>();
        await using var connection = new QuorateConnection(At(ensemble) with
        {
            ConnectTimeout = TimeSpan.FromMilliseconds(50),
            CallbackFailed = problem => reported.Enqueue(problem.Message),
        });
        var isTold = false;
        connection.AttemptFailed += _ => throw new InvalidDataException("failed");
        connection.StateChanged += _ => throw new InvalidDataException("changed");
        connection.StateChanged += _ => isTold = true;
        await Assert.ThrowsAsync<ConnectionLossException>(async () => await connection.GetSessionAsync(Cancel));
        ensemble.Members[0].Restart();
        var seen = 0;
        await foreach (var client in connection.GetSessionsAsync(Cancel))
        {
            if (++seen == 3)
                break;
            ensemble.ExpireSession(client.Id);
        }
        Assert.True(isTold);
        while (reported.Distinct().Count() < 2)
            await Task.Delay(5, Cancel);
        Assert.Equal(["changed", "failed"], reported.Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Waiting_for_a_session_can_be_cancelled()
    {
        using var ensemble = MemoryEnsemble.Start();
        ensemble.Members[0].Kill();
        await using var connection = new QuorateConnection(At(ensemble));
        using var timeout = new CancellationTokenSource();
        var waiting = connection.GetSessionAsync(timeout.Token).AsTask();
        await timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
    }

    [Fact]
    public async Task An_invalid_port_or_a_missing_chroot_throws_ArgumentException()
    {
        Assert.Contains("port", Assert.Throws<ArgumentException>(() => new QuorateConnection("host:no")).Message, StringComparison.Ordinal);
        using var ensemble = MemoryEnsemble.Start();
        await using var connection = new QuorateConnection(At(ensemble) with { ConnectionString = "member-1/no/such" });
        var refusal = await Assert.ThrowsAsync<ArgumentException>(async () => await connection.GetSessionAsync(Cancel));
        Assert.Contains("/no/such", refusal.Message, StringComparison.Ordinal);
    }
}
