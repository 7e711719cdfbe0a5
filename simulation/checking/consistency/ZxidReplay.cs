namespace Quorate.Simulation.Checking;

/// <summary>
/// The main consistency checker. Each reply carries a zxid, so there is no need to search for a linearization: the reply must match the
/// model at exactly that zxid, and the zxids that clients received before the call give a lower bound for it.
/// </summary>
/// <remarks>
/// A write must get a greater zxid than any that a client received before the call. A sync must return at least the greatest of those
/// zxids, and so must each read if reads are linearizable. This is the linearizability that ZooKeeper guarantees, checked in linear time,
/// and a violation names the exact operation. This checker trusts the zxids in replies; <see cref="WingGong"/> does not.
/// </remarks>
internal sealed class ZxidReplay(CommittedHistory history, bool readsAreLinearizable, ServiceRules rules)
    : CommittedHistoryChecker(history)
{
    private readonly Dictionary<Operation, Zxid> _lowestZxids = [];
    private readonly ConnectionIdentities _identities = new(rules);
    private Zxid _seen;

    /// <inheritdoc/>
    public override void Called(Operation operation)
    {
        if (IsOrdered(operation.Request))
            _lowestZxids[operation] = _seen;
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        var hasFloor = _lowestZxids.Remove(operation, out var lowest) && !operation.IsReadOnly;
        if (operation.Answer is not { } answer)
            return;
        if (ReplyWithoutZxid(operation) is { } expected)
        {
            if ((expected.Error, expected.Zxid) != (answer.Error, answer.Zxid))
                Report($"The reply to {operation} is {answer} instead of {expected}.");
            return;
        }
        if (operation.IsReadOnly && answer.Zxid == Zxid.Zero)
            return;   // the read-only member has applied no entry since it started, so there is no state to compare with
        _seen = answer.Zxid > _seen ? answer.Zxid : _seen;
        if (CommittedHistory.Find(answer.Zxid) is not { } entry)
            Report($"The reply to {operation} shows zxid {answer.Zxid}, which no entry has.");
        else if (hasFloor
            && (operation.Request.IsWrite && operation.Request is not Request.Reconfig ? answer.Zxid <= lowest : answer.Zxid < lowest))
            Report($"The reply to {operation} shows zxid {answer.Zxid}; before the call, {lowest} had been seen.");
        else if (operation.Request is Request.Reconfig && answer.Error == ErrorCode.Ok)
            CompareReconfig(operation, answer);
        else
            Compare(operation, answer, entry);
    }

    /// <inheritdoc/>
    public override void Observed(ObservedEvent seen) => _seen = seen.Zxid > _seen ? seen.Zxid : _seen;

    internal override void EntryCommitted(CommittedEntry entry)
    {
        if (CommittedHistory.Model.Zxid != entry.Zxid)
            Report($"After {entry} the model is at zxid {CommittedHistory.Model.Zxid}.");
        else if (entry.Expected is { } expected && expected.Error != entry.Answer)
            Report($"{entry} returned {Text(entry.Answer)} instead of {expected.Error}.");
        else if (entry.Expected is null && entry.Request is not (null or Request.Reconfig) && entry.Answer is not null)
            Report($"{entry} returned {Text(entry.Answer)} although it was not applied.");
    }

    private bool IsOrdered(Request request) =>
        request.IsWrite || request is Request.Sync || (readsAreLinearizable && request is Request.Read or Request.MultiRead);

    /// <summary>
    /// Returns the expected reply for requests whose replies carry no real zxid: authentication results and unsupported opcodes. Returns
    /// null for all other requests.
    /// </summary>
    private Answer? ReplyWithoutZxid(Operation operation) =>
        _identities.Apply(operation) is { } result ? new(result, Zxid.Zero)
        : operation.Request is { Op: OpCode.Check } or Request.Plain { Op: not (OpCode.Ping or OpCode.CloseSession or OpCode.WhoAmI) }
            ? new(ErrorCode.Unimplemented, new(-1))
            : null;

    private void Compare(Operation operation, Answer answer, CommittedEntry entry)
    {
        var expected = operation.Request switch
        {
            { Op: OpCode.CloseSession } when operation.IsReadOnly => new(ErrorCode.Ok, answer.Zxid),
            { HasWriteOp: true } or { Op: OpCode.Sync } when operation.IsReadOnly => new(ErrorCode.NotReadOnly, answer.Zxid),
            { IsWrite: true } => entry.Request is not null && entry.Session == operation.Session ? entry.Expected : null,
            _ => CommittedHistory.Model.Read(
                operation.Request, answer.Zxid, operation.Session, _identities.Of(operation.Client, operation.Connection), rules),
        };
        if (expected is not null && AnswerComparison.Difference(expected, answer) is { } difference)
            Report($"The reply to {operation} at zxid {answer.Zxid}: {difference}.");
        else if (expected?.Names is not null)
            // Share the model's list of names to save memory: a fleet of clients reads the same children thousands of times.
            operation.Answer = answer with { Names = expected.Names };
    }

    /// <summary>
    /// Checks a reconfig reply. It is sent when the change completes, so its header may carry a later zxid. The mzxid in its Stat
    /// identifies the reconfig's own entry.
    /// </summary>
    private void CompareReconfig(Operation operation, Answer answer)
    {
        var own = answer.Stat?.Mzxid ?? Zxid.Zero;
        if (own > answer.Zxid || CommittedHistory.Find(own) is not { Request: Request.Reconfig, Answer: ErrorCode.Ok } entry
            || entry.Session != operation.Session)
            Report($"The reply to {operation} at zxid {answer.Zxid} is Ok, but its session has no successful reconfig at {own}.");
    }

    private static string Text(ErrorCode? error) => error?.ToString() ?? "nothing";
}
