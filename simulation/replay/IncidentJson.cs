namespace Quorate.Simulation.Incidents;

/// <summary>Writes an incident as JSON for the diagram. The lanes are the members, then the clients that waited longest.</summary>
/// <remarks>
/// Clocks of different computers differ. Messages between two members show by how much: the fastest ones in both directions take about the
/// same time. So the times of all members are given on the clock of the first one.
/// </remarks>
internal sealed class IncidentJson : PageJson
{
    private const long Second = 1_000_000;

    private readonly Incident _incident;
    private readonly IncidentView _view;
    private readonly string _command;
    private readonly List<(int From, int To, IncidentFrame Sent, IncidentFrame? Received, bool IsLost)> _messages = [];
    private readonly long[] _offsets;
    private readonly long _began;

    /// <summary>Prepares an incident for its page.</summary>
    /// <param name="incident">The incident.</param>
    /// <param name="view">What the stories of the members have kept.</param>
    /// <param name="command">The command that replays the recording.</param>
    public IncidentJson(Incident incident, IncidentView view, string command)
    {
        (_incident, _view, _command) = (incident, view, command);
        _began = incident.Begin / Second * Second;
        for (var from = 0; from < incident.Members.Count; from++)
            for (var to = 0; to < incident.Members.Count; to++)
                if (from != to)
                    Match(from, to);
        _offsets = [.. incident.Members.Select((_, member) => OffsetOf(member))];
    }

    protected override void WriteContent(Utf8JsonWriter json)
    {
        var members = _incident.Members;
        json.WriteString("title", $"Recording of {IncidentText.DateAndTime(_incident.Begin)}");
        json.WriteString("facts", string.Join(" · ",
            IncidentText.Count(members.Count, "member"), IncidentText.Duration(_incident.End - _incident.Begin),
            "times are in UTC, on the clock of the first member"));
        json.WriteString("command", _command);
        json.WriteString("scenario", "");
        json.WriteNumber("began", _began);
        json.WriteNumber("end", _incident.End - _began);
        json.WriteNumber("from", Math.Max(_view.From, _incident.Begin) - _began);
        json.WriteNumber("to", Math.Min(members.Min(static member => member.Until), _incident.End) - _began);
        json.WriteStartArray("focus");
        Numbers(json, _incident.Focus.From - _began, _incident.Focus.To - _began);
        json.WriteEndArray();
        WriteLanes(json);
        Rows(json, "phases", Array.Empty<int>(), static (_, _) => { });
        Rows(json, "story", _incident.Lines, (json, line) => Numbers(
            json, Time(line.Member == default ? 0 : LaneOf(line.Member), line.At), Word(StyleOf(line.Kind)), Word(line.Text)));
        RowsOfMembers(json, "stands", static member => member.Roles, (json, lane, role) => Numbers(
            json, lane, Time(lane, role.At), (int?)role.Role ?? -2, role.Term.Value, role.Leader.Value));
        RowsOfMembers(json, "blows", static member => member.Spans, WriteSpan);
        RowsOfMembers(json, "sayings", static member => member.Notes, (json, lane, note) => Numbers(
            json, lane, Time(lane, note.At), (int)note.Level, Word(note.Text)));
        RowsOfMembers(json, "works", static member => member.DiskRequests, (json, lane, work) => Numbers(
            json, lane, Time(lane, work.From), work.To < 0 ? -1 : Time(lane, work.To), work.Kind == EffectKind.DiskFlush ? 1 : 0,
            (int?)work.Outcome ?? -1, Word(DiskText(work.Kind, work.Place))));
        RowsOfMembers(json, "commits", static member => member.Commits, (json, lane, commit) => Numbers(
            json, lane, Time(lane, commit.At), (long)commit.First.Value, (long)commit.Last.Value,
            Word(string.Join('\n', commit.Texts.Select(Clip)))));
        Rows(json, "flights", _messages, WriteMessage);
        WriteClients(json);
    }

    private static string StyleOf(LineKind kind) => kind switch
    {
        LineKind.Wait => "bad",
        LineKind.Fault or LineKind.Note => "fault",
        _ => "role",
    };

    private void WriteLanes(Utf8JsonWriter json)
    {
        var members = _incident.Members.Select(static member => (Name: $"member {member.Id}", Kind: 0, About: ""));
        var clients = _view.Clients.Select(static session => (Name: "client", Kind: 2, About: $"…{session.Value & 0xFFFFF:x5}"));
        Rows(json, "lanes", members.Concat(clients), static (json, lane) =>
        {
            json.WriteStringValue(lane.Name);
            json.WriteNumberValue(lane.Kind);
            json.WriteStringValue(lane.About);
        });
    }

