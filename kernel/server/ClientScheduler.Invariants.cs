namespace Quorate.Kernel;

public sealed partial class ClientScheduler<TPorts>
{
    /// <summary>Checks the queues between two batches.</summary>
    /// <param name="connections">All connections whose close event has not been delivered, in any order.</param>
    internal void CheckInvariants(IEnumerable<ScheduledConnection> connections)
    {
        var queuedBytes = 0L;
        var scheduled = 0;
        foreach (var connection in connections)
        {
            foreach (var (_, buffer, _) in connection.Waiting)
                queuedBytes += buffer?.Length ?? 0;
            scheduled += connection.IsScheduled ? 1 : 0;
            if (connection.Waiting.Count == 0)
                Invariant.Holds(connection.Position == 0 && !connection.IsPausedForTotal && !connection.IsScheduled);
            else if (connection.HasDeliveredFirst)
                Invariant.Holds(connection.IsScheduled || MustWait(connection));
        }
        Invariant.Holds(queuedBytes == _queuedBytes);
        Invariant.Holds(scheduled == _scheduled.Count);
        Invariant.Holds(_authPacket.Length == 0);
    }
}
