namespace Quorate.Kernel.Frontend;

/// <summary>The connections that wait to propose, in arrival order. Each can make one proposal before the next follows.</summary>
/// <remarks>
/// While a connection waits, every other connection with a proposal joins the queue behind it. So free space goes to the connection that
/// has waited longest, not to the one whose request was just answered. While the <see cref="WriteWindow"/> is full, bulk writers keep their
/// places, and all others pass them.
/// </remarks>
internal sealed partial class ConnectionsWaitingToPropose(IProposer proposer, Throttle throttle, WriteWindow window)
{
    private readonly Ring<(Connection Connection, ulong Arrival)> _light = new(int.MaxValue), _bulk = new(int.MaxValue);
    private ulong _arrivals;

    /// <summary>Whether a connection can take the next turn. Bulk writers cannot while the write window is full.</summary>
    public bool HasNext => _light.Count > 0 || HasAdmittedBulk;

    /// <summary>Whether a connection may propose immediately: none waits, and consensus accepts proposals.</summary>
    public bool MayProposeAtOnce => !HasNext && proposer.MayPropose;

    /// <summary>Whether bulk writers wait.</summary>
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
            queue.Dequeue();   // without a leader, nothing else removes connections that have stopped waiting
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

    /// <summary>Releases a connection that has nothing to propose any more.</summary>
    public void Leave(Connection connection, Effects effects)
    {
        connection.ProposalWait.End();
        throttle.RemoveReason(connection, ThrottleReasons.CannotPropose, effects);
    }

    /// <summary>Resumes reading from a connection that has made its proposals, unless it waits again.</summary>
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
