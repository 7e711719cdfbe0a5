namespace Quorate.Kernel.Fronts;

/// <summary>The connections that wait to propose, in arrival order. Each can make one proposal before the next one follows.</summary>
/// <remarks>
/// While a connection waits, every other connection with a proposal joins the queue behind it. So free space goes to the connection that
/// has waited longest, not to the one whose request was just answered.
/// </remarks>
internal sealed class WaitingConnections(IProposer proposer, Throttle throttle)
{
    private readonly Ring<Connection> _connections = new(int.MaxValue);

    public bool IsEmpty => _connections.Count == 0;

    /// <summary>Whether a connection may propose at once: none waits, and consensus accepts proposals.</summary>
    public bool MayProposeAtOnce => IsEmpty && proposer.MayPropose;

    /// <summary>Queues a connection. The server does not read from it until it has proposed.</summary>
    public void Enqueue(Connection connection, Effects effects)
    {
        if (connection.AwaitsRoom)
            return;
        while (_connections.Count > 0 && (_connections[0].IsGone || !_connections[0].AwaitsRoom))
            _connections.Dequeue();   // without a leader they are not removed elsewhere
        connection.AwaitsRoom = true;
        _connections.Enqueue(connection);
        throttle.Hold(connection, HoldReasons.CannotPropose, effects);
    }

    /// <summary>Takes the connection that has waited longest; returns false if none waits.</summary>
    public bool TryTake(out Connection connection)
    {
        while (!IsEmpty)
        {
            connection = _connections.Dequeue();
            connection.AwaitsRoom = false;
            if (!connection.IsGone)
                return true;
        }
        connection = null!;
        return false;
    }

    /// <summary>Releases a connection that has nothing to propose any more.</summary>
    public void Leave(Connection connection, Effects effects)
    {
        connection.AwaitsRoom = false;
        throttle.Release(connection, HoldReasons.CannotPropose, effects);
    }

    /// <summary>Resumes reading from a connection that has made its proposals, unless it waits again.</summary>
    public void Served(Connection connection, Effects effects)
    {
        if (!connection.AwaitsRoom)
            throttle.Release(connection, HoldReasons.CannotPropose, effects);
    }

    /// <summary>Clears the queue, because all connections were closed.</summary>
    public void Clear() => _connections.Clear();
}
