using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Allocation;

/// <summary>Tests that a warmed-up server allocates no memory while it parses a request, flushes it to the log and replies.</summary>
public class ServerAllocationTests
{
    [Theory]
    [InlineData("get")]
    [InlineData("get with watch")]
    [InlineData("exists")]
    [InlineData("children")]
    [InlineData("set")]
    [InlineData("create and delete")]
    [InlineData("ephemeral and delete")]
    [InlineData("sequential")]
    [InlineData("multi")]
    [InlineData("failing multi")]
    [InlineData("ping")]
    [InlineData("sync")]
    [InlineData("all in one segment")]
    [InlineData("watched set")]
    public void A_request_allocates_nothing(string what)
    {
        var load = new Load(Frames(what));
        // JIT recompilation can add allocations to individual measurements. A request that allocates would do so in all of them, so one
        // measurement of zero is enough.
        var bytes = Enumerable.Range(0, 6).Select(_ => load.BytesOf(rounds: 1500)).ToArray();
        Assert.Contains(0, bytes[1..]);
    }

    private static byte[][] Frames(string what) => what switch
    {
        "get" => [RequestFrames.Read(1, OpCode.GetData, "/a")],
        "get with watch" => [RequestFrames.Read(1, OpCode.GetData, "/a", watch: true)],
        "exists" => [RequestFrames.Read(1, OpCode.Exists, "/a"), RequestFrames.Read(2, OpCode.Exists, "/missing")],
        "children" => [RequestFrames.Read(1, OpCode.GetChildren, "/"), RequestFrames.Read(2, OpCode.GetChildren2, "/")],
        "set" => [RequestFrames.SetData(1, "/a", "some data"), RequestFrames.SetData(2, "/a", "other")],
        "create and delete" => [RequestFrames.Create(1, "/b", "data"), RequestFrames.Delete(2, "/b")],
        "ephemeral and delete" => [RequestFrames.Create(1, "/e", "data", flags: 1), RequestFrames.Delete(2, "/e")],
        "sequential" => [RequestFrames.Create(1, "/s/x", "data", flags: 2), RequestFrames.Delete(2, "/missing")],
        "multi" => [Multi(1, "/a"), Multi(2, "/a")],
        "failing multi" => [Multi(1, "/missing")],
        "ping" => [RequestFrames.Ping],
        "sync" => [RequestFrames.Path(1, OpCode.Sync, "/a")],
        "watched set" => [RequestFrames.Read(1, OpCode.GetData, "/a", watch: true), RequestFrames.SetData(2, "/a", "x")],
        _ =>
        [
            RequestFrames.Read(1, OpCode.GetData, "/a"), RequestFrames.SetData(2, "/a", "x"), RequestFrames.Read(3, OpCode.Exists, "/a"),
            RequestFrames.Path(4, OpCode.Sync, "/a"),
            RequestFrames.Ping, RequestFrames.SetData(5, "/a", "y"), RequestFrames.Read(6, OpCode.GetData, "/a"),
        ],
    };

    private static byte[] Multi(int xid, string path) => RequestFrames.Request(xid, OpCode.Multi, w =>
        MultiOperations.Write(
            w, [MultiOperations.Set("/a", "from a multi"), MultiOperations.Set("/a", "again"), MultiOperations.Set(path, "and again")]));

    /// <summary>
    /// A test harness that sends requests to a server repeatedly. It only counts the reply bytes, and completes each disk request in the
    /// next batch.
    /// </summary>
    private sealed class Load
    {
        private const int Clients = 4;

        private readonly byte[][] _frames;
        private readonly Queue<DiskTicket> _disk = new(1024);
        private readonly Driver<Ports> _driver;
        private ClockReading _now = new(new(TimeSpan.TicksPerHour), new(1_700_000_000_000));
        private long _replies;

        private readonly struct Ports(Load load) : IPorts
        {
            public void Send(ServerId to, ReadOnlySpan<byte> frame) { }
            public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => load._replies += frames.Length;
            public void Close(ConnectionId connection) => Assert.Fail("the server has closed a connection");
            public void Throttle(ConnectionId connection, bool isThrottled) { }
            public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => load._disk.Enqueue(request.Ticket);
        }

        public Load(byte[][] frames)
        {
            _frames = frames;
            // Small limits, so that all buffers reach their final size during the warm-up. No snapshot is taken during the measurement.
            var settings = new Settings
            {
                SegmentBytes = 1L << 40,
                SnapshotEveryEntries = int.MaxValue,
                SnapshotEveryBytes = long.MaxValue,
            };
            var limits = new Limits { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12, FrameBytes = 64 << 10, Znodes = 1000 };
            _driver = new(new(settings, limits, seed: 5, NullTrace.Instance), new(this));
            Deliver(InputKind.Tick, 0, default);
            Settle();
            for (ulong client = 1; client <= Clients; client++)
            {
                Deliver(InputKind.ClientOpened, client, RequestFrames.Origin("10.0.0.1", port: 1));
                Deliver(InputKind.ClientFrame, client, RequestFrames.Connect(timeout: 40_000));
            }
            Settle();
            Deliver(InputKind.ClientFrame, 1, RequestFrames.Create(1, "/a", "data"));
            Deliver(InputKind.ClientFrame, 1, RequestFrames.Create(2, "/s", ""));
            for (var i = 0; i < 20; i++)
                Deliver(InputKind.ClientFrame, 1, RequestFrames.Create(3 + i, $"/child{i}", "data"));
            Settle();
            Assert.Equal(ServerState.Serving, _driver.Server.State);
            Assert.Equal(26, _driver.Server.ZnodeCount);
        }

        public long BytesOf(int rounds)
        {
            var (before, replies) = (GC.GetAllocatedBytesForCurrentThread(), _replies);
            for (var round = 0; round < rounds; round++)
                Round();
            var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            Assert.True(_replies - replies >= (long)rounds * Clients * _frames.Length * 20);
            return allocated;
        }

        private void Round()
        {
            _now = new(_now.Instant + TimeSpan.FromMilliseconds(1), new(_now.Wall.Milliseconds + 1));
            foreach (var frame in _frames)
                for (ulong client = 1; client <= Clients; client++)
                    Deliver(InputKind.ClientFrame, client, frame);
            Settle();
        }

        private void Settle()
        {
            _driver.EndBatch();
            while (_disk.Count > 0)
            {
                while (_disk.TryDequeue(out var ticket))
                    Deliver(InputKind.DiskDone, ticket.Value, default);
                _driver.EndBatch();
            }
        }

        // Disk completions carry no data, so the server sees an empty data directory at startup and creates a new cluster.
        private void Deliver(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes) =>
            _driver.Deliver(new() { Now = _now, Kind = kind, Subject = subject, Bytes = bytes });
    }
}
