namespace Quorate.Simulation.Checking;

/// <summary>Checks that a ping or a sync is confirmed only if a majority has responded to a leader after the request was sent.</summary>
/// <remarks>
/// A reply does not tell which membership has confirmed it. So every membership counts that a leader has used in the meantime.
/// </remarks>
internal sealed class ConfirmationRule(HistoryCheckerSettings rules) : HistoryChecker
{
    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (operation is { Request.Op: OpCode.Ping or OpCode.Sync, Answer.Error: ErrorCode.Ok, IsLocal: false }
            && !rules.HasMajorityRespondedSince(operation.Sent))
            Report($"{operation} was confirmed, but no majority has responded to a leader since it was sent at {operation.Sent}.");
    }
}
