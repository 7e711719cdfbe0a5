namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that clients see an ephemeral znode only while its session is open, and always see it until it is deleted or its session ends.
/// </summary>
/// <remarks>
/// It records the lifetimes of sessions and of acknowledged ephemeral znodes in zxids, and compares them with each Stat and each NoNode
/// that a client receives.
/// </remarks>
internal sealed class EphemeralOwnership(CommittedHistory history) : CommittedHistoryChecker(history)
{
    private sealed class Lifetime
    {
        public required Zxid From { get; init; }
        public Zxid To { get; set; } = new(long.MaxValue);
        public bool IsOpen => To.Value == long.MaxValue;
        public bool Covers(Zxid zxid) => From <= zxid && zxid < To;
    }

    private readonly Dictionary<SessionId, Lifetime> _sessions = [];
    private readonly Dictionary<string, (SessionId Owner, Lifetime Life)> _ephemerals = [];
    private int _changes;

    internal override void EntryCommitted(CommittedEntry entry)
    {
        if (entry.Kind == CommandKind.CreateSession && entry.Answer == ErrorCode.Ok)
            _sessions[entry.Session] = new() { From = entry.Zxid };
        if (entry.Kind is CommandKind.CloseSession or CommandKind.ExpireSession && entry.Answer == ErrorCode.Ok
            && _sessions.TryGetValue(entry.Session, out var ended))
            ended.To = entry.Zxid;
        // Take znode lifetimes from the model's changes rather than from the request. This covers explicit deletes, creates inside a multi,
        // and sequential creates.
        for (var facts = CommittedHistory.Model.Changes; _changes < facts.Length; _changes++)
        {
            ref readonly var fact = ref facts[_changes];
            if (fact.Kind == ZnodeChangeKind.Created && CommittedHistory.Model.Find(fact.Path, fact.Zxid)?.Owner is { Value: not 0 } owner)
                _ephemerals[fact.Path] = (owner, new() { From = fact.Zxid });
            else if (fact.Kind == ZnodeChangeKind.Deleted && _ephemerals.TryGetValue(fact.Path, out var ephemeral) && ephemeral.Life.IsOpen)
                // Only the first deletion ends the lifetime. A later one may be of a persistent znode that reused the path.
                ephemeral.Life.To = fact.Zxid;
        }
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (operation.Answer is not { } answer || operation.Request is not Request.Read read)
            return;
        if (answer.Stat is { EphemeralOwner: { Value: not 0 } owner } stat)
            CheckPresence(operation, answer.Zxid, owner, stat);
        else if (answer.Error == ErrorCode.NoNode && _ephemerals.TryGetValue(read.Path, out var ephemeral)
            && ephemeral.Life.Covers(answer.Zxid) && _sessions.TryGetValue(ephemeral.Owner, out var session) && session.Covers(answer.Zxid))
            Report($"The reply to {operation} at zxid {answer.Zxid} lacks an ephemeral whose session {ephemeral.Owner} is open.");
    }

    private void CheckPresence(Operation operation, Zxid at, SessionId owner, Stat stat)
    {
        if (!_sessions.TryGetValue(owner, out var life))
            Report($"The reply to {operation} shows an ephemeral of session {owner}, which was never opened.");
        else if (!life.Covers(at))
            Report($"The reply to {operation} at zxid {at} shows an ephemeral of session {owner}, "
                + $"which lived from {life.From} to {life.To}.");
        else if (!life.Covers(stat.Czxid))
            Report($"The reply to {operation} shows an ephemeral created at {stat.Czxid}, outside the life of its session {owner}.");
    }
}
