namespace Quorate.Simulation.Histories;

/// <summary>
/// The history of all clients in true time: requests, replies, watch events and session changes, in the order in which the clients observe
/// them. Each item is passed to the checkers immediately, and is also kept for diagrams and for checkers that need the whole history.
/// </summary>
/// <remarks>
/// Checkers use the order of the calls as real-time order: an operation returned before another was called if its <see cref="Return"/>
/// precedes the other's <see cref="Call"/>. Pings and setWatches are operations like all others.
/// </remarks>
internal sealed class History(params IReadOnlyList<HistoryChecker> checkers)
{
    private readonly List<HistoryChecker> _checkers = [.. checkers];
    private readonly List<Operation> _operations = [];
    private readonly List<ObservedEvent> _watches = [];
    private readonly List<ObservedSession> _sessions = [];

    /// <summary>All operations in the order of their calls.</summary>
    public IReadOnlyList<Operation> Operations => _operations;

    /// <summary>The operations that are still waiting for a reply.</summary>
    public HashSet<Operation> Open { get; } = [];

    /// <summary>All watch events that clients received.</summary>
    public IReadOnlyList<ObservedEvent> Watches => _watches;

    /// <summary>All session changes that clients noticed.</summary>
    public IReadOnlyList<ObservedSession> Sessions => _sessions;

    /// <summary>Adds further checkers, for simulations that need more than the standard set.</summary>
    public void Add(IEnumerable<HistoryChecker> further) => _checkers.AddRange(further);

    /// <summary>Records a new operation of a client.</summary>
    public Operation Call(TrueTime now, int client, Request request)
    {
        var operation = new Operation(_operations.Count, client, request, now);
        _operations.Add(operation);
        Open.Add(operation);
        foreach (var checker in _checkers)
            checker.Called(operation);
        return operation;
    }

    /// <summary>
    /// Records that an operation was sent. A connection's operations must be recorded in the order in which they were sent.
    /// </summary>
    public void Send(TrueTime now, Operation operation, SessionId session, int connection, ServerId server)
    {
        (operation.Sent, operation.Session, operation.Connection, operation.Server) = (now, session, connection, server);
        foreach (var checker in _checkers)
            checker.Sent(operation);
    }

    public void Return(TrueTime now, Operation operation, Answer answer, bool isReadOnly = false)
    {
        Open.Remove(operation);
        operation.IsReadOnly = isReadOnly;
        (operation.Outcome, operation.Answer, operation.Returned) = (OperationOutcome.Answered, answer, now);
        foreach (var checker in _checkers)
            checker.Returned(operation);
    }

    /// <summary>Records that an operation will not get a reply.</summary>
    public void Lose(TrueTime now, Operation operation)
    {
        Open.Remove(operation);
        (operation.Outcome, operation.Returned) = (OperationOutcome.Unknown, now);
        foreach (var checker in _checkers)
            checker.Returned(operation);
    }

    public void Observe(ObservedEvent seen)
    {
        _watches.Add(seen);
        foreach (var checker in _checkers)
            checker.Observed(seen);
    }

    /// <summary>
    /// Records a session change. Record a disconnection only after calling <c>Lose</c> for the operations that were in flight.
    /// </summary>
    public void Observe(ObservedSession seen)
    {
        _sessions.Add(seen);
        foreach (var checker in _checkers)
            checker.Observed(seen);
    }
}
