namespace Quorate.Simulation.Drawing;

/// <summary>
/// Draws a run as an HTML page without external files. Time runs downward, each computer has a lane, and messages are lines between lanes.
/// The page contains its own explanations.
/// </summary>
/// <remarks>
/// The scenario is run again with a <see cref="DiagramData"/> recorder. For a safety violation, the diagram shows the messages that precede
/// it. For a liveness violation, it shows those around the time when progress stopped. Without a violation, it opens at the requested time,
/// the first lock takeover or the first fault.
/// </remarks>
internal static class SpaceTimeDiagram
{
    /// <summary>How long before the first fault or lock takeover the diagram begins.</summary>
    private static readonly TimeSpan LeadIn = TimeSpan.FromMilliseconds(100);

    /// <summary>For a liveness violation, the diagram begins this long before progress stopped.</summary>
    private static readonly TimeSpan WaitLeadIn = TimeSpan.FromSeconds(1);

    /// <summary>Runs a scenario and draws it.</summary>
    /// <param name="scenario">The scenario.</param>
    /// <param name="violation">The violation found in an earlier run, or null.</param>
    /// <param name="command">The command that repeats the run, for the head of the page.</param>
    /// <param name="from">The time at which to start drawing messages, or null to choose it automatically.</param>
    /// <returns>The page and the result of the run, which is the same as without the diagram.</returns>
    public static (string Page, Outcome Outcome) Draw(Scenario scenario, Violation? violation, string command, TimeSpan? from = null)
        => Draw(scenario, violation, command, diagramData => new World(scenario, diagramData: diagramData).Run(), from);

    /// <summary>Draws the given scenario, using <paramref name="run"/> to execute it with a recorder attached.</summary>
    internal static (string Page, Outcome Outcome) Draw(
        Scenario scenario, Violation? violation, string command, Func<DiagramData, Outcome> run, TimeSpan? from = null)
    {
        var diagramData = new DiagramData(Begin(scenario, violation, from), isNewest: violation is { Wait: null } && from is null);
        var outcome = run(diagramData);
        // Focus on the first lock takeover unless there is a violation to show. A failed expectation does not count: expectations are
        // checked after the run, so nothing happens at the time of that violation.
        var prefersTakeover = violation is null or { Checker: nameof(Expectations) };
        var takeover = prefersTakeover && from is null ? LockTakeover.FirstOf(diagramData) : null;
        if (takeover is not null && (takeover.At < diagramData.Window.From || takeover.At > diagramData.Window.To))
        {
            // The lock takeover lies outside the recorded window, because a page holds only part of a busy run. Now that its time is known,
            // run again and record from just before it.
            takeover = takeover with { Since = TrueTime.Later(TrueTime.Start, takeover.At + -LeadIn) };
            diagramData = new(takeover.Since, isNewest: false);
            outcome = run(diagramData);
        }
        return (Page(new RunJson(diagramData, outcome, command, takeover)), outcome);
    }

    /// <summary>Builds the diagram's self-contained HTML page from the template, styles, scripts and run data.</summary>
    private static string Page(RunJson run) => Text("page.html")
        .Replace("{{style}}", Text("page.css"), StringComparison.Ordinal)
        .Replace("{{run}}", run.Json(), StringComparison.Ordinal)
        .Replace("{{script}}", Text("page.model.js") + Text("page.picture.js") + Text("page.controls.js"), StringComparison.Ordinal);

    private static TrueTime Begin(Scenario scenario, Violation? violation, TimeSpan? from)
    {
        if (from is { } wanted)
            return TrueTime.Start + wanted;
        if (violation?.Wait is { } wait)
            return TrueTime.Later(TrueTime.Start, wait.Since + -WaitLeadIn);
        if (violation is not null || scenario.Faults.Count == 0)
            return TrueTime.Start;
        var first = scenario.Faults.Min(static fault => fault.At);
        return first <= LeadIn ? TrueTime.Start : TrueTime.Start + (first - LeadIn);
    }

    /// <summary>Returns the text of the embedded resource with the given name.</summary>
    public static string Text(string name)
    {
        using var reader = new StreamReader(typeof(SpaceTimeDiagram).Assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }
}
