namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the log entries that record how long a session has been silent. No ping or sync may be confirmed while the committed log says
/// that the session was silent at the time the request was sent. A new leader would subtract that silence from the timeout, and expire the
/// session before the client's fence. Every logged write of the session must also clear the recorded silence, even if the write is rejected
/// or skipped, because the leader relies on that.
/// </summary>
/// <remarks>
/// A violation causes an early expiry only if the leader changes at that moment and the client then stays away, so the rule is checked
/// directly.
/// </remarks>
internal sealed class SilenceRule(HistoryCheckerSettings rules) : HistoryChecker
{
    private readonly Dictionary<SessionId, TimeSpan> _silences = [];
    private LogIndex _applied;

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites)
    {
        _applied = start;
        _silences.Clear();
    }

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Index <= _applied)
            return;
        _applied = entry.Index;
        if (entry.Command.Kind is CommandKind.Silent or CommandKind.Postponed)
            _silences[entry.Command.Session] = TimeSpan.FromMilliseconds(BinaryPrimitives.ReadInt32LittleEndian(entry.Command.Body));
        else
            _silences.Remove(entry.Command.Session);
        if (entry.Command.Kind is CommandKind.Write or CommandKind.CloseSession or CommandKind.Touched
            && rules.IsSilentAt(member, entry.Command.Session))
            Report($"Member {member} has applied entry {entry.Index} of session {entry.Command.Session}, but still takes it for silent.");
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (operation is { Request.Op: OpCode.Ping or OpCode.Sync, Answer.Error: ErrorCode.Ok, IsLocal: false }
            && _silences.TryGetValue(operation.Session, out var silence) && rules.Now() < rules.FastestClock.After(operation.Sent, silence))
            Report($"{operation}, sent at {operation.Sent}, was confirmed, but the log says that session {operation.Session} "
                + $"has been silent for {ScenarioValueText.Span(silence)}.");
    }
}
