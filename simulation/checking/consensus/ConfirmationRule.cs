namespace Quorate.Simulation.Checking;

/// <summary>Checks that a ping or a sync succeeds only if a majority has confirmed the leader's term after the request was sent.</summary>
/// <remarks>
/// Any two majorities overlap, so this proves that no later leader was elected before the request. A majority confirms the term by
/// responding to the leader. Alternatively, the majority consists of just the leader and the client's own member, whose touch report
/// carries its term. Touch reports of other members prove nothing for this request. A reply does not say under which membership it was
/// confirmed, so the checker accepts any membership that a leader has used since the request.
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
