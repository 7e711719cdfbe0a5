using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Recipes;

/// <summary>
/// Tests that a recipe removes its watch from the server when it is done, unless another recipe or the application still watches that path
/// in the same session.
/// </summary>
public sealed class SharedWatchTests : IAsyncLifetime
{
    private static readonly TimeSpan Hang = TimeSpan.FromMinutes(2);

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UnixEpoch) });
    private BreakableTransport _network = null!;
    private QuorateSession _client = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _network = new(new MemoryTransport(_ensemble));
        _client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1/app", CreateChroot = true, Transport = _network }, Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _ensemble.Dispose();
    }

    [Fact]
    public async Task A_watch_shared_by_two_recipes_is_removed_only_when_both_release_it()
    {
        var first = await Watch("/a");
        var second = await Watch("/a");
        first.Dispose();
        Assert.True(await IsWatched("/a"));
        second.Dispose();
        Assert.False(await IsWatched("/a"));
    }

    [Theory]
    [InlineData("answered"), InlineData("in flight"), InlineData("after the removal")]
    public async Task An_applications_watch_still_fires_after_a_recipe_stops_watching_the_path(string moment)
    {
        var recipe = await Watch("/a");
        _ensemble.Members[0].Pause();
        if (moment == "after the removal")
            recipe.Dispose();
        var watching = _client.WatchExistsAsync("/a", Cancel);
        if (moment == "in flight")
            recipe.Dispose();
        _ensemble.Members[0].Resume();
        var (_, changed) = await watching;
        recipe.Dispose();

        await _client.CreateAsync("/a", cancellationToken: Cancel);
        Assert.Equal(WatchEvent.NodeCreated, (await changed.WaitAsync(Hang, Cancel)).Kind);
    }

    [Fact]
    public async Task A_lock_holder_still_notices_the_deletion_of_its_znode_after_another_recipe_stops_watching_it()
    {
        await using var lease = await _client.Lock("/lock").AcquireAsync(cancellationToken: Cancel);
        (await Watch(lease.HolderPath)).Dispose();
        await _client.DeleteAsync(lease.HolderPath, cancellationToken: Cancel);
        Assert.Equal(LeaseEndReason.Deleted, lease.EndReason);
    }

    [Fact]
    public async Task A_watch_released_while_disconnected_is_removed_after_the_reconnect()
    {
        var recipe = await Watch("/a");
        _network.Cut();
        recipe.Dispose();
        _network.Heal();
        _ensemble.Advance(TimeSpan.FromSeconds(3));
        Assert.False(await IsWatched("/a"));
    }

    private async Task<WatchScope> Watch(string path)
    {
        var scope = new WatchScope();
        await _client.WatchExists(path, scope, Cancel);
        return scope;
    }

    private ValueTask<bool> IsWatched(string path) => _client.HasWatchAsync(path, WatcherType.Data, Cancel);
}
