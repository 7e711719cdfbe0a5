using System.Text;
using BenchmarkDotNet.Attributes;
using Quorate.Kernel;

namespace Quorate.Bench;

/// <summary>
/// Measures the whole kernel from request to reply, without sockets or a disk. That is an upper bound on a standalone server's throughput
/// on one core. Each batch has ten requests from each of fifty connections, and the reported time is per request.
/// </summary>
public class ServerBench
{
    private const int Clients = 50, Outstanding = 10, Leaves = 1000;

    private readonly NullWorld _world = new();
    private readonly byte[][] _gets = new byte[Leaves][], _sets = new byte[Leaves][];
    private Driver<NullPorts> _driver = null!;
    private ClockReading _now = new(Instant.Origin, new(1_700_000_000_000));
    private int _at;

    [GlobalSetup]
    public void Serve()
    {
        _driver = new(new(new(), new(), seed: 1, NullTrace.Instance), new(_world));
        Deliver(InputKind.Tick, 0, []);
        Settle();
        var origin = Frames.Bytes(static writer => ClientOrigin.Write(writer.Arena, "127.0.0.1:1"u8, "127.0.0.1"u8));
        for (ulong client = 1; client <= Clients; client++)
        {
            Deliver(InputKind.ClientOpened, client, origin);
            Deliver(InputKind.ClientFrame, client, Frames.Connect());
        }
        Settle();

        var data = new byte[BenchmarkTrees.DataBytes];
        for (var leaf = 0; leaf < Leaves; leaf++)
        {
            var path = Encoding.UTF8.GetBytes(Frames.Leaf(leaf));
            if (leaf % Frames.Fanout == 0)
                Create(Encoding.UTF8.GetBytes(Frames.Directory(leaf / Frames.Fanout)), data);
            Create(path, data);
            _gets[leaf] = Frames.Request(OpCode.GetData, writer => Frames.GetData(writer, path));
            _sets[leaf] = Frames.Request(OpCode.SetData, writer => Frames.SetData(writer, path, data));
        }
        Invariant.Holds(_driver.Server.State == ServerState.Serving);
    }

    [Benchmark(OperationsPerInvoke = Clients * Outstanding)]
    public long Get() => Batch(_gets, _gets);

    [Benchmark(OperationsPerInvoke = Clients * Outstanding)]
    public long Set() => Batch(_sets, _sets);

    /// <summary>Nine gets for each set. A get waits for earlier sets of its connection, as ZooKeeper requires.</summary>
    [Benchmark(OperationsPerInvoke = Clients * Outstanding)]
    public long NineGetsOneSet() => Batch(_gets, _sets);

    private long Batch(byte[][] most, byte[][] tenth)
    {
        for (var request = 0; request < Outstanding; request++)
            for (ulong client = 1; client <= Clients; client++)
                Deliver(InputKind.ClientFrame, client, (request == 0 ? tenth : most)[_at = (_at + 7) % Leaves]);
        Settle();
        return _world.ReplyBytes;
    }

    private void Create(byte[] path, byte[] data)
    {
        Deliver(InputKind.ClientFrame, 1, Frames.Request(OpCode.Create, writer => Frames.Create(writer, path, data)));
        Settle();
    }

    private void Deliver(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes) =>
        _driver.Deliver(new() { Now = _now, Kind = kind, Subject = subject, Bytes = bytes });

    /// <summary>Finishes the batch and the batches that its disk requests cause.</summary>
    private void Settle()
    {
        _driver.EndBatch();
        while (_world.TryTakeDone(out var ticket))
        {
            _now = new(_now.Instant + TimeSpan.FromMicroseconds(100), _now.Wall);
            do
                Deliver(InputKind.DiskDone, ticket.Value, []);
            while (_world.TryTakeDone(out ticket));
            _driver.EndBatch();
        }
    }
}
