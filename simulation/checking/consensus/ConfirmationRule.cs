namespace Quorate.Simulation.Checking;

/// <summary>Checks that a ping or a sync is confirmed only if a majority has shown its term after the request was sent.</summary>
/// <remarks>
/// A later leader needs a vote from each majority, so it cannot have been elected before the request. A majority shows its term by
/// responses to a leader. Or it consists of the leader and the client's own member, which shows its term in a touch report. The reports of
/// other members prove nothing for the request. A reply does not tell which membership has confirmed it. So every membership counts that a
/// leader has used in the meantime.
/// </remarks>
internal sealed class ConfirmationRule(HistoryCheckerSettings rules) : HistoryChecker
{
    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (operation is not { Request.Op: OpCode.Ping or OpCode.Sync, Answer.Error: ErrorCode.Ok, IsLocal: false })
            return;
        if (!rules.HasReportedAsMajoritySince(operation.Server, operation.Sent) && !rules.HasMajorityRespondedSince(operation.Sent))
            Report($"{operation} was confirmed, but no majority has responded to a leader since it was sent at {operation.Sent}.");
    }
}
