namespace Quorate.Simulation.Checking;

/// <summary>Base class of checkers of client histories. A checker overrides the notifications that it needs.</summary>
internal abstract class HistoryChecker : Checker
{
    /// <summary>Called when a client issues an operation.</summary>
    public virtual void Called(Operation operation) { }

    /// <summary>Called when the operation is sent on a connection.</summary>
    public virtual void Sent(Operation operation) { }

    /// <summary>Called when an operation gets its reply, or can no longer get one; see <see cref="Operation.Outcome"/>.</summary>
    public virtual void Returned(Operation operation) { }

    /// <summary>Called when a client receives a watch event.</summary>
    public virtual void Observed(ObservedEvent seen) { }

    /// <summary>Called when a client learns about a change of its session.</summary>
    public virtual void Observed(ObservedSession seen) { }
}
