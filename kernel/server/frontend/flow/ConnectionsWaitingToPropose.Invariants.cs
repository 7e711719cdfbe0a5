namespace Quorate.Kernel.Frontend;

internal sealed partial class ConnectionsWaitingToPropose
{
    /// <summary>Checks that each waiting connection is queued once, in arrival order.</summary>
    public void CheckInvariants(Connections connections) =>
        Invariant.Holds(CheckAndCount(_light) + CheckAndCount(_bulk) == connections.CountWhere(static it => it.ProposalWait.IsWaiting));

    private int CheckAndCount(Ring<(Connection Connection, ulong Arrival)> queue)
    {
        var waiting = 0;
        var previous = 0UL;
        foreach (var (connection, arrival) in queue.Uncounted)
        {
            Invariant.Holds(previous < arrival && arrival <= _arrivals);
            previous = arrival;
            if (connection.IsGone || connection.IsReadOnly)
                continue;
            waiting++;
            Invariant.Holds(connection.ProposalWait.IsWaiting);
            if (connection.State != ConnectionState.Established)
                Invariant.Holds(connection.Throttle.Has(ThrottleReasons.CannotPropose));
            if (connection.IsAttached)
                Invariant.Holds(connection.Requests.Proposed < connection.Requests.Count);
        }
        return waiting;
    }
}
