namespace Quorate.Kernel.Frontend;

/// <summary>A fair queue of the connections that are waiting to propose. Each makes one proposal per turn, in arrival order.</summary>
/// <remarks>
/// While any connection is waiting, all others must queue behind it. Free log space therefore goes to the connection that has waited
/// longest, not to the one whose request was just answered. While the <see cref="WriteWindow"/> is full, bulk writers (connections with
/// many outstanding requests) keep their places, and other connections overtake them.
/// </remarks>
internal sealed partial class ConnectionsWaitingToPropose(IProposer proposer, Throttle throttle, WriteWindow window)
{
    private readonly Ring<(Connection Connection, ulong Arrival)> _light = new(int.MaxValue), _bulk = new(int.MaxValue);
    private ulong _arrivals;

    /// <summary>Whether a connection can take the next turn. Bulk writers cannot while the write window is full.</summary>
    public bool HasNext => _light.Count > 0 || HasAdmittedBulk;

    /// <summary>
    /// Whether a connection may propose without queueing: no other connection is ready to take a turn, and Raft accepts proposals.
    /// </summary>
    public bool MayProposeAtOnce => !HasNext && proposer.MayPropose;

    /// <summary>Whether any bulk writer (a connection with many outstanding requests) is waiting to propose.</summary>
    public bool HasBulk => _bulk.Count > 0;

    private bool HasAdmittedBulk => HasBulk && window.HasRoom;

    /// <summary>Returns whether a connection may propose a write immediately. A bulk writer also needs space in the write window.</summary>
    public bool MayWriteAtOnce(Connection connection) => (window.HasRoom || window.IsLight(connection)) && MayProposeAtOnce;

    /// <summary>Queues a connection.</summary>
    public void Enqueue(Connection connection, Effects effects)
    {
        if (connection.ProposalWait.IsWaiting)
            return;
        var queue = window.IsLight(connection) ? _light : _bulk;
        while (queue.Count > 0 && (queue[0].Connection.IsGone || !queue[0].Connection.ProposalWait.IsWaiting))
            queue.Dequeue();   // Drop stale entries here, because nothing drains the queue while there is no leader.
        connection.ProposalWait.Begin();
        queue.Enqueue((connection, ++_arrivals));
        ThrottleIfNecessary(connection, effects);
    }

    /// <summary>
    /// Stops reading from a waiting connection until it has proposed. An established connection that is not a bulk writer is still read, so
    /// that its pings get through.
    /// </summary>
    public void ThrottleIfNecessary(Connection connection, Effects effects)
    {
        if (connection.State != ConnectionState.Established || !window.IsLight(connection))
            throttle.AddReason(connection, ThrottleReasons.CannotPropose, effects);
    }

    /// <summary>Takes the connection that has waited longest; returns false if none waits.</summary>
    public bool TryTake(out Connection connection)
    {
        while (HasNext)
        {
            var isBulkNext = HasAdmittedBulk && (_light.Count == 0 || _bulk[0].Arrival < _light[0].Arrival);
            (connection, _) = isBulkNext ? _bulk.Dequeue() : _light.Dequeue();
            connection.ProposalWait.End();
            if (!connection.IsGone)
                return true;
        }
        connection = null!;
        return false;
    }

    /// <summary>Ends the given connection's wait and resumes reading from it, because it no longer has anything to propose.</summary>
    public void Leave(Connection connection, Effects effects)
    {
        connection.ProposalWait.End();
        throttle.RemoveReason(connection, ThrottleReasons.CannotPropose, effects);
    }

    /// <summary>Resumes reading from a connection after its turn to propose, unless it has queued again for another proposal.</summary>
    public void Served(Connection connection, Effects effects)
    {
        if (!connection.ProposalWait.IsWaiting)
            throttle.RemoveReason(connection, ThrottleReasons.CannotPropose, effects);
    }

    /// <summary>Clears the queue, because all connections were closed.</summary>
    public void Clear()
    {
        _light.Clear();
        _bulk.Clear();
    }
}
