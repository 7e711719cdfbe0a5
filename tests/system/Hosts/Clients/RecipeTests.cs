using System.Text;
using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests elections and locks over TCP. The same tests run against Quorate and the real ZooKeeper.</summary>
public abstract class RecipeTests : TwoServers
{
    private readonly bool _pongsConfirm;

    private protected RecipeTests(IServerFixture fixture, bool pongsConfirm)
        : base(fixture) => _pongsConfirm = pongsConfirm;

    [Fact]
    public async Task Candidates_become_leader_in_arrival_order_with_increasing_fencing_tokens()
    {
        await using var first = await Connect();
        await using var second = await Connect();
        await using var elections = first.Election("/jobs/batch/master");
        await using var others = second.Election("/jobs/batch/master");
        var master = await elections.AcquireLeadershipAsync(Cancel);
        Assert.True(master.MayAct);
        Assert.Equal(_pongsConfirm, first.ArePongsConfirmed);
        Assert.Same(master, await elections.AcquireLeadershipAsync(Cancel));
        var waiting = others.AcquireLeadershipAsync(Cancel);
        await Assert.ThrowsAsync<InvalidOperationException>(() => others.AcquireLeadershipAsync(Cancel).AsTask());
        Assert.True(master.Handle.Deadline > first.Now);
        await master.DisposeAsync();
        Assert.False(master.MayAct);
        Assert.True(master.CancellationToken.IsCancellationRequested);
        var next = await waiting;
        Assert.True(next.FencingToken > master.FencingToken);
        Assert.Equal(next.FencingToken, (await second.ExistsAsync(next.HolderPath, Cancel))!.Value.Czxid.Value);
        Assert.Equal(LeaseEndReason.Released, master.EndReason);
    }

    [Fact]
    public async Task Different_kinds_of_locks_on_the_same_path_exclude_each_other()
    {
        await using var client = await Connect();
        var kazoo = new LeaseOptions { Layout = LeaseLayout.Kazoo };
        (string? Shares, Func<Task<Lease?>> Try)[] kinds =
        [
            (null, async () => await client.Election("/mixed").TryAcquireLeadershipAsync(default, Cancel)),
            (null, async () => await client.Lock("/mixed").TryAcquireAsync(default, Cancel)),
            (null, async () => await client.Lock("/mixed", kazoo).TryAcquireAsync(default, Cancel)),
            (null, async () => await client.ReadWriteLock("/mixed").TryAcquireWriteLockAsync(default, Cancel)),
            ("readers", async () => await client.ReadWriteLock("/mixed").TryAcquireReadLockAsync(default, Cancel)),
            ("readers", async () => await client.ReadWriteLock("/mixed", kazoo).TryAcquireReadLockAsync(default, Cancel)),
            (null, async () => await client.Semaphore("/mixed", 1).TryAcquireAsync(default, Cancel)),
            ("two", async () => await client.Semaphore("/mixed", 2).TryAcquireAsync(default, Cancel)),
            ("three", async () => await client.Semaphore("/mixed", 3).TryAcquireAsync(default, Cancel)),
        ];
        foreach (var first in kinds)
        {
            await using var held = await first.Try();
            Assert.NotNull(held);
            foreach (var second in kinds)
            {
                await using var other = await second.Try();
                Assert.Equal(first.Shares is not null && first.Shares == second.Shares, other is not null);
            }
        }
    }

    [Fact]
    public async Task Successive_leases_of_a_lock_have_the_same_Path_but_different_HolderPaths()
    {
        await using var client = await Connect();
        var first = await client.Lock("/invoices/7").AcquireAsync(cancellationToken: Cancel);
        await first.DisposeAsync();
        await using var second = await client.Lock("/invoices/7").AcquireAsync(cancellationToken: Cancel);
        Assert.Equal(("/invoices/7", "/invoices/7"), (first.Path, second.Path));
        Assert.NotEqual(first.HolderPath, second.HolderPath);
    }

    [Fact]
    public async Task The_results_and_FailedIndex_of_a_lease_transaction_exclude_its_guard_check()
    {
        await using var client = await Connect();
        await using var lease = await client.Lock("/lock").AcquireAsync(cancellationToken: Cancel);
        Assert.Empty(await lease.Transaction().CommitAsync(Cancel));
        Assert.Equal("/a", Assert.Single(await lease.Transaction().Create("/a").CommitAsync(Cancel)).Path);
        var failure = await Assert.ThrowsAsync<TransactionFailedException>(
            () => lease.Transaction().Check("/a").Delete("/missing").CommitAsync(Cancel).AsTask());
        Assert.Equal((1, "/missing"), (failure.FailedIndex, failure.Path));
        Assert.Equal([ErrorCode.Ok, ErrorCode.NoNode], failure.Results.Select(static result => result.Error));
    }

