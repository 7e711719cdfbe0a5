using Quorate.Kernel;

namespace Quorate.Tests.Kits;

/// <summary>
/// The host of a real server and driver in virtual time. A subclass has the clock and the disk, and decides when inputs arrive.
/// </summary>
/// <remarks>An effect fails the test unless the subclass overrides its method.</remarks>
internal abstract class TestHost
{
    private const int CheckedItemsPerBatch = 64;

    private Driver<Ports>? _driver;
    private long _uncheckedBatches;

    public bool IsUp => _driver is not null;

    public Server Server => Driver.Server;

    /// <summary>The time of the next input.</summary>
    public abstract ClockReading Now { get; }

    /// <summary>The bytes of the effects that the driver has collected.</summary>
    protected int EffectBytes => Driver.EffectBytes;

    private Driver<Ports> Driver => _driver ?? throw new InvalidOperationException("The server is down.");

    /// <summary>Delivers an input. Its effects are complete only at the end of the batch.</summary>
    public void Deliver(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes, DiskOutcome outcome = DiskOutcome.Done) =>
        Driver.Deliver(new() { Now = Now, Kind = kind, Subject = subject, Bytes = bytes, Outcome = outcome });

    /// <summary>Ends the batch, and checks the server's invariants: a small state after each batch, a large one less often.</summary>
    protected void EndBatch()
    {
        var server = Server;
        Driver.EndBatch();
        _uncheckedBatches++;
        if (_uncheckedBatches * CheckedItemsPerBatch < server.CheckedItems)
            return;
        _uncheckedBatches = 0;
        server.CheckInvariants();
    }

    /// <summary>Runs a batch with a single input.</summary>
    protected void RunBatch(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes, DiskOutcome outcome = DiskOutcome.Done)
    {
        Deliver(kind, subject, bytes, outcome);
        EndBatch();
    }

    /// <summary>Replaces the process by a new process with this server.</summary>
    protected void StartProcess(Server server) => _driver = new(server, new(this));

    protected void EndProcess() => _driver = null;

    protected abstract void RequestDisk(in Effect request, ReadOnlySpan<byte> bytes);

    protected virtual void Send(ServerId to, ReadOnlySpan<byte> frame) => Assert.Fail("There is no other member.");

    protected virtual void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => Assert.Fail("There is no client.");

    protected virtual void CloseConnection(ConnectionId connection) => Assert.Fail("There is no client.");

    protected virtual void Throttle(ConnectionId connection, bool isThrottled) => Assert.Fail("There is no client.");

    private readonly struct Ports(TestHost host) : IPorts
    {
        public void Send(ServerId to, ReadOnlySpan<byte> frame) => host.Send(to, frame);
        public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => host.Reply(to, frames);
        public void Close(ConnectionId connection) => host.CloseConnection(connection);
        public void Throttle(ConnectionId connection, bool isThrottled) => host.Throttle(connection, isThrottled);
        public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => host.RequestDisk(request, bytes);
    }
}
