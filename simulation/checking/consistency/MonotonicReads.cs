namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of monotonic reads: the zxids in the replies of a session never decrease, whichever members it connects to. On each
/// connection, a watch event precedes all replies at or after its zxid.
/// </summary>
internal sealed class MonotonicReads : HistoryChecker
{
    private readonly Dictionary<SessionId, Zxid> _replies = [];
    private readonly Dictionary<(int Client, int Connection), Zxid> _connections = [];
    private readonly Dictionary<(int Client, int Connection), Zxid> _events = [];

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (operation.Answer is not { } answer || answer.Zxid <= Zxid.Zero)
            return;
        var connection = (operation.Client, operation.Connection);
        var before = _replies.GetValueOrDefault(operation.Session);
        if (answer.Zxid < before)
            Report($"The reply to {operation} shows zxid {answer.Zxid}; the session had seen {before} in a reply.");
        if (answer.Zxid < _events.GetValueOrDefault(connection))
            Report($"The reply to {operation} shows zxid {answer.Zxid}; an event at {_events[connection]} had come before it.");
        _replies[operation.Session] = answer.Zxid;
        _connections[connection] = answer.Zxid;
    }

    /// <inheritdoc/>
    public override void Observed(ObservedEvent seen)
    {
        if (seen.Zxid == ObservedEvent.CaughtUp)
            return;
        var connection = (seen.Client, seen.Connection);
        if (seen.Zxid <= _connections.GetValueOrDefault(connection))
            Report($"{seen} came after a reply at {_connections[connection]}.");
        if (seen.Zxid < _events.GetValueOrDefault(connection))
            Report($"{seen} came after an event at {_events[connection]}.");
        _events[connection] = seen.Zxid;
    }
}
