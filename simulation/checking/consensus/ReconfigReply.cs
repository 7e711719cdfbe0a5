namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of replies to reconfigs. The reply comes only when the joint membership has ended, so the operator may then stop the removed
/// servers.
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
