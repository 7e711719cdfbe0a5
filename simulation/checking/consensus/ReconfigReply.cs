namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that a reconfig is acknowledged only after the joint membership has ended, so that the operator can safely stop the removed
/// servers as soon as the reply arrives.
/// </summary>
internal sealed class ReconfigReply(CommittedHistory history) : CommittedHistoryChecker(history)
{
    private SessionId _changing;

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (operation is { Request.Op: OpCode.Reconfig, Answer.Error: ErrorCode.Ok } && operation.Session == _changing)
            Report($"{operation} was answered before the end of the joint membership was committed.");
    }

    internal override void EntryCommitted(CommittedEntry entry)
    {
        if (entry is { Request.Op: OpCode.Reconfig, Answer: ErrorCode.Ok })
            _changing = entry.Session;
        else if (entry.Kind == CommandKind.Membership)
            _changing = SessionId.None;
    }
}
