namespace Quorate.Simulation.Incidents;

/// <summary>What happened in an ensemble, as the recordings of its members tell it.</summary>
internal sealed class Incident
{
    private const int SessionsNamed = 5;

    /// <summary>How long a member must have been without a leader to be told as a reason.</summary>
    private const long LeaderlessMicroseconds = 50_000;

    /// <summary>The time within which expired sessions are told together.</summary>
    private const long TogetherMicroseconds = 1_000_000;

    /// <summary>Waits with less than this between them are told together.</summary>
    private const long WaitGapMicroseconds = 500_000;

    private readonly List<IncidentLine> _lines = [];

    /// <summary>Combines the stories of the members.</summary>
    public Incident(IReadOnlyList<MemberTimeline> members)
    {
        Members = members;
        Begin = members.Min(static member => member.Begin);
        End = members.Max(static member => member.Now);
        Waits = [.. members.SelectMany(WaitsOf).OrderBy(static wait => wait.From)];
        foreach (var member in members)
            Tell(member);
        TellExpired();
        foreach (var wait in Waits)
            _lines.Add(new(wait.From, LineKind.Wait, wait.Member, Text(wait)));
        _lines.Sort(static (a, b) => a.At != b.At ? a.At.CompareTo(b.At) : a.Kind.CompareTo(b.Kind));
    }

    /// <summary>The members, sorted by id.</summary>
    public IReadOnlyList<MemberTimeline> Members { get; }

    /// <summary>The time of the first input.</summary>
    public long Begin { get; }

    /// <summary>The time of the last input.</summary>
    public long End { get; }

    /// <summary>The periods in which clients waited long, in order.</summary>
    public IReadOnlyList<WaitPeriod> Waits { get; }

    /// <summary>Everything that an operator should know, in order.</summary>
    public IReadOnlyList<IncidentLine> Lines => _lines;

    /// <summary>The period that a drawing should show first: the longest wait, or else the first thing that happened.</summary>
    public (long From, long To) Focus
    {
        get
        {
            if (Waits.MaxBy(static wait => wait.Longest) is { } longest)
                return (longest.From, longest.To);
            var first = _lines.Find(static line => line.Kind != LineKind.Note)?.At ?? Begin;
            return (first, Math.Min(first + TogetherMicroseconds, End));
        }
    }

    /// <summary>The sessions of the clients that waited longest.</summary>
    public IReadOnlyList<SessionId> MostDelayed(int count) =>
    [
        .. Members.SelectMany(static member => member.LongRequests).GroupBy(static request => request.Session)
            .OrderByDescending(static requests => requests.Max(static request => request.Wait)).Take(count)
            .Select(static requests => requests.Key),
    ];

    private void Tell(MemberTimeline member)
    {
        foreach (var span in member.Spans)
            _lines.Add(new(span.From, LineKind.Fault, member.Id, $"Member {member.Id} {span.Text}."));
        var led = false;
        foreach (var role in member.Roles)
        {
            var leads = role.Role == Role.Leader;
            if (leads)
                _lines.Add(new(role.At, LineKind.Role, member.Id, $"Member {member.Id} leads term {role.Term}."));
            else if (led && role.Role is not null)
                _lines.Add(new(role.At, LineKind.Role, member.Id, $"Member {member.Id} learns that it no longer leads."));
            led = leads;
        }
        foreach (var note in member.Notes)
            if (note.Level >= NoteLevel.Warning)
                _lines.Add(new(note.At, LineKind.Note, member.Id, $"Member {member.Id}: {note.Text}"));
    }

    /// <summary>Each member applies the end of a session. The first one counts.</summary>
    private void TellExpired()
    {
        var expired = Members.SelectMany(static member => member.Sessions.Where(static change => change.What == SessionChange.Expired))
            .OrderBy(static change => change.At).DistinctBy(static change => change.Session).ToList();
        for (var first = 0; first < expired.Count;)
        {
            var together = expired.Skip(first).TakeWhile(change => change.At - expired[first].At < TogetherMicroseconds).ToList();
            var names = string.Join(", ", together.Take(SessionsNamed).Select(static change => change.Session));
            _lines.Add(new(expired[first].At, LineKind.Session, default,
                $"{IncidentText.Count(together.Count, "session")} expired: {names}{(together.Count > SessionsNamed ? ", ..." : "")}."));
            first += together.Count;
        }
    }

