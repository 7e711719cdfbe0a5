using System.Text;
using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Hosts.Clients;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>Tests <c>TreeCache</c> against both Quorate and ZooKeeper.</summary>
public abstract class TreeCacheTests : TwoServers
{
    private protected TreeCacheTests(IServerFixture fixture)
        : base(fixture) { }

    private static byte[] Bytes(int value) => Encoding.ASCII.GetBytes($"{value}");

    private static async Task<TreeSnapshot> Until(TreeCache cache, Func<TreeSnapshot, bool> isReached)
    {
        await foreach (var snapshot in cache.ReadSnapshotsAsync(Cancel))
            if (isReached(snapshot))
                return snapshot;
        throw new InvalidOperationException("the cache ended");
    }

    [Fact]
    public async Task A_tree_cache_loads_a_subtree_and_follows_its_changes()
    {
        await using var client = await Connect();
        foreach (var path in (string[])["/t", "/t/a", "/t/a/x", "/t/b", "/tt"])
            await client.CreateAsync(path, Encoding.UTF8.GetBytes(path), cancellationToken: Cancel);
        await using var connection = Connection();
        await using var cache = await connection.OpenTreeCacheAsync("/t", cancellationToken: Cancel);
        var first = cache.Snapshot;
        Assert.True(first.IsConsistent);
        Assert.Equal(["/t", "/t/a", "/t/a/x", "/t/b"], first.Paths);
        Assert.Equal(["a", "b"], first.Children("/t"));
        Assert.Equal("/t/a/x", Encoding.UTF8.GetString(first["/t/a/x"]!));
        await client.SetDataAsync("/t/b", "new"u8.ToArray(), cancellationToken: Cancel);
        await client.CreateAsync("/t/c", cancellationToken: Cancel);
        await client.DeleteAsync("/t/a/x", cancellationToken: Cancel);
        var last = await Until(cache, snapshot => snapshot["/t/a/x"] is null);
        Assert.Equal(["Removed /t/a/x", "Changed /t/b", "Added /t/c"], last.Since(first).Select(change => $"{change.Kind} {change.Path}"));
        Assert.NotNull(first["/t/a/x"]);
    }

    [Fact]
    public async Task ReadChanges_first_reports_existing_znodes_as_added_and_loses_no_change_for_a_slow_reader()
    {
        await using var connection = Connection();
        string[] existing = ["/t", .. Enumerable.Range(10, 20).Select(static number => $"/t/{number}")];
        await existing.Aggregate(connection.Transaction(), static (all, path) => all.Create(path)).CommitAsync(Cancel);
        await using var cache = await connection.OpenTreeCacheAsync("/t", cancellationToken: Cancel);
        await using var changes = cache.ReadChangesAsync(Cancel).GetAsyncEnumerator(Cancel);
        foreach (var path in existing)
            await AssertNext(TreeChangeKind.Added, path);

        await connection.DeleteAsync("/t/12", cancellationToken: Cancel);
        await Until(cache, static snapshot => snapshot["/t/12"] is null);
        await connection.Transaction().SetData("/t/11", Bytes(1)).Create("/t/new").CommitAsync(Cancel);
        await Until(cache, static snapshot => snapshot["/t/new"] is not null);
        await AssertNext(TreeChangeKind.Changed, "/t/11");
        await AssertNext(TreeChangeKind.Removed, "/t/12");
        await AssertNext(TreeChangeKind.Added, "/t/new");

        async Task AssertNext(TreeChangeKind kind, string path)
        {
            Assert.True(await changes.MoveNextAsync());
            Assert.Equal((kind, path), (changes.Current.Kind, changes.Current.Path));
        }
    }

    [Fact]
    public async Task Changes_are_reported_until_the_cache_is_disposed()
    {
        await using var client = await Connect();
        await using var connection = Connection();
        await using var cache = await connection.OpenTreeCacheAsync("/late", cancellationToken: Cancel);
        Assert.Equal(0, cache.Snapshot.Count);
        var seen = new List<string>();
        var changes = cache.ReadChangesAsync(Cancel).GetAsyncEnumerator(Cancel);
        var next = changes.MoveNextAsync();
        await client.CreateAsync("/late", cancellationToken: Cancel);
        for (var number = 0; number < 3; number++)
        {
            Assert.True(await next);
            seen.Add($"{changes.Current.Kind} {changes.Current.Path}");
            next = changes.MoveNextAsync();
            await client.CreateAsync($"/late/{number}", cancellationToken: Cancel);
        }
        Assert.Equal(["Added /late", "Added /late/0", "Added /late/1"], seen);
        await cache.DisposeAsync();
        while (await next)
            next = changes.MoveNextAsync();
    }

