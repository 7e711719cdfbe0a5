using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests the per-transaction limits on watch events when many watchers share one encoded copy of the events
/// (kernel/docs/design/watches.md#shared-events).
/// </summary>
public class SharedEventTests
{
    private const int Watchers = 50, Ephemerals = 100, NameBytes = 200, Persistent = 0, Recursive = 1;

    /// <summary>Slightly more than the total size of the deletion events that a single watcher receives for all the ephemerals.</summary>
    private const int EventBytes = Ephemerals * (NameBytes + 40);

    [Fact]
    public void Closing_a_session_disconnects_no_recursive_watcher_if_one_copy_of_its_events_fits_the_limit()
    {
        var limits = new Limits { NotificationBytesPerTransaction = EventBytes, NotificationsPerTransaction = Ephemerals + Watchers };
        Assert.All(EndSession(limits, Recursive), static watcher =>
        {
            Assert.False(watcher.IsClosedByServer);
            Assert.Equal(Enumerable.Range(0, Ephemerals).Select(static i => $"NodeDeleted {PathOf(i)}").Order(), watcher.TakeAll().Order());
        });
    }

    [Fact]
    public void Watchers_are_disconnected_if_one_copy_of_the_events_exceeds_the_limit() =>
        Assert.All(
            EndSession(new() { NotificationBytesPerTransaction = EventBytes / 2 }, Recursive),
            static watcher => Assert.True(watcher.IsClosedByServer));

    /// <summary>
    /// In the shared buffer, the child events alternate with deletion events that these watchers do not receive. Each child event therefore
    /// needs its own send effect for every watcher.
    /// </summary>
    [Fact]
    public void Events_sent_separately_to_each_watcher_count_toward_the_event_limit_once_per_watcher() =>
        Assert.All(
            EndSession(new() { NotificationsPerTransaction = Ephemerals * Watchers / 2 }, Persistent),
            static watcher => Assert.True(watcher.IsClosedByServer));

    [Fact]
    public void Watchers_are_disconnected_if_their_combined_events_exceed_the_client_memory_budget() =>
        Assert.All(
            EndSession(new() { FrameBytes = 4096, ClientBytes = EventBytes * Watchers / 2 }, Recursive),
            static watcher => Assert.True(watcher.IsClosedByServer));

    private static string PathOf(int ephemeral) => "/d/" + $"{ephemeral}".PadRight(NameBytes, 'x');

    /// <summary>
    /// Closes the session that owns the ephemerals in /d. Returns the clients that watch /d with the given addWatch mode.
    /// </summary>
    private static TestClient[] EndSession(Limits limits, int mode)
    {
        var world = new FrontWorld(limits: limits);
        var owner = world.Client();
        owner.Call(RequestFrames.Create(1, "/d"));
        for (var i = 0; i < Ephemerals; i++)
            Assert.Equal(ErrorCode.Ok, owner.Call(RequestFrames.Create(1, PathOf(i), flags: 1)).Error);
        TestClient[] watchers = [.. Enumerable.Range(0, Watchers).Select(_ => Watcher(mode))];
        if (mode == Persistent)
            Watcher(Recursive);   // makes the server encode deletion events between the child events
        owner.Call(RequestFrames.Close(1));
        return watchers;

        TestClient Watcher(int ofMode)
        {
            var client = world.Client();
            Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.PathInt(1, OpCode.AddWatch, "/d", ofMode)).Error);
            return client;
        }
    }
}
