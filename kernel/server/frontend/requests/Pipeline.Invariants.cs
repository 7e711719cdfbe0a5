namespace Quorate.Kernel.Frontend;

internal sealed partial class Pipeline
{
    public void CheckInvariants()
    {
        _readWindow.CheckInvariants(connections);
        _waitingReads.CheckInvariants();
        var places = 0;
        foreach (var connection in _ready.Uncounted)
            places += connection.IsGone ? 0 : 1;
        Invariant.Holds(places == connections.Sum(static it => it.Requests.ReadyPlaces));
        Invariant.Holds(_records.Length <= RecordBytesMax);
        for (var slot = 0; slot < connections.Slots; slot++)
            if (connections[slot] is { } connection)
                CheckOldestRequest(connection);
    }

    public void CheckBaseline()
    {
        Invariant.Holds(_ready.Count == 0 && !AnyReadWaits && !ReadsAwaitMemory && _reconfigured is null);
        _records.CheckInvariants(neededBytes: 0);
    }

    /// <summary>
    /// Checks that the given connection is not stuck: if none of its requests is in progress, the oldest one must be waiting for a pong, a
    /// confirmation or flow control.
    /// </summary>
    private void CheckOldestRequest(Connection connection)
    {
        ref readonly var requests = ref connection.Requests;
        if (requests.Count == 0 || requests.Proposed > 0 || connection.Touch.IsRefused)
            return;
        ref readonly var oldest = ref requests.Peek(0);
        if (requests.AwaitsPong(oldest))
            return;
        if (oldest.Kind == RequestKind.Write)
            Invariant.Holds(connection.ProposalWait.IsWaiting);
        else if (touches.IsConfirmed(oldest.Number))
            Invariant.Holds(oldest.Kind == RequestKind.Read && !_readWindow.MayAdmit(connection));
    }
}
