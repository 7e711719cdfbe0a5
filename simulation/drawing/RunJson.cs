using System.Buffers;

namespace Quorate.Simulation.Drawing;

/// <summary>
/// Serializes a recorded run as JSON for the diagram page's script. Each machine has a lane, identified by its node number.
/// </summary>
/// <remarks>
/// Most of the JSON is arrays of numbers, in which strings are indexes into a string table, since most of them repeat. Times are in
/// microseconds.
/// </remarks>
internal sealed class RunJson(DiagramData diagramData, Outcome outcome, string command, LockTakeover? takeover)
{
    private const int OperationsMax = 12_000;
    private const int CharactersMax = 400;

    private readonly World _world = diagramData.World;
    private readonly OrderedDictionary<string, int> _words = new(StringComparer.Ordinal);

    /// <summary>Returns the JSON text. Characters with a meaning in HTML are escaped.</summary>
    public string Json()
    {
        var bytes = new ArrayBufferWriter<byte>(1 << 20);
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            WriteContent(json);
            json.WriteStartArray("words");
            foreach (var word in _words.Keys)
                json.WriteStringValue(word);
            json.WriteEndArray();
            json.WriteEndObject();
        }
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    private void WriteContent(Utf8JsonWriter json)
    {
        WriteHead(json);
        Rows(json, "lanes", _world.Computers, WriteLane);
        Rows(json, "phases", diagramData.Phases, static (json, phase) => Numbers(json, Micros(phase.At), (int)phase.Phase));
        Rows(json, "stands", diagramData.RoleChanges, static (json, stand) => Numbers(
            json, stand.Node, Micros(stand.At), !stand.IsUp ? -2 : stand.Role is { } role ? (int)role : -1, stand.Term.Value,
            stand.Leader.Value));
        Rows(json, "blows", diagramData.Faults, WriteFault);
        Rows(json, "sayings", diagramData.Notes, (json, note) =>
            Numbers(json, note.Node, Micros(note.At), (int)note.Level, Word(note.Text)));
        WriteMessages(json);
        Rows(json, "works", diagramData.DiskRequests, (json, work) => Numbers(
            json, work.Node, Micros(work.Begun), Micros(work.Ended), work.Kind == EffectKind.DiskFlush ? 1 : 0,
            (int?)work.Outcome ?? -1, Word(DiskText(work.Kind, work.Place))));
        Rows(json, "commits", diagramData.Commits, (json, mark) => Numbers(
            json, mark.Node, Micros(mark.At), (long)mark.First.Value, (long)mark.Last.Value,
            Word(string.Join('\n', mark.Texts.Select(Clip)))));
        Rows(json, "tenures", diagramData.Locks, (json, held) => Numbers(
            json, held.Node, Micros(held.Begun), Micros(held.Ended),
            Micros(held.Ended == TrueTime.Never ? held.Lock.Fence() : held.Fence),
            Word(held.Lock.Queue), Word(held.Lock.Token.ToString()), Word(held.Reason?.ToString() ?? "Exited"),
            held.Lock.Queue == NaiveJob.Path ? 1 : 0));
        WriteHistory(json);
    }

    private void WriteHead(Utf8JsonWriter json)
    {
        var scenario = outcome.Scenario;
        json.WriteString("seed", scenario.Seed.ToString(CultureInfo.InvariantCulture));
        json.WriteString("command", command);
        json.WriteString("digest", outcome.Digest);
        json.WriteString("scenario", ScenarioText.Print(scenario));
        json.WriteNumber("end", Micros(diagramData.Now));
        json.WriteNumber("from", Micros(diagramData.Window.From));
        json.WriteNumber("to", Micros(diagramData.Window.To));
        json.WriteNumber("leaseOverlaps", outcome.LeaseOverlaps);
        json.WriteNumber("naiveOverlaps", outcome.NaiveOverlaps);
        if (takeover is not null)
        {
            json.WriteStartObject("takeover");
            json.WriteNumber("since", Micros(takeover.Since));
            json.WriteNumber("at", Micros(takeover.At));
            json.WriteEndObject();
        }
        if (outcome.Violation is not { } violation)
            return;
        json.WriteStartObject("violation");
        json.WriteString("checker", violation.Checker);
        json.WriteString("text", violation.Text);
        json.WriteNumber("at", Micros(violation.At));
        json.WriteNumber("since", Micros(violation.Wait?.Since ?? violation.At));
        json.WriteEndObject();
    }

    private void WriteLane(Utf8JsonWriter json, Computer computer)
    {
        var isMember = computer.Node < _world.Members.Length;
        json.WriteStringValue(computer.Name);
        json.WriteNumberValue(!isMember ? 2 : computer.Node < _world.Scenario.Members ? 0 : 1);
        json.WriteStringValue(isMember ? "" : _world.Scenario.Clients[computer.Node - _world.Members.Length].Workload);
    }

