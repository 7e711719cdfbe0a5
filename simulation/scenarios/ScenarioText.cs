namespace Quorate.Simulation;

/// <summary>
/// Prints and parses scenarios. Each line sets a value, and # begins a comment. Values that are not set have their defaults. Parsing a
/// printed scenario returns the same scenario.
/// </summary>
/// <example><code>
/// members 3
/// client 1 workload=probe think=10ms
/// at 4s crash leader for 2s tear
/// at 10s cut 1,2 | 3,c1 for 5s
/// calm 20s core=1,2 others=down
/// expect elections 2
/// </code></example>
internal static class ScenarioText
{
    private static readonly Scenario Plain = new();

    public static string Print(Scenario scenario)
    {
        var text = new StringBuilder();
        Line($"seed {scenario.Seed}");
        Line($"members {scenario.Members}");
        if (scenario.Observers > 0)
            Line($"observers {scenario.Observers}");
        if (scenario.Spares > 0)
            Line($"spares {scenario.Spares}");
        if (scenario.Priorities.Count > 0)
            Line($"priorities {string.Join(',', scenario.Priorities)}");
        Line($"drift {ScenarioValueText.PerMillion(scenario.Drift)}");
        if (scenario.AssumedDrift != Plain.AssumedDrift)
            Line($"reckoned {ScenarioValueText.PerMillion(scenario.AssumedDrift)}");
        if (scenario.FirstSequenceNumber != Plain.FirstSequenceNumber)
            Line($"numbers {scenario.FirstSequenceNumber}");
        Group("settings", Knobs.Settings, scenario.Settings, Plain.Settings);
        Group("limits", Knobs.Limits, scenario.Limits, Plain.Limits);
        Group("next-settings", Knobs.Settings, scenario.NextSettings ?? scenario.Settings, scenario.Settings);
        Group("next-limits", Knobs.Limits, scenario.NextLimits ?? scenario.Limits, scenario.Limits);
        Group("process", Knobs.Process, scenario, Plain);
        Group("network", Knobs.Network, scenario.Network, Plain.Network);
        if (scenario.Zones.Count > 0)
            Line($"zones {string.Join(',', scenario.Zones)}");
        foreach (var link in scenario.Links)
            Line($"link {link.A} {link.B}{Values(Knobs.Link, link.Plan, scenario.Network)}");
        Group("disk", Knobs.Disk, scenario.Disk, Plain.Disk);
        if (scenario.ZooKeeper is { } zooKeeper)
            Line($"zookeeper{Values(Knobs.ZooKeeper, zooKeeper, new())}");
        if (scenario.OtherZooKeeper is { } other)
            Line($"other-zookeeper{Values(Knobs.ZooKeeper, other, new())}");
        foreach (var (reader, line) in scenario.Lines)
            Line($"line {reader} {line.Id}={line.PeerAddress};{line.ClientAddress}");
        foreach (var client in scenario.Clients)
        {
            Line($"client {client.Number}{Values(Knobs.Client, client, new() { Number = client.Number })}");
            foreach (var request in client.Script)
                Line($"send {request.Text}");
        }
        Line($"warm-up {ScenarioValueText.Span(scenario.WarmUp)}");
        if (!scenario.HasPrograms)
        {
            Line($"storm {ScenarioValueText.Span(scenario.Storm)}");
            var core = string.Join(',', scenario.Core);
            var length = scenario.HasLongCalm ? " long=yes" : "";
            var baseline = scenario.ChecksBaseline ? " baseline=yes" : "";
            var others = ScenarioValueText.Name(scenario.Others);
            var absent = scenario.Absent.Count > 0 ? $" absent={string.Join(',', scenario.Absent)}" : "";
            Line($"calm {ScenarioValueText.Span(scenario.Calm)} core={core} others={others}{absent}{length}{baseline}");
        }
        foreach (var fault in scenario.Faults)
            Line($"{FaultText.Print(fault)}");
        foreach (var expectation in scenario.Expectations)
            Line($"expect {expectation}");
        if (scenario.FailsWith.Count > 0)
            Line($"fails-with {string.Join(' ', scenario.FailsWith)}");
        return text.ToString();

        void Line(FormattableString line) => text.Append(FormattableString.Invariant(line)).Append('\n');

        void Group<T>(string name, Knob<T>[] knobs, T record, T plain)
        {
            if (Values(knobs, record, plain) is { Length: > 0 } values)
                Line($"{name}{values}");
        }
    }

