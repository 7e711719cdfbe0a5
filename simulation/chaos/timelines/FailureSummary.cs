namespace Quorate.Simulation.Timelines;

/// <summary>Selects the few events of a failed run that best explain the failure, for the report.</summary>
internal sealed class FailureSummary
{
    private const int FaultsMax = 3, SuccessorsMax = 2, RecentMax = 4, EarlierActsMax = 3, LinesMax = 2;

    /// <summary>An action delayed by less than this is shown as one line, without a separate line for sending it.</summary>
    private static readonly TimeSpan NotableDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>How long after its end a fault can still cause an event, by a timeout or an expired session.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(10);

    private readonly Subject _subject;

    public FailureSummary(Timeline timeline, Violation violation)
    {
        (Timeline, Violation, Moment) = (timeline, violation, violation.At);
        _subject = new(
            timeline.Broken?.Resource?.Name ?? violation.Text,
            timeline.Acts.Select(static act => act.What).Concat(timeline.Log.Select(static line => line.Text)));
        var stale = StaleCause();
        if (stale is not null)
            Moment = stale.At;
        var mentions = Mentions().Select(Timeline.Describe);
        List<TimelineEvent> events = [.. Choose(stale).Where(IsKnown).Union(mentions).OrderBy(static told => told.At)];
        if (stale?.Name != violation.Checker)
            events.Add(new(violation.At, "", violation.Text));
        Events = events;
    }

    public Timeline Timeline { get; }

    public Violation Violation { get; }

    /// <summary>
    /// The time of the failure's cause: that of a stale lock holder's action if one is to blame, and otherwise that of the violation.
    /// </summary>
    public TrueTime Moment { get; }

    public IReadOnlyList<TimelineEvent> Events { get; }

    /// <summary>Returns a line for each event.</summary>
    public static string Print(IEnumerable<TimelineEvent> events) =>
        string.Join('\n', events.Select(static told => $"{Timeline.Seconds(told.At - TrueTime.Start),10}  {told.Text}"));

    private bool IsKnown(TimelineEvent told) => told.At <= Moment;

    /// <summary>
    /// Returns the action by a stale lock holder that violated the requirement, or that probably caused the violation. Returns null if
    /// there is none.
    /// </summary>
    private StaleAct? StaleCause()
    {
        if (Timeline.Broken?.Resource is { } resource)
            return resource.Violations.Find(found => found.Name == Violation.Checker);
        if (Timeline.Broken is null || Timeline.BreakingAct is not null)
            return null;
        // A user-defined requirement may be checked long after it was violated, so guess the cause: the first action by a stale lock
        // holder, if the resource accepted it.
        var first = Timeline.Resources.SelectMany(static any => any.Violations).MinBy(static found => found.At);
        return first is { Act.IsAccepted: true } ? first : null;
    }

    private IEnumerable<TimelineEvent> Choose(StaleAct? stale)
    {
        if (stale is not null)
            return Around(stale.Act);
        if (Timeline.BreakingAct is { } breaking)
            return LeadingTo(breaking, Moment, EarlierActsMax);
        if (Timeline.Broken?.Resource is { Acts: [.., var final] })
        {
            // KeepsAdvancing failed: the resource no longer gets accepted actions. That most likely began when the last lock holder lost
            // its lease, so show the events leading up to that.
            var last = Timeline.Acts.Last(act => act.Resource == final.Resource && act.Token == final.Token.Value);
            return LeadingTo(last, Timeline.LeaseOf(last)?.End.At ?? last.Sent, earlierMax: 0);
        }
        if (Timeline.Broken is null)
            return Recent();
        var naming = Timeline.Acts.Where(act => _subject.IsIn(act.What)).ToList();
        if ((naming.FindLast(static act => act.IsAccepted) ?? naming.LastOrDefault()) is { } named)
            return LeadingTo(named, TrueTime.Earlier(named.Arrived, Moment), EarlierActsMax);
        return Mentions() is [.., var line] ? Near(line) : Recent();
    }

    /// <summary>Returns the first and last log lines that mention the <see cref="Subject"/> of a failed user-defined requirement.</summary>
    private List<LoggedLine> Mentions()
    {
        if (Timeline.Broken is not { Resource: null })
            return [];
        var lines = Timeline.Log.Where(line => line.At <= Violation.At && _subject.IsIn(line.Text)).ToList();
        return [.. lines.Take(LinesMax).Union(lines.TakeLast(LinesMax))];
    }

    /// <summary>
    /// Returns the faults and log lines close in time to <paramref name="last"/>, the last log line that mentions the id in the failure
    /// message.
    /// </summary>
    private IEnumerable<TimelineEvent> Near(LoggedLine last) =>
        FaultsAround([last.Who], since: last.At, until: last.At + Aftermath).Concat(Lines([last.Who], since: last.At, near: last.At));

    /// <summary>Returns the faults that may have had an effect in a period, preferring faults on the given machines.</summary>
    private IEnumerable<TimelineEvent> FaultsAround(IReadOnlyList<string> computers, TrueTime since, TrueTime until) => Timeline.Faults
        .Where(fault => fault.Begun <= until && fault.Ended >= since + -Aftermath)
        .OrderBy(fault => Timeline.LanesOf(fault).Intersect(computers).Any()).TakeLast(FaultsMax).Select(Timeline.Describe);

