using System.Globalization;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>The options of a fault-injection run. README.md in this directory describes them.</summary>
internal sealed record FaultOptions
{
    public int Members { get; init; } = 3;

    public TimeSpan Duration { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The server executable, "zookeeper", or null for this repository's build.</summary>
    public string? Server { get; init; }

    /// <summary>The kinds of fault to inject, or null for every kind that is possible on this machine.</summary>
    public IReadOnlyList<FaultKind>? Faults { get; init; }

    public int Seed { get; init; } = Random.Shared.Next();

    public IReadOnlyList<(string Key, string Value)> Settings { get; init; } = [];

    /// <summary>Whether clients call sync before each read that is checked for linearizability.</summary>
    public bool Syncs { get; init; } = true;

    /// <summary>The output directory for the recorded client history and the members' log files.</summary>
    public string Output { get; init; } = Path.Combine(Path.GetTempPath(), $"quorate-faults-{Guid.NewGuid():N}");

    public bool IsZooKeeper => Server == "zookeeper";

    /// <summary>
    /// Parses the command line of the <c>run</c> script. Without <c>--faults</c>, every kind of fault is selected, so the run fails if this
    /// machine cannot inject one of them.
    /// </summary>
    /// <param name="arguments">Pairs of option and value.</param>
    /// <param name="folder">The base of relative paths.</param>
    public static FaultOptions Parse(string[] arguments, string folder) =>
        arguments.Chunk(2).Aggregate(new FaultOptions { Faults = Enum.GetValues<FaultKind>() }, (options, pair) => pair switch
        {
            ["--members", var text] when int.TryParse(text, out var count) && count is >= 3 and <= 9 => options with { Members = count },
            ["--minutes", var text] when double.TryParse(text, CultureInfo.InvariantCulture, out var minutes) =>
                options with { Duration = TimeSpan.FromMinutes(minutes) },
            ["--server", var server] => options with { Server = server == "zookeeper" ? server : Path.GetFullPath(server, folder) },
            ["--faults", var names] => options with { Faults = [.. names.Split(',').Select(name => Enum.Parse<FaultKind>(name, true))] },
            ["--seed", var text] when int.TryParse(text, out var seed) => options with { Seed = seed },
            ["--set", var text] when text.Split('=', 2) is [var key, var value] =>
                options with { Settings = [.. options.Settings, (key, value)] },
            ["--sync", "yes" or "no"] => options with { Syncs = pair[1] == "yes" },
            ["--output", var path] => options with { Output = Path.GetFullPath(path, folder) },
            _ => throw new ArgumentException($"'{string.Join(' ', pair)}' is not a valid option. --help lists the options."),
        });
}
