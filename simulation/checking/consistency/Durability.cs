namespace Quorate.Simulation.Checking;

/// <summary>Checks that each acknowledged write is in the committed history, with the client's request and the zxid of the reply.</summary>
/// <remarks>Other checkers make sure that the history is never rewritten, and that all members apply it.</remarks>
internal sealed class Durability(CommittedHistory history) : CommittedHistoryChecker(history)
{
    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        // Skip requests that are rejected without a log entry: their replies carry the server's current zxid, which belongs to another
        // entry.
        if (!operation.Request.IsWrite || operation.Request is Request.Reconfig || operation.Answer is not { } answer
            || answer.Error == ErrorCode.ThrottledOp || operation.IsLocal)
            return;
        if (CommittedHistory.Find(answer.Zxid) is not { } entry)
            Report($"{operation} was acknowledged at zxid {answer.Zxid}, which no entry has.");
        else if (entry.Session != operation.Session || entry.Request is null || !entry.Request.IsSame(operation.Request))
            Report($"{operation} was acknowledged at zxid {answer.Zxid}, which belongs to {entry}.");
        else if (entry.Answer != answer.Error)
            Report($"{operation} returned {answer.Error} at zxid {answer.Zxid}, but {entry} returned {entry.Answer}.");
    }
}