    private static List<WaitPeriod> WaitsOf(MemberTimeline member)
    {
        var periods = new List<WaitPeriod>();
        foreach (var request in member.LongRequests.OrderBy(static request => request.From))
        {
            if (periods is not [.., var last] || request.From > last.To + WaitGapMicroseconds)
                periods.Add(new(member.Id, request.From));
            periods[^1].Requests.Add(request);
            periods[^1].To = Math.Max(periods[^1].To, request.To);
        }
        return periods;
    }

    private string Text(WaitPeriod wait)
    {
        var requests = IncidentText.Count(wait.Requests.Count, "request");
        var clients = IncidentText.Count(wait.Requests.DistinctBy(static request => request.Session).Count(), "client");
        var text = $"{requests} of {clients} of member {wait.Member} waited up to {IncidentText.Duration(wait.Longest)}, "
            + $"until {IncidentText.Time(wait.To)}.";
        if (wait.Requests.Count(static request => !request.IsAnswered) is > 0 and var unanswered)
            text += $" {unanswered} got no reply.";
        var reasons = ReasonsOf(wait).ToList();
        return reasons.Count == 0 ? text : $"{text} At that time, {string.Join("; ", reasons)}.";
    }

    /// <summary>What was wrong while clients waited: in any member, since a write needs a majority.</summary>
    private IEnumerable<string> ReasonsOf(WaitPeriod wait)
    {
        foreach (var member in Members)
            foreach (var spans in member.Spans.Where(span => span.From <= wait.To && span.To >= wait.From && span.Kind != "clock")
                .GroupBy(static span => span.Kind))
            {
                var longest = spans.MaxBy(static span => span.To - span.From)!;
                yield return $"member {member.Id}{(RoleAt(member, longest.From) == Role.Leader ? ", the leader," : "")} {longest.Text}";
            }
        var own = Members.First(member => member.Id == wait.Member);
        var leaderless = 0L;
        for (var i = 0; i < own.Roles.Count; i++)
            if (own.Roles[i].IsLeaderless)
            {
                var until = i + 1 < own.Roles.Count ? own.Roles[i + 1].At : own.Now;
                leaderless += Math.Max(0, Math.Min(until, wait.To) - Math.Max(own.Roles[i].At, wait.From));
            }
        if (leaderless >= LeaderlessMicroseconds)
            yield return $"member {own.Id} knew no leader for {IncidentText.Duration(leaderless)}";
    }

    private static Role? RoleAt(MemberTimeline member, long at) => member.Roles.FindLast(role => role.At <= at)?.Role;
}

/// <summary>A period in which requests of clients waited long, one after the other or at the same time.</summary>
/// <param name="Member">The member that the clients were connected to.</param>
/// <param name="From">When the member received the first of the requests.</param>
internal sealed record WaitPeriod(ServerId Member, long From)
{
    /// <summary>When the last one was answered or given up.</summary>
    public long To { get; set; }

    public List<IncidentRequest> Requests { get; } = [];

    public long Longest => Requests.Max(static request => request.Wait);
}

/// <summary>The kinds of lines, in the order in which they are told at the same time.</summary>
internal enum LineKind
{
    /// <summary>A pause, a slow disk, a clock jump or a gap.</summary>
    Fault,
    /// <summary>A change of the leader.</summary>
    Role,
    /// <summary>Clients that waited.</summary>
    Wait,
    /// <summary>Expired sessions.</summary>
    Session,
    /// <summary>A warning of a member.</summary>
    Note,
}

/// <summary>A line of the story.</summary>
internal sealed record IncidentLine(long At, LineKind Kind, ServerId Member, string Text);
