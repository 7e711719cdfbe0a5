using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Frontend;

public class ConnectionsTests
{
    private const int Many = 40_000;

    private readonly WatchTable _watches = new(hashKey: 1);
    private readonly Connections _connections;

    public ConnectionsTests() => _connections = new(new(), new(), _watches, new(), NullTrace.Instance);

    /// <summary>Removing a million watches in one batch would stall all other clients.</summary>
    [Fact]
    public void The_watches_of_a_closed_connection_are_removed_over_several_batches()
    {
        var greedy = Open(1);
        for (var i = 0; i < Many; i++)
            _watches.Set(greedy.Slot, Encoding.UTF8.GetBytes($"/{i}"), WatchKinds.Data);
        _connections.Closed(greedy.Id);
        Assert.Equal(0, _connections.Count);
        Assert.True(_connections.HasUnusedWatches);
        var next = Open(2);
        Assert.NotEqual(greedy.Slot, next.Slot);   // The closed connection's slot still has watches, so it must not be reused yet.
        Assert.Equal(0, _watches.CountOf(next.Slot));

        var batches = 0;
        for (int before = _watches.Count, now; _connections.HasUnusedWatches; before = now, batches++)
        {
            _connections.BeginBatch();
            now = _watches.Count;
            Assert.InRange(before - now, 1, Many / 2);
        }
        Assert.InRange(batches, 1, 10);
        Assert.Equal(0, _watches.Count);
        Assert.Equal(greedy.Slot, Open(3).Slot);
    }

    [Fact]
    public void Connections_that_close_together_share_the_watch_removal_budget_of_a_batch()
    {
        var closing = Enumerable.Range(1, 100).Select(i => Open((ulong)i)).ToArray();
        foreach (var connection in closing)
            for (var i = 0; i < Many / 100; i++)
                _watches.Set(connection.Slot, Encoding.UTF8.GetBytes($"/{i}"), WatchKinds.Data);
        foreach (var connection in closing)
            _connections.Closed(connection.Id);
        Assert.InRange(_watches.Count, Many / 2, Many - 1);
        Assert.Equal(0, _connections.Count);
    }

    [Fact]
    public void An_idle_server_removes_all_watches_of_a_closed_connection()
    {
        var world = SoloWorld.Serving();
        var client = world.Client();
        for (var i = 0; i < 2 * Many; i++)
            client.Exists($"/{i}", watch: true);
        client.SendAll();
        Assert.Equal(2 * Many, world.Server.Admin.WatchCount);
        world.Close(client);
        Assert.Equal(0, world.Server.Admin.WatchCount);
    }

    [Fact]
    public void Watch_memory_is_released_after_many_connections_watched_one_path()
    {
        for (var slot = 0; slot < Many; slot++)
            _watches.Set(slot, "/shared"u8, WatchKinds.Data);
        var peak = _watches.RetainedBytes;
        for (var slot = 1; slot < Many; slot++)
            _watches.RemoveAll(slot, int.MaxValue);
        while (_watches.CanShrink)
            _watches.Shrink();
        Assert.InRange(_watches.RetainedBytes, 0, peak / 2);
    }

    [Fact]
    public void The_server_releases_the_watch_slots_of_a_closed_connection_and_keeps_the_other_watches()
    {
        var world = new FrontWorld(limits: new() { ClientBytes = 8 << 20, FrameBytes = 64 << 10 });
        var (greedy, other) = (world.Client(), world.Client());
        greedy.Call(RequestFrames.SetWatches(0, [], [.. Enumerable.Range(0, 4000).Select(static i => $"/{i}")], []));
        other.Call(RequestFrames.SetWatches(0, [], ["/kept"], []));
        world.Close(greedy);
        Assert.True(world.Front.Budget.HasSlotsToRelease);

        for (var batch = 0; batch < 100; batch++)
            world.Front.Budget.BeginBatch();
        Assert.False(world.Front.HasUnusedWatches);
        Assert.EndsWith(" /kept", other.Call(RequestFrames.Create(1, "/kept")).Event, StringComparison.Ordinal);
    }

    [Fact]
    public void The_address_of_a_writer_is_logged_when_it_connects_and_when_it_closes_its_session()
    {
        var world = new SoloWorld { SessionLog = [] }.Start();
        var session = world.Client().Create("/a").CloseSession().SendAll().Session;
        Assert.Equal([$"{session} connected from 10.0.0.1:4711", $"{session} disconnected from 10.0.0.1:4711"], world.SessionLog);
    }

    private Connection Open(ulong id) => _connections.Open(new(id), [], Instant.Never)!;
}
