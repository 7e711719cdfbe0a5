using Quorate.Kernel;

namespace Quorate.Tests.Kits;

/// <summary>
/// The base class of test hosts that run a real server and driver in virtual time. A subclass supplies the clock and the disk, and decides
/// when inputs arrive.
/// </summary>
/// <remarks>By default, the handlers for network effects fail the test. A subclass overrides the ones that it expects.</remarks>
internal abstract class TestHost
{
    private const int CheckedItemsPerBatch = 64;

    private Driver<Ports>? _driver;
    private long _uncheckedBatches;

    public bool IsUp => _driver is not null;

    public Server Server => Driver.Server;

    /// <summary>The current virtual time, with which the next input is stamped.</summary>
    public abstract ClockReading Now { get; }

    /// <summary>The size in bytes of the effects that the driver has buffered.</summary>
    protected int EffectBytes => Driver.EffectBytes;

    private Driver<Ports> Driver => _driver ?? throw new InvalidOperationException("The server is down.");

    /// <summary>Delivers an input to the server. Some of its effects may not be performed until the batch ends.</summary>
    public void Deliver(InputKind kind, ulong subject, ReadOnlySpan<byte> bytes, DiskOutcome outcome = DiskOutcome.Done) =>
        Driver.Deliver(new() { Now = Now, Kind = kind, Subject = subject, Bytes = bytes, Outcome = outcome });

    /// <summary>
    /// Ends the batch and checks the server's invariants. The cost of the check grows with the server's state, so it runs after every batch
    /// while the state is small, and less often when it is large.
    /// </summary>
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

    /// <summary>Simulates a process start with the given server, discarding the previous server if there is one.</summary>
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
