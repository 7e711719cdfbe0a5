namespace Quorate.Kernel.Frontend;

internal sealed partial class ReadsWaitingForMemory
{
    public void CheckInvariants() =>
        Invariant.Holds(CheckAndCount(_usual) + CheckAndCount(_long) == connections.CountWhere(static it => it.MemoryWait.IsWaiting));

    private int CheckAndCount(Ring<(Connection Connection, long Bytes)> queue)
    {
        var waiting = 0;
        foreach (var (connection, bytes) in queue.Uncounted)
        {
            Invariant.Holds(bytes > SmallBytes && (bytes > limits.FrameBytes) == (queue == _long));
            if (connection.IsGone)
                continue;
            waiting++;
            Invariant.Holds(connection.MemoryWait.IsWaiting && connection.Requests is { Count: > 0, Proposed: 0 });
        }
        return waiting;
    }
}
