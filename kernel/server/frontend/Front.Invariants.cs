namespace Quorate.Kernel.Frontend;

internal sealed partial class Front
{
    /// <summary>
    /// Checks the frontend's invariants. They hold at the end of a step, after <see cref="UpdateFlowControl"/> (docs/design/invariants.md).
    /// </summary>
    public void CheckInvariants()
    {
        Connections.CheckInvariants();
        _watchTable.CheckInvariants();
        _handshake.CheckInvariants();
        _throttle.CheckInvariants();
        _writeWindow.CheckInvariants();
        Pipeline.CheckInvariants();
        Budget.CheckInvariants();
        WaitingToPropose.CheckInvariants(Connections);
        Touches.CheckInvariants(Connections);
        TouchReports.CheckInvariants(Connections);
        for (var slot = 0; slot < Connections.Slots; slot++)
            if (Connections[slot] is { } connection)
                CheckSessionOf(connection);
    }

    public void CheckBaseline()
    {
        Connections.CheckBaseline();
        Invariant.Holds(_watchTable.Count == 0 && _watchTable.Bytes == 0 && !HasUnusedWatches);
        Invariant.Holds(!WaitingToPropose.HasNext && !WaitingToPropose.HasBulk);
        Invariant.Holds(!TouchReports.HasHeard && TouchReports.Outstanding == 0);
        Invariant.Holds(Budget.Host.Total == 0 && Budget.UnreadBytes == 0);
        Invariant.Holds(NextDeadline == Instant.Never);
        _handshake.CheckBaseline();
        _writeWindow.CheckBaseline();
        Pipeline.CheckBaseline();
        Touches.CheckBaseline();
        Expiry.CheckBaseline();
    }

    /// <summary>
    /// Checks that the given connection's session still exists and is still bound to it, and that a read-only connection exists only in
    /// read-only mode.
    /// </summary>
    private void CheckSessionOf(Connection connection)
    {
        Invariant.Holds(!connection.IsReadOnly || _readOnly.IsOffered);
        if (!connection.IsAttached)
            return;
        ref readonly var session = ref _context.Machine.Sessions.Peek(connection.Row);
        Invariant.Holds(session.Id == connection.Session && session.Attachment == connection.Attachment);
        Invariant.Holds(session.TimeoutMilliseconds == connection.TimeoutMilliseconds && session.Password == connection.Password);
        Invariant.Holds(session.NextSequence == connection.Requests.AppliedSequence + 1);
    }
}
