using Quorate.Kernel;

namespace Quorate.Bench;

/// <summary>Discards everything that is sent. Disk requests succeed when the driver polls for them.</summary>
internal sealed class NullWorld
{
    private readonly Queue<DiskTicket> _done = new(64);

    public long Replies { get; private set; }
    public long ReplyBytes { get; private set; }
    public long ClosedByServer { get; private set; }

    public void Reply(ReadOnlySpan<byte> frames)
    {
        Replies++;
        ReplyBytes += frames.Length;
    }

    /// <summary>Counts a connection that the server closed. Benchmarks expect this only when they close a session.</summary>
    public void Close() => ClosedByServer++;

    public void Begin(DiskTicket ticket) => _done.Enqueue(ticket);

    public bool HasDone => _done.Count > 0;

    public bool TryTakeDone(out DiskTicket ticket) => _done.TryDequeue(out ticket);
}

/// <summary>The ports to <see cref="NullWorld"/>. The driver needs a struct.</summary>
internal readonly struct NullPorts(NullWorld world) : IPorts
{
    public void Send(ServerId to, ReadOnlySpan<byte> frame) => Invariant.Broken("an ensemble of one has no peers");

    public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => world.Reply(frames);

    public void Close(ConnectionId connection) => world.Close();

    public void Throttle(ConnectionId connection, bool isThrottled) => Invariant.Broken("a client of the benchmark was throttled");

    public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => world.Begin(request.Ticket);
}