    /// <summary>Parses a scenario.</summary>
    /// <exception cref="FormatException">The text is not a valid scenario. The message names the line and the error.</exception>
    public static Scenario Parse(string text)
    {
        var scenario = Plain;
        foreach (var (index, line) in text.Split('\n').Index())
        {
            var words = line.Split('#')[0].Split((char[])[' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries);
            if (words.Length == 0)
                continue;
            try
            {
                scenario = WithLine(scenario, words);
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                throw new FormatException(string.Create(CultureInfo.InvariantCulture, $"line {index + 1}: {e.Message}"), e);
            }
        }
        return scenario.Check() is { } problem ? throw new FormatException(problem) : scenario;
    }

    private static string Values<T>(Knob<T>[] knobs, T record, T plain) =>
        string.Concat(knobs.Where(knob => knob.Get(record) != knob.Get(plain)).Select(knob => $" {knob.Name}={knob.Get(record)}"));

    private static Scenario WithLine(Scenario scenario, string[] words)
    {
        var rest = words.AsSpan(1);
        return words[0] switch
        {
            "seed" => scenario with { Seed = ulong.Parse(Only(rest), CultureInfo.InvariantCulture) },
            "members" => scenario with { Members = Count(rest, 1) },
            "observers" => scenario with { Observers = Count(rest, 0) },
            "spares" => scenario with { Spares = Count(rest, 0) },
            "priorities" => scenario with { Priorities = [.. Only(rest).Split(',').Select(ScenarioValueText.ParseInt)] },
            "drift" => scenario with { Drift = ScenarioValueText.ParsePerMillion(Only(rest)) },
            "reckoned" => scenario with { AssumedDrift = ScenarioValueText.ParsePerMillion(Only(rest)) },
            "numbers" => scenario with { FirstSequenceNumber = ScenarioValueText.ParseInt(Only(rest)) },
            "settings" => scenario with { Settings = Set(Knobs.Settings, scenario.Settings, rest) },
            "limits" => scenario with { Limits = Set(Knobs.Limits, scenario.Limits, rest) },
            "next-settings" => scenario with { NextSettings = Set(Knobs.Settings, scenario.Settings, rest) },
            "next-limits" => scenario with { NextLimits = Set(Knobs.Limits, scenario.Limits, rest) },
            "process" => Set(Knobs.Process, scenario, rest),
            "network" => scenario with { Network = Set(Knobs.Network, scenario.Network, rest) },
            "zones" => scenario with { Zones = [.. Only(rest).Split(',').Select(ScenarioValueText.ParseInt)] },
            "link" => scenario with { Links = [.. scenario.Links, Link(scenario.Network, rest)] },
            "disk" => scenario with { Disk = Set(Knobs.Disk, scenario.Disk, rest) },
            "zookeeper" => scenario with { ZooKeeper = Set(Knobs.ZooKeeper, new(), rest) },
            "other-zookeeper" => scenario with { OtherZooKeeper = Set(Knobs.ZooKeeper, new(), rest) },
            "line" => scenario with { Lines = [.. scenario.Lines, ServerLine(rest)] },
            "client" => scenario with { Clients = [.. scenario.Clients, Client(scenario.Clients.Count + 1, rest)] },
            "send" => WithRequest(scenario, rest),
            "warm-up" => scenario with { WarmUp = ScenarioValueText.ParseSpan(Only(rest)) },
            "storm" => scenario with { Storm = ScenarioValueText.ParseSpan(Only(rest)) },
            "calm" => WithCalm(scenario, rest),
            "at" => scenario with { Faults = [.. scenario.Faults, FaultText.Parse(words)] },
            "expect" => scenario with { Expectations = [.. scenario.Expectations, Expect(rest)] },
            "fails-with" when rest.IsEmpty => throw new FormatException("fails-with needs the name of a planted bug"),
            "fails-with" => scenario with { FailsWith = [.. scenario.FailsWith, .. rest] },
            _ => throw new FormatException($"unknown keyword '{words[0]}'"),
        };
    }

    private static ClientPlan Client(int number, ReadOnlySpan<string> words)
    {
        if (words.IsEmpty || ScenarioValueText.ParseInt(words[0]) != number)
            throw new FormatException(
                string.Create(CultureInfo.InvariantCulture, $"clients must be numbered in order: expected client {number}"));
        return Set(Knobs.Client, new() { Number = number }, words[1..]);
    }

    private static Scenario WithRequest(Scenario scenario, ReadOnlySpan<string> words)
    {
        if (scenario.Clients is not [.., { Workload: Actors.ScriptedClient.Name } client])
            throw new FormatException("a request must follow a client with workload=script");
        var extended = client with { Script = [.. client.Script, ScriptedRequest.Parse(words)] };
        return scenario with { Clients = [.. scenario.Clients.SkipLast(1), extended] };
    }

    private static (ServerId, EnsembleMember) ServerLine(ReadOnlySpan<string> words) =>
        words is [var reader, var line] && line.Split('=', ';') is [var id, var peer, var client]
            ? (ScenarioValueText.ParseId(reader), new(ScenarioValueText.ParseId(id), peer, client))
            : throw new FormatException("a line needs the member that reads it, an id and addresses: line 1 2=b:2888:3888;b:2181");

    private static ZoneLink Link(NetworkPlan network, ReadOnlySpan<string> words) => words is [var a, var b, .. var values]
        ? new(ScenarioValueText.ParseInt(a), ScenarioValueText.ParseInt(b), Set(Knobs.Link, network, values))
        : throw new FormatException("a link needs two zones, as in: link 1 2 floor=30ms");

    private static Scenario WithCalm(Scenario scenario, ReadOnlySpan<string> words)
    {
        scenario = scenario with { Calm = ScenarioValueText.ParseSpan(words.IsEmpty ? "" : words[0]) };
        foreach (var word in words[1..])
            scenario = word.Split('=', 2) switch
            {
                ["core", var ids] => scenario with { Core = [.. ids.Split(',').Select(ScenarioValueText.ParseId)] },
                ["others", var fate] => scenario with { Others = ScenarioValueText.ParseName<OthersState>(fate, "value for others=") },
                ["absent", var ids] => scenario with { Absent = [.. ids.Split(',').Select(ScenarioValueText.ParseId)] },
                ["long", var isLong] => scenario with { HasLongCalm = ScenarioValueText.ParseYes(isLong) },
                ["baseline", var checks] => scenario with { ChecksBaseline = ScenarioValueText.ParseYes(checks) },
                _ => throw new FormatException($"'{word}' is not core=, others=, absent=, long= or baseline="),
            };
        return scenario;
    }

    private static Expectation Expect(ReadOnlySpan<string> words) => words is [var what, var count]
        ? Expectation.Parse(what, count)
        : throw new FormatException("an expectation needs an event and a count: expect elections 2, expect expirations none");

    private static int Count(ReadOnlySpan<string> words, int least) =>
        ScenarioValueText.ParseInt(Only(words)) is var count && count >= least && count <= Scenario.MembersMax
        ? count
        : throw new FormatException(string.Create(CultureInfo.InvariantCulture,
            $"only {least} to {Scenario.MembersMax} are allowed"));

    private static string Only(ReadOnlySpan<string> words) =>
        words.Length == 1 ? words[0] : throw new FormatException("expected a single value");

    private static T Set<T>(Knob<T>[] knobs, T record, ReadOnlySpan<string> words)
    {
        foreach (var word in words)
        {
            if (word.Split('=', 2) is not [var name, var value])
                throw new FormatException($"'{word}' is not of the form name=value");
            var knob = Array.Find(knobs, knob => knob.Name == name)
                ?? throw new FormatException(
                    $"unknown name '{name}'. Known names: {string.Join(", ", knobs.Select(static knob => knob.Name))}");
            record = value is ['-', ..] && record is not Settings ? throw new FormatException($"{name} must not be negative")
                : knob.Set(record, value);
        }
        return record;
    }
}