    private void WriteFault(Utf8JsonWriter json, FaultSpan fault)
    {
        Numbers(json, Micros(fault.Begun), Micros(fault.Ended), Word(fault.Kind), Word(fault.Text));
        NumberList(json, [.. fault.Targets]);
        // The link directions are flattened: from, to, from, to, and so on.
        NumberList(json, [.. fault.Directions.SelectMany(static link => new[] { link.From, link.To })]);
    }

    private void WriteMessages(Utf8JsonWriter json)
    {
        var clients = new ClientText();
        Rows(json, "flights", diagramData.Messages, (json, flight) =>
        {
            var (layer, text) = flight.Connection == 0
                ? PeerText.Of(flight.Frames)
                : clients.Of(flight, flight.From >= _world.Members.Length);
            Numbers(
                json, flight.From, flight.To, Micros(flight.Sent), Micros(flight.Arrives), Micros(flight.LostAt), (int)layer,
                flight.IsCopy ? 1 : 0, Word(flight.Loss ?? ""), Word(Clip(text)));
        });
    }

    private void WriteHistory(Utf8JsonWriter json)
    {
        var history = _world.HistoryCheckers.History;
        var (from, to) = diagramData.Window;
        var operations = history.Operations.Where(operation => operation.Called <= to && operation.Returned >= from);
        Rows(json, "operations", outcome.Violation is null ? operations.Take(OperationsMax) : operations.TakeLast(OperationsMax),
            (json, operation) => Numbers(
            json, LaneOf(operation.Client), Micros(operation.Called), Micros(operation.Returned), (int)operation.Outcome,
            operation.Request.Op is OpCode.Ping or OpCode.SetWatches or OpCode.SetWatches2 ? 0 : operation.Request.IsWrite ? 2 : 1,
            Word(Clip(operation.Request.ToString())), Word(Clip(operation.Answer?.ToString() ?? "")), operation.Number,
            operation.Server.Value));
        Rows(json, "events", history.Watches.Where(seen => seen.At >= from && seen.At <= to), (json, seen) =>
            Numbers(json, LaneOf(seen.Client), Micros(seen.At),
                Word($"{seen.What} {seen.Path}, {(seen.Zxid == ObservedEvent.CaughtUp ? "caught up on" : $"zxid {seen.Zxid}")}")));
        Rows(json, "sessions", history.Sessions, (json, seen) => Numbers(
            json, LaneOf(seen.Client), Micros(seen.At), Word(seen.What.ToString()), Word(seen.Session.ToString()), seen.Server.Value,
            (long)seen.Timeout.TotalMilliseconds));
    }

    /// <summary>
    /// Returns the diagram lane of the given client number. Each session opened by user code has its own client number, which identifies
    /// its machine modulo the number of client machines.
    /// </summary>
    private int LaneOf(int client) => _world.Members.Length + (client - 1) % _world.Scenario.Clients.Count;

    /// <summary>Returns a time in microseconds, or −1 for never.</summary>
    private static long Micros(TrueTime at) => at == TrueTime.Never ? -1 : at.Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>Interns a string in the page's string table, and returns its index.</summary>
    private int Word(string text) => _words.TryAdd(text, _words.Count) ? _words.Count - 1 : _words[text];

    /// <summary>Truncates the given text to <c>CharactersMax</c> characters, and marks a truncation with an ellipsis.</summary>
    private static string Clip(string text) => text.Length <= CharactersMax ? text : text[..CharactersMax] + "…";

    /// <summary>Describes a write or a flush.</summary>
    private static string DiskText(EffectKind kind, DiskPlace place)
    {
        var file = place.File.Kind is DiskFileKind.Journal or DiskFileKind.Snapshot
            ? $"{ScenarioValueText.Name(place.File.Kind)} {place.File.Number}"
            : ScenarioValueText.Name(place.File.Kind);
        return kind == EffectKind.DiskFlush
            ? $"flush {file}"
            : $"write {place.Length} bytes to {file} at {place.Offset}";
    }

    /// <summary>Writes an array of arrays.</summary>
    private static void Rows<T>(Utf8JsonWriter json, string name, IEnumerable<T> items, Action<Utf8JsonWriter, T> write)
    {
        json.WriteStartArray(name);
        foreach (var item in items)
        {
            json.WriteStartArray();
            write(json, item);
            json.WriteEndArray();
        }
        json.WriteEndArray();
    }

    private static void NumberList(Utf8JsonWriter json, ReadOnlySpan<long> numbers)
    {
        json.WriteStartArray();
        Numbers(json, numbers);
        json.WriteEndArray();
    }

    /// <summary>Writes numbers into an array.</summary>
    private static void Numbers(Utf8JsonWriter json, params ReadOnlySpan<long> numbers)
    {
        foreach (var number in numbers)
            json.WriteNumberValue(number);
    }
}