    [Fact]
    public async Task Guarded_writes_of_a_former_holder_are_refused()
    {
        await using var client = await Connect();
        await using var other = await Connect();
        await client.CreateAsync("/result", cancellationToken: Cancel);
        await using var election = client.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);
        await master.Transaction().SetData("/result", "1"u8.ToArray()).CommitAsync(Cancel);
        await other.DeleteAsync(master.HolderPath, cancellationToken: Cancel);
        var refused = await Assert.ThrowsAsync<TransactionFailedException>(
            () => master.Transaction().SetData("/result", "2"u8.ToArray()).CommitAsync(Cancel).AsTask());
        Assert.Equal(-1, refused.FailedIndex);
        Assert.Contains($"{master.HolderPath} is no longer held", refused.Message, StringComparison.Ordinal);
        Assert.Equal("1", Encoding.UTF8.GetString((await other.GetDataAsync("/result", Cancel)).Data));
        await master.CancellationToken.WhenFired();
        Assert.Equal((LeaseEndReason.Deleted, false), (master.EndReason, master.MayAct));
        Assert.True((await election.AcquireLeadershipAsync(Cancel)).FencingToken > master.FencingToken);
    }

    [Fact]
    public async Task A_lock_has_one_holder_at_a_time_in_the_order_of_requests()
    {
        await using var first = await Connect();
        await using var second = await Connect();
        var held = await first.Lock("/report").AcquireAsync(cancellationToken: Cancel);
        var order = new List<int>();
        var waiting = new List<Task>();
        for (var i = 0; i < 4; i++)
        {
            waiting.Add(Use(i % 2 == 0 ? second : first, i));
            await Until(async () => (await first.GetChildrenAsync("/report", Cancel)).Names.Count == 2 * (waiting.Count + 1));
        }
        await held.DisposeAsync();
        await Task.WhenAll(waiting);
        Assert.Equal([0, 1, 2, 3], order);

        async Task Use(QuorateSession client, int number)
        {
            await using var hold = await client.Lock("/report").AcquireAsync(cancellationToken: Cancel);
            Assert.True(hold.MayAct);
            order.Add(number);
        }
    }

    [Fact]
    public async Task Deleting_the_first_znode_of_a_holder_passes_the_lock_on_and_leaves_no_twin()
    {
        await using var client = await Connect();
        var held = await client.Lock("/report").AcquireAsync(cancellationToken: Cancel);
        var waiting = client.Lock("/report").AcquireAsync(cancellationToken: Cancel);
        await client.DeleteAsync(held.HolderPath, cancellationToken: Cancel);
        await using var next = await waiting;
        await held.DisposeAsync();
        var names = (await client.GetChildrenAsync("/report", Cancel)).Names.Order(StringComparer.Ordinal);
        Assert.Matches("^_c_[-0-9a-f]{36}-lock-0000000002 [a-z][^-]*__lock__0000000003$", string.Join(' ', names));
    }

    [Fact]
    public async Task A_cancelled_or_timed_out_lock_acquisition_deletes_its_znode()
    {
        await using var client = await Connect();
        var gate = client.Lock("/report");
        await using var held = await gate.AcquireAsync(cancellationToken: Cancel);
        var late = await Assert.ThrowsAsync<TimeoutException>(() => gate.AcquireAsync(TimeSpan.FromMilliseconds(50), Cancel).AsTask());
        Assert.Contains("/report", late.Message, StringComparison.Ordinal);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        var waiting = gate.AcquireAsync(cancellationToken: timeout.Token);
        await Until(async () => (await client.GetChildrenAsync("/report", Cancel)).Names.Count >= 4);
        await timeout.CancelAsync();
        var given = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.AsTask());
        Assert.Equal(timeout.Token, given.CancellationToken);
        await Until(async () => (await client.GetChildrenAsync("/report", Cancel)).Names.Count == 2);
        Assert.True(held.MayAct);
    }

    [Fact]
    public async Task A_read_write_lock_admits_several_readers_or_one_writer()
    {
        await using var client = await Connect();
        var gate = client.ReadWriteLock("/table");
        var first = await gate.AcquireReadLockAsync(cancellationToken: Cancel);
        var second = await gate.AcquireReadLockAsync(cancellationToken: Cancel);
        var writer = gate.AcquireWriteLockAsync(cancellationToken: Cancel);
        await Until(async () => (await client.GetChildrenAsync("/table", Cancel)).Names.Count == 3);
        var third = gate.AcquireReadLockAsync(cancellationToken: Cancel);   // must wait, because it is queued after the writer
        await first.DisposeAsync();
        Assert.False(writer.IsCompleted);
        await second.DisposeAsync();
        var hold = await writer;
        Assert.False(third.IsCompleted);
        await hold.DisposeAsync();
        await (await third).DisposeAsync();
    }

    [Fact]
    public async Task A_semaphore_admits_as_many_holders_as_it_has_permits()
    {
        await using var client = await Connect();
        Assert.Equal("permits", Assert.Throws<ArgumentOutOfRangeException>(() => client.Semaphore("/lanes", permits: 0)).ParamName);
        var gate = client.Semaphore("/lanes", permits: 2);
        var first = await gate.AcquireAsync(cancellationToken: Cancel);
        var second = await gate.AcquireAsync(cancellationToken: Cancel);
        var third = gate.AcquireAsync(cancellationToken: Cancel);
        await Assert.ThrowsAsync<TimeoutException>(() => gate.AcquireAsync(TimeSpan.FromMilliseconds(50), Cancel).AsTask());
        Assert.False(third.IsCompleted);
        await second.DisposeAsync();
        await using var hold = await third;
        Assert.True(first.MayAct && hold.MayAct);
        await first.DisposeAsync();
    }

    [Fact]
    public async Task An_idle_client_keeps_its_leadership_beyond_the_session_timeout()
    {
        await using var client = await Connect(TimeSpan.FromSeconds(10));
        await using var election = client.Election("/master");
        var master = await election.AcquireLeadershipAsync(Cancel);
        var deadline = master.Handle.Deadline;
        await Task.Delay(client.SessionTimeout * 1.2, Cancel);
        Assert.True(master.MayAct);
        Assert.True(master.Handle.Deadline > deadline);
    }

    [Fact]
    public async Task Disposing_a_client_releases_its_locks_and_fails_its_waiters()
    {
        var client = await Connect();
        await using var other = await Connect();
        var gate = client.Lock("/report");
        var held = await gate.AcquireAsync(cancellationToken: Cancel);
        var waiting = gate.AcquireAsync(cancellationToken: Cancel);
        await client.DisposeAsync();
        Assert.False(held.MayAct);
        await held.CancellationToken.WhenFired();
        await Assert.ThrowsAsync<SessionExpiredException>(() => waiting.AsTask());
        await Assert.ThrowsAsync<ObjectDisposedException>(() => gate.AcquireAsync(cancellationToken: Cancel).AsTask());
        await held.DisposeAsync();
        await using var next = await other.Lock("/report").AcquireAsync(cancellationToken: Cancel);
        Assert.True(next.FencingToken > held.FencingToken);
    }

    [Fact]
    public async Task A_rejected_lock_acquisition_reports_the_path()
    {
        await using var client = await Connect();
        await client.CreateAsync("/mine", kind: ZnodeKind.Ephemeral, cancellationToken: Cancel);
        var refused = await Assert.ThrowsAsync<NoChildrenForEphemeralsException>(
            () => client.Lock("/mine").AcquireAsync(cancellationToken: Cancel).AsTask());
        Assert.Equal("/mine", refused.Path);
        Assert.Throws<ArgumentException>(() => client.Lock("/"));
        Assert.Throws<ArgumentException>(() => client.Election("master"));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
            () => client.Lock("/x").AcquireAsync(TimeSpan.FromSeconds(-1), Cancel).AsTask());
    }

    [Fact]
    public async Task Disposing_an_election_withdraws_its_candidacy()
    {
        await using var client = await Connect();
        await using var first = client.Election("/master");
        var master = await first.AcquireLeadershipAsync(Cancel);
        var second = client.Election("/master");
        var waiting = second.AcquireLeadershipAsync(Cancel);
        await second.DisposeAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.AsTask());
        await Assert.ThrowsAsync<ObjectDisposedException>(() => second.AcquireLeadershipAsync(Cancel).AsTask());
        await first.DisposeAsync();
        Assert.Equal((LeaseEndReason.Released, false), (master.EndReason, master.MayAct));
    }

    private static async Task Until(Func<Task<bool>> holds)
    {
        while (!await holds())
            await Task.Delay(10, Cancel);
    }
}

[Slow]
public sealed class RecipesAtQuorate(QuorateFixture fixture) : RecipeTests(fixture, pongsConfirm: true), IClassFixture<QuorateFixture>;

[Slow]
public sealed class RecipesAtZooKeeper(ZooKeeperFixture fixture)
    : RecipeTests(fixture, pongsConfirm: false), IClassFixture<ZooKeeperFixture>;

internal static class Firing
{
    /// <summary>Completes when the given token is canceled.</summary>
    public static async Task WhenFired(this CancellationToken token)
    {
        var fired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = token.Register(fired.SetResult);
        await fired.Task.WaitAsync(TestContext.Current.CancellationToken);
    }
}
