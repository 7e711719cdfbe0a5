namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks a scenario's <c>expect</c> lines. It counts events such as elections until the end of the calm phase, and reports a count outside
/// its expected range.
/// </summary>
internal sealed class Expectations(World world) : Checker
{
    private readonly long[] _counts = new long[Enum.GetValues<RunEvent>().Length];
    private Term _term;
    private ServerId _leader;
    private LogIndex _last;
    private bool _isCounted;
    private string? _missed;

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _last = start;

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        if (role != Role.Leader || term <= _term)
            return;
        Count(RunEvent.Elections);
        if (world.Phase != Phase.WarmUp)
            Count(RunEvent.LaterElections);
        if (_leader != default && _leader != member)
            Count(RunEvent.LeaderChanges);
        (_term, _leader) = (term, member);
    }

    /// <inheritdoc/>
    public override void Truncated(ServerId member, LogIndex keep) => Count(RunEvent.Truncations);

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) => Count(RunEvent.SnapshotsInstalled);

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Index <= _last)
            return;   // The entry was already counted when it was first applied.
        _last = entry.Index;
        if (entry is { Answer: ErrorCode.Ok, Command.Kind: CommandKind.CreateSession or CommandKind.Attach }
            && world.Leader?.Server?.Membership is { } membership && membership.Find(entry.Command.Origin) is null)
            Count(RunEvent.JoinerSessions);
        switch (entry.Answer)
        {
            case null:
                Count(RunEvent.Repeats);
                break;
            case ErrorCode.SessionMoved:
                Count(RunEvent.MovedWrites);
                break;
            case ErrorCode.Ok when entry.Command.Kind == CommandKind.CreateSession:
                Count(RunEvent.Sessions);
                break;
            case ErrorCode.Ok when entry.Command.Kind == CommandKind.ExpireSession:
                Count(RunEvent.Expirations);
                break;
        }
    }

    /// <inheritdoc/>
    public override void CalmEnding(TrueTime now)
    {
        if (_isCounted || world.Scenario.Expectations.Count == 0)
            return;
        CountTotals();
        _isCounted = true;
        _missed = world.Scenario.Expectations.Select(Miss).FirstOrDefault(static text => text is not null);
    }

    /// <summary>Reports an unmet expectation only at the end of the run, because any real violation is more informative.</summary>
    public override void RunEnding(TrueTime now)
    {
        if (world.Checkers.Violation is not null)
            return;
        CalmEnding(now);
        if (_missed is not null)
            Report(_missed);
    }

    private string? Miss(Expectation expectation)
    {
        var count = CountOf(expectation.What);
        if (expectation.Holds(count))
            return null;
        return $"Expected {expectation}, but counted {count}: "
            + (count < expectation.Least ? "the scenario did not cause what it is for." : "more than the scenario allows.");
    }

    private void CountTotals()
    {
        CountHistory(world.HistoryCheckers.History);
        Count(RunEvent.Turns, world.LockHistory.Acquisitions);
        Count(RunEvent.Fenced, world.LockHistory.Fenced);
        Count(RunEvent.Overlaps, world.LockHistory.Exclusion.Overlaps + world.LockHistory.NaiveLeaders.Overlaps);
        Count(RunEvent.Acts, world.LockHistory.Acts);
        Count(RunEvent.Refusals, world.LockHistory.Refusals);
        Count(RunEvent.GuardedWrites, world.HistoryCheckers.Guarded.Done);
        Count(RunEvent.GuardRefusals, world.HistoryCheckers.Guarded.Refused);
        Count(RunEvent.Evictions, world.LockHistory.Revocation.Evictions);
        Count(RunEvent.Busy, (long)world.Members.Max(static member => member.Processor.Busy).TotalMilliseconds);
        Count(RunEvent.Messages, world.StormLoad.Messages);
        Count(RunEvent.Bytes, world.StormLoad.Bytes);
        Count(RunEvent.Flushes, world.StormLoad.Flushes);
        Count(RunEvent.Work, world.StormLoad.Work);
        foreach (var member in world.Members)
        {
            Count(RunEvent.Failures, member.Failures);
            Count(RunEvent.SnapshotsWritten, member.Disk.Snapshots);
        }
    }

    /// <summary>Returns how often the event with the given name occurred. Valid after the run.</summary>
    public long CountOf(string name)
    {
        foreach (var happening in Enum.GetValues<RunEvent>())
            if (ScenarioValueText.Name(happening) == name)
                return _counts[(int)happening];
        foreach (var fault in Enum.GetValues<FaultClass>())
            if (ScenarioValueText.Name(fault) == name)
                return world.Counts[fault];
        return world.HistoryCheckers.History.Operations.Count(
            operation => operation.Outcome == OperationOutcome.Answered && ScenarioValueText.Name(operation.Request.Op) == name);
    }

    private void CountHistory(History history)
    {
        var members = new Dictionary<SessionId, ServerId>();
        foreach (var seen in history.Sessions.Where(static seen => seen.What == SessionChange.Connected))
        {
            if (members.TryGetValue(seen.Session, out var before) && before != seen.Server)
                Count(RunEvent.SessionMoves);
            members[seen.Session] = seen.Server;
        }
        Count(RunEvent.ReadOnly, history.Sessions.Count(static seen => seen.What == SessionChange.ReadOnly));
        Count(RunEvent.LostReplies,
            history.Operations.Count(static operation => operation.Outcome == OperationOutcome.Unknown && operation.WasSent));
        Count(RunEvent.Events, history.Watches.Count);
        Count(RunEvent.CaughtUp, history.Watches.Count(static seen => seen.Zxid == ObservedEvent.CaughtUp));
    }

    private void Count(RunEvent what, long times = 1)
    {
        if (world.Phase != Phase.Healed)
            _counts[(int)what] += times;
    }
}
