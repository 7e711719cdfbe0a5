using Quorate.Kernel;

namespace Quorate.Bench;

/// <summary>
/// A stand-in for the network and the disk in benchmarks. It counts and discards replies, and queues each disk request for the benchmark to
/// complete.
/// </summary>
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

/// <summary>Adapts <see cref="NullWorld"/> to <c>IPorts</c>. It is a separate type because the driver requires a struct.</summary>
internal readonly struct NullPorts(NullWorld world) : IPorts
{
    public void Send(ServerId to, ReadOnlySpan<byte> frame) => Invariant.Broken("an ensemble of one has no peers");

    public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => world.Reply(frames);

    public void Close(ConnectionId connection) => world.Close();

    public void Throttle(ConnectionId connection, bool isThrottled) => Invariant.Broken("a client of the benchmark was throttled");

    public void Disk(in Effect request, ReadOnlySpan<byte> bytes) => world.Begin(request.Ticket);
}