    private void WriteSpan(Utf8JsonWriter json, int lane, IncidentSpan span)
    {
        var text = $"member {_incident.Members[lane].Id} {span.Text}";
        Numbers(json, Time(lane, span.From), Time(lane, span.To), Word(span.Kind), Word(text));
        NumberList(json, [lane]);
        NumberList(json, []);
    }

    private void WriteMessage(
        Utf8JsonWriter json, (int From, int To, IncidentFrame Sent, IncidentFrame? Received, bool IsLost) message)
    {
        var sent = Time(message.From, message.Sent.At);
        var received = message.Received is null ? -1 : Math.Max(sent, Time(message.To, message.Received.At));
        Numbers(
            json, message.From, message.To, sent, received, message.IsLost ? sent : -1, (int)message.Sent.Layer, 0,
            Word(message.IsLost ? "not received" : ""), Word(Clip(message.Sent.Text)));
    }

    private void WriteClients(Utf8JsonWriter json)
    {
        var number = 0;
        RowsOfMembers(json, "operations", static member => member.DrawnRequests, (json, lane, request) => Numbers(
            json, LaneOf(request.Session), Time(lane, request.From), Time(lane, request.To), request.IsAnswered ? 1 : 2,
            request.IsWrite ? 2 : 1, Word(Clip(request.Text)), Word(Clip(request.Answer)), ++number, _incident.Members[lane].Id.Value));
        Rows(json, "events", Array.Empty<int>(), static (_, _) => { });
        var changes = _incident.Members.SelectMany((member, lane) => member.Sessions
                .Where(change => _view.Clients.Contains(change.Session)).Select(change => (Lane: lane, Change: change)))
            .OrderBy(entry => Time(entry.Lane, entry.Change.At));
        Rows(json, "sessions", changes, (json, entry) => Numbers(
            json, LaneOf(entry.Change.Session), Time(entry.Lane, entry.Change.At), (int)entry.Change.What,
            Word(entry.Change.Session.ToString()), _incident.Members[entry.Lane].Id.Value, entry.Change.TimeoutMilliseconds));
    }

    private void RowsOfMembers<T>(
        Utf8JsonWriter json, string name, Func<MemberTimeline, IEnumerable<T>> items, Action<Utf8JsonWriter, int, T> write) =>
        Rows(json, name, _incident.Members.SelectMany((member, lane) => items(member).Select(item => (Lane: lane, Item: item))),
            (json, entry) => write(json, entry.Lane, entry.Item));

    /// <summary>Finds the frame that a member received for each one that another sent. A stream keeps their order.</summary>
    private void Match(int from, int to)
    {
        var received = new Queue<IncidentFrame>(_incident.Members[to].Received.Where(frame => frame.Other == _incident.Members[from].Id));
        var sent = _incident.Members[from].Sent.Where(frame => frame.Other == _incident.Members[to].Id).ToList();
        var known = sent.Select(static frame => frame.Hash).ToHashSet();
        var first = _messages.Count;
        foreach (var frame in sent)
        {
            while (received.TryPeek(out var next) && !known.Contains(next.Hash))
                received.Dequeue();   // sent before the drawing begins
            var isReceived = received.TryPeek(out var arrived) && arrived.Hash == frame.Hash;
            _messages.Add((from, to, frame, isReceived ? received.Dequeue() : null, false));
        }
        // Those before one that arrived are lost. The last ones may be on their way.
        var last = _messages.FindLastIndex(static message => message.Received is not null);
        for (var i = first; i < last; i++)
            if (_messages[i].Received is null)
                _messages[i] = _messages[i] with { IsLost = true };
    }

    /// <summary>Returns by how much the clock of a member is ahead of that of the first member.</summary>
    private long OffsetOf(int member) => (Fastest(0, member) - Fastest(member, 0)) / 2 ?? 0;

    private long? Fastest(int from, int to) => _messages
        .Where(message => message.From == from && message.To == to && message.Received is not null)
        .Min(static message => (long?)(message.Received!.At - message.Sent.At));

    private long Time(int lane, long at) => Math.Max(0, at - _offsets[lane] - _began);

    private int LaneOf(ServerId member) => _incident.Members.Index().First(lane => lane.Item.Id == member).Index;

    private int LaneOf(SessionId session) => _incident.Members.Count + _view.Clients.Index().First(lane => lane.Item == session).Index;
}
