namespace Quorate.Simulation;

/// <summary>Forwards simulation events to all checkers of a run, and keeps the first violation that any of them reports.</summary>
internal sealed class Checkers(EventQueue events)
{
    private Checker[] _checkers = [];

    /// <summary>The first violation, or null. It ends the run.</summary>
    public Violation? Violation { get; private set; }

    /// <summary>The run's log, in time order: the members' log messages and state changes, and the injected faults.</summary>
    public List<LogLine> Log { get; } = [];

    /// <summary>
    /// Replaces the set of active checkers. The previous checkers no longer receive events, and their reports are ignored.
    /// </summary>
    public void Use(IEnumerable<Checker> checkers)
    {
        foreach (var previous in _checkers)
            previous.Reported = null;
        _checkers = [.. checkers];
        foreach (var checker in _checkers)
            checker.Reported = (found, wait) => Report(found.Name, found.Finding!, wait);
    }

    /// <summary>Reports a violation at the current time.</summary>
    public void Report(string checker, string text, Wait? wait = null) => Violation ??= new(checker, text, events.Now) { Wait = wait };

    /// <summary>Reports a violation that was detected now but happened at the earlier time <paramref name="at"/>.</summary>
    public void Report(string checker, string text, TrueTime at) => Violation ??= new(checker, text, TrueTime.Earlier(at, events.Now));

    /// <summary>
    /// Reports a violation that overrides any earlier one. Use it for a finding, such as code escaping the simulation, that makes the run's
    /// other results unreliable.
    /// </summary>
    public void ReplaceViolation(string checker, string text) => Violation = new(checker, text, events.Now);

    public void Write(string text, ServerId member = default) => Log.Add(new(events.Now, member, text));

    public void Started(ServerId member) => Array.ForEach(_checkers, checker => checker.Started(member));

    public void Failed(ServerId member, string reason) => Array.ForEach(_checkers, checker => checker.Failed(member, reason));

    public void Ended(ServerId member)
    {
        Write($"member {member} has stopped.", member);
        Array.ForEach(_checkers, checker => checker.Ended(member));
    }

    public void Wiped(ServerId member) => Array.ForEach(_checkers, checker => checker.Wiped(member));

    public void CutOver(LogIndex start, bool losesWrites) => Array.ForEach(_checkers, checker => checker.CutOver(start, losesWrites));

    public void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        Write($"member {member} is {role} of term {term}{(leader == default ? "" : $", led by {leader}")}.", member);
        Array.ForEach(_checkers, checker => checker.Became(member, role, term, leader));
    }

    public void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        foreach (var checker in _checkers)
            checker.Committed(member, index, term, chain);
    }

    public void Applied(ServerId member, in AppliedEntry entry)
    {
        foreach (var checker in _checkers)
            checker.Applied(member, entry);
    }

    public void Imported(ServerId member, LogIndex index, Zxid zxid, Digest digest) =>
        Array.ForEach(_checkers, checker => checker.Imported(member, index, zxid, digest));

    public void DiscardedImport(ServerId member) => Array.ForEach(_checkers, checker => checker.DiscardedImport(member));

    public void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) =>
        Array.ForEach(_checkers, checker => checker.Installed(member, index, zxid, digest));

    public void Truncated(ServerId member, LogIndex keep)
    {
        Write($"member {member} truncates its log after entry {keep}.", member);
        Array.ForEach(_checkers, checker => checker.Truncated(member, keep));
    }

    public void Noted(ServerId member, LogSeverity level, string text)
    {
        Write($"member {member}: {(level >= LogSeverity.Warning ? $"{level}: " : "")}{text}", member);
        Array.ForEach(_checkers, checker => checker.Noted(member, level, text));
    }

    public void Entered(Phase phase) => Array.ForEach(_checkers, checker => checker.Entered(phase, events.Now));

    public void Inspect() => Array.ForEach(_checkers, checker => checker.Inspect(events.Now));

    public void EndCalm() => Array.ForEach(_checkers, checker => checker.CalmEnding(events.Now));

    public void EndRun() => Array.ForEach(_checkers, checker => checker.RunEnding(events.Now));
}