    /// <summary>
    /// Returns the events that led up to the action <paramref name="last"/>: the action itself, earlier actions on the same resource,
    /// actions that mention the id in the failure message, and the related leases, faults and log lines.
    /// </summary>
    /// <param name="last">The action.</param>
    /// <param name="until">The time after which faults no longer matter.</param>
    /// <param name="earlierMax">The most earlier actions to include for the same resource, and likewise for the id.</param>
    private IEnumerable<TimelineEvent> LeadingTo(TimedAct last, TrueTime until, int earlierMax)
    {
        var others = Timeline.Acts.Where(act => act != last && !act.IsRoutine).OrderBy(static act => act.Arrived).ToList();
        var acts = others.Where(act => act.Resource == last.Resource && act.Arrived <= last.Arrived).TakeLast(earlierMax)
            .Union(others.Where(act => _subject.IsIn(act.What)).TakeLast(earlierMax)).Append(last).ToList();
        var mentions = Timeline.Log.Where(line => line.At <= Moment && _subject.IsIn(line.Text)).TakeLast(LinesMax).ToList();
        var since = acts.Select(static act => act.Sent).Concat(mentions.Select(static line => line.At)).Min();
        var computers = acts.Select(static act => act.Who).Union(mentions.Select(static line => line.Who)).ToList();
        var leases = acts.Select(Timeline.LeaseOf).OfType<Programs.ProgramLease>().Select(Timeline.Describe).ToList();
        // The later sort by time is stable, so this order breaks ties. It keeps an action between the start and the end of its lease, even
        // if their times are equal.
        return
        [
            .. FaultsAround(computers, since, until),
            .. leases.Select(static told => told.First()),
            .. acts.SelectMany(act => Timeline.Describe(act).TakeLast(act.Arrived - act.Sent < NotableDelay ? 1 : 2)),
            .. FirstLinesUnderLease(last),
            .. Lines(computers, since, until),
            .. leases.SelectMany(static told => told.Skip(1)),
        ];
    }

    /// <summary>Returns the lines that a lease holder logged before its first action. They often show where it resumed the work.</summary>
    private IEnumerable<TimelineEvent> FirstLinesUnderLease(TimedAct act)
    {
        if (Timeline.LeaseOf(act) is not { } lease)
            return [];
        var first = Timeline.Acts.First(any => any.Token == act.Token);
        return Timeline.Log.Where(line => line.Who == act.Who && line.At >= lease.Begun && line.At <= first.Sent).TakeLast(LinesMax)
            .Select(Timeline.Describe);
    }

    /// <summary>
    /// Selects log lines for the report: the last ones that mention the id in the failure message, and the given machines' lines and
    /// warnings that are closest to the time <paramref name="near"/>.
    /// </summary>
    private IEnumerable<TimelineEvent> Lines(IReadOnlyList<string> computers, TrueTime since, TrueTime near)
    {
        var known = Timeline.Log.Where(line => line.At <= Moment).ToList();
        var others = known.Where(line => line.At >= since && line.At <= near + Aftermath && computers.Contains(line.Who))
            .OrderBy(line => (line.At - near).Duration()).ToList();
        var chosen = known.Where(line => _subject.IsIn(line.Text)).TakeLast(LinesMax)
            .Union(others.Take(LinesMax)).Union(others.Where(static line => line.IsWarning).Take(LinesMax));
        return known.Intersect(chosen).Select(Timeline.Describe);
    }

    /// <summary>
    /// Returns the events that explain an action by a stale lock holder: its lease, the leases of the next holders, the faults at that
    /// time, and the action itself.
    /// </summary>
    private List<TimelineEvent> Around(TimedAct stale)
    {
        var acts = Timeline.Acts.Where(act => act.Resource == stale.Resource && act.Sent <= Moment).ToList();
        var events = new List<TimelineEvent>();
        if (Timeline.LeaseOf(stale) is { } lease)
            events.AddRange(Timeline.Leases.Where(other => other.Path == lease.Path && other.Token > lease.Token).Take(SuccessorsMax)
                .Prepend(lease).SelectMany(Timeline.Describe));
        else if (acts.First(act => act.Token == stale.Token && act.Who == stale.Who) is var first && first != stale)
            events.Add(Timeline.Describe(first).First());
        var since = events.Count > 0 ? events[0].At : TrueTime.Start;
        events.AddRange(Timeline.Faults.Where(fault => fault.Begun <= Moment && fault.Ended >= since)
            .OrderBy(fault => Timeline.LanesOf(fault).Contains(stale.Who)).TakeLast(FaultsMax).Select(Timeline.Describe));
        var newer = acts.Where(act => act.Token > stale.Token || (act.Token == stale.Token && act.Who != stale.Who));
        // Also show one action by a newer lock holder. Prefer one with the same description, because duplicated work shows the harm best.
        if (newer.MinBy(act => (act.What != stale.What, act.Arrived)) is { } next)
            events.Add(Timeline.Describe(next).Last(IsKnown));
        events.AddRange(Lines([stale.Who], since, stale.Sent));
        if (Timeline.LeaseOf(stale)?.Path is { } path)
            events.AddRange(Timeline.Log.Where(line => line.Who == stale.Who && line.Text.Contains(path, StringComparison.Ordinal))
                .Select(Timeline.Describe).Where(IsKnown).TakeLast(1));
        events.AddRange(Timeline.Describe(stale));
        return events;
    }

    /// <summary>
    /// Returns the last few faults, lease events, actions and log lines. Each kind has its own limit, so that frequent actions do not crowd
    /// out the others.
    /// </summary>
    private IEnumerable<TimelineEvent> Recent() => Last(Timeline.Faults.Select(Timeline.Describe))
        .Concat(Last(Timeline.Leases.SelectMany(Timeline.Describe))).Concat(Last(Timeline.Acts.SelectMany(Timeline.Describe)))
        .Concat(Last(Timeline.Log.Select(Timeline.Describe)));

    private IEnumerable<TimelineEvent> Last(IEnumerable<TimelineEvent> events) =>
        events.Where(IsKnown).OrderBy(static told => told.At).TakeLast(RecentMax);
}
