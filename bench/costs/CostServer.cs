using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Simulation.Costs;

/// <summary>
/// A harness that runs a standalone server for cost measurements. Disk writes are discarded, and replies are only counted.
/// </summary>
internal sealed class CostServer
{
    private readonly Driver<Ports> _driver;
    private readonly Queue<(InputKind Kind, ulong Subject)> _completions = new();
    private readonly Arena _frame = new();
    private readonly ClockReading _now = new(Instant.Origin, new(1_700_000_000_000));
    private ulong _connections;

    private readonly struct Ports(CostServer server) : IPorts
    {
        public void Send(ServerId to, ReadOnlySpan<byte> frame) => throw new InvalidOperationException("A single server has no peers.");

        public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => server.Traffic += frames.Length;

        public void Close(ConnectionId connection) => server._completions.Enqueue((InputKind.ClientClosed, connection.Value));

        // No throttling is needed, because each client sends one request at a time.
        public void Throttle(ConnectionId connection, bool isThrottled) { }

        public void Disk(in Effect request, ReadOnlySpan<byte> bytes) =>
            server._completions.Enqueue((InputKind.DiskDone, request.Ticket.Value));
    }

    public CostServer(Limits limits)
    {
        // Disable snapshots. Their cost is amortized over the preceding log, and must not be charged to the measured request.
        var settings = new Settings { EnforceQuota = true, SnapshotEveryEntries = int.MaxValue, SnapshotEveryBytes = long.MaxValue };
        // Lift the write window, which limits the writes in flight. That is the worst case, which a server with a fast disk reaches.
        var unwindowed = limits with { WriteWindowFloor = int.MaxValue };
        _driver = new(new(settings, unwindowed, seed: 1, NullTrace.Instance), new(this));
        Deliver(InputKind.Tick, 0, []);
    }

    public Server Server => _driver.Server;

    /// <summary>The bytes that clients have sent and received.</summary>
    public long Traffic { get; private set; }

    /// <summary>Opens a connection with a session.</summary>
    public ulong Connect(ReadOnlySpan<byte> address)
    {
        _frame.Clear();
        ClientOrigin.Write(_frame, address, address);
        Deliver(InputKind.ClientOpened, ++_connections, _frame.Written);
        Send(_connections, static writer =>
        {
            writer.Int(0);
            writer.Long(0);
            writer.Int(30_000);
            writer.Long(0);
            writer.Buffer(new byte[ConnectResponse.PasswordLength]);
        });
        return _connections;
    }

    /// <summary>Sends a request, and runs the server until it is idle. A frame above the default limit is not sent.</summary>
    public void Request(ulong connection, OpCode op, Action<JuteWriter> record) => Send(connection, writer =>
    {
        new RequestHeader(1, op).Write(writer);
        record(writer);
    });

    private void Send(ulong connection, Action<JuteWriter> frame)
    {
        const int frameBytes = 0xfffff;
        _frame.Clear();
        frame(new(_frame));
        Traffic += sizeof(int) + _frame.Length;
        if (_frame.Length <= frameBytes)
            Deliver(InputKind.ClientFrame, connection, _frame.Written);
    }

    private void Deliver(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes)
    {
        _driver.Deliver(new() { Now = _now, Kind = kind, Subject = subject, Bytes = bytes });
        for (_driver.EndBatch(); _completions.Count > 0 || Server.NextDeadline <= _now.Instant; _driver.EndBatch())
        {
            (kind, subject) = _completions.TryDequeue(out var completion) ? completion : (InputKind.Tick, 0);
            _driver.Deliver(new() { Now = _now, Kind = kind, Subject = subject });
        }
    }
}
