namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the identities in log entries, which the model uses for ACL checks. A write must carry every identity that its connection had
/// authenticated before the request, and only identities that it had authenticated before the reply.
/// </summary>
internal sealed class WriteIdentities(CommittedHistory history, ServiceRules rules) : CommittedHistoryChecker(history)
{
    private readonly ConnectionIdentities _identities = new(rules);
    private readonly Dictionary<Operation, int> _provenBefore = [];

    /// <inheritdoc/>
    public override void Sent(Operation operation)
    {
        if (operation.Request is { IsWrite: true, Op: not (OpCode.Reconfig or OpCode.CloseSession) })
            _provenBefore[operation] = _identities.Of(operation.Client, operation.Connection).Length;
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        var isWrite = _provenBefore.Remove(operation, out var least);
        if (operation.Answer is not { } answer || _identities.Apply(operation) is not null || !isWrite || operation.IsLocal
            || CommittedHistory.Find(answer.Zxid)?.ProvenIdentities is not { } logged)
            return;
        var proven = _identities.Of(operation.Client, operation.Connection);
        if (logged.Count < least || !logged.SequenceEqual(proven.Length > logged.Count ? proven[..logged.Count] : proven))
            Report($"{operation} was applied with [{string.Join(", ", logged)}]. Its connection has [{string.Join(", ", proven)}].");
    }
}