    [Fact]
    public async Task A_tree_cache_omits_znodes_below_its_depth_limit()
    {
        await using var client = await Connect();
        await client.CreateAsync("/d", cancellationToken: Cancel);
        await client.CreateAsync("/d/a", cancellationToken: Cancel);
        await client.CreateAsync("/d/a/x", cancellationToken: Cancel);
        await using var connection = Connection();
        await using var cache = await connection.OpenTreeCacheAsync("/d", depth: 1, Cancel);
        Assert.Equal(["/d", "/d/a"], cache.Snapshot.Paths);
        await client.CreateAsync("/d/a/y", cancellationToken: Cancel);
        await client.CreateAsync("/d/b", cancellationToken: Cancel);
        Assert.Equal(["/d", "/d/a", "/d/b"], (await Until(cache, snapshot => snapshot.Count > 2)).Paths);
    }

    [Fact]
    public async Task A_tree_cache_catches_up_on_changes_made_while_it_was_disconnected()
    {
        await using var client = await Connect();
        await client.CreateAsync("/t", cancellationToken: Cancel);
        foreach (var name in (string[])["gone", "changed", "same"])
            await client.CreateAsync($"/t/{name}", cancellationToken: Cancel);
        var transport = new BreakableTransport(new TcpTransport());
        await using var connection = new QuorateConnection(Options with { Transport = transport });
        await using var cache = await connection.OpenTreeCacheAsync("/t", cancellationToken: Cancel);
        var session = connection.Current!.Id;
        transport.Cut();
        await client.DeleteAsync("/t/gone", cancellationToken: Cancel);
        await client.SetDataAsync("/t/changed", "x"u8.ToArray(), cancellationToken: Cancel);
        await client.CreateAsync("/t/new", cancellationToken: Cancel);
        transport.Heal();
        var found = await Until(cache, snapshot => snapshot["/t/new"] is not null);
        Assert.Equal(["/t", "/t/changed", "/t/new", "/t/same"], found.Paths);
        Assert.Equal("x", Encoding.UTF8.GetString(found["/t/changed"]!));
        Assert.Equal(session, connection.Current!.Id);
    }

    /// <summary>
    /// Updates two znodes in one transaction, many times, while the cache's connection keeps breaking. A snapshot that is marked consistent
    /// must never show only one of the two updates.
    /// </summary>
    [Fact]
    public async Task A_consistent_snapshot_never_shows_half_of_a_transaction()
    {
        const int Last = 300;
        await using var client = await Connect();
        await client.Transaction().Create("/pair").Create("/pair/a", Bytes(0)).Create("/pair/b", Bytes(0)).CommitAsync(Cancel);
        var transport = new BreakableTransport(new TcpTransport());
        await using var connection = new QuorateConnection(Options with { Transport = transport });
        await using var cache = await connection.OpenTreeCacheAsync("/pair", cancellationToken: Cancel);
        var reading = Until(cache, snapshot =>
        {
            if (snapshot.IsConsistent)
                Assert.Equal(snapshot["/pair/a"], snapshot["/pair/b"]);
            return snapshot["/pair/b"].AsSpan().SequenceEqual(Bytes(Last));
        });
        for (var value = 1; value <= Last; value++)
        {
            await client.Transaction().SetData("/pair/a", Bytes(value)).SetData("/pair/b", Bytes(value)).CommitAsync(Cancel);
            if (value % 100 == 50)
                transport.Cut();
            if (value % 100 == 60)
                transport.Heal();
        }
        await reading;
    }

    [Fact]
    public async Task Opening_a_tree_cache_on_an_unreadable_root_throws_NoAuth()
    {
        await using var owner = await Connect();
        await owner.AddAuthAsync("digest", "me:secret"u8.ToArray(), Cancel);
        await owner.CreateAsync("/mine", acl: AclRule.Creator, cancellationToken: Cancel);
        await using var connection = Connection();
        await Assert.ThrowsAsync<NoAuthException>(() => connection.OpenTreeCacheAsync("/mine", cancellationToken: Cancel).AsTask());
    }
}

[Slow]
public sealed class TreeCacheAtQuorate(QuorateFixture fixture) : TreeCacheTests(fixture), IClassFixture<QuorateFixture>;

[Slow]
public sealed class TreeCacheAtZooKeeper(ZooKeeperFixture fixture) : TreeCacheTests(fixture), IClassFixture<ZooKeeperFixture>;
