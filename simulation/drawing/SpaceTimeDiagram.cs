namespace Quorate.Simulation.Drawing;

/// <summary>
/// Draws a run as an HTML page without external files. Time runs downward, each computer has a lane, and messages are lines between lanes.
/// The page contains its own explanations.
/// </summary>
/// <remarks>
/// The scenario runs again with a <see cref="DiagramData"/>. After a violation, the diagram shows the messages before it, or those around
/// the start of the stalled wait for a liveness violation. Otherwise it opens at a given time, the first takeover or the first fault.
/// </remarks>
internal static class SpaceTimeDiagram
{
    /// <summary>How long before the first fault or takeover the diagram begins.</summary>
    private static readonly TimeSpan LeadIn = TimeSpan.FromMilliseconds(100);

    /// <summary>How long before the start of a stalled wait the diagram begins.</summary>
    private static readonly TimeSpan WaitLeadIn = TimeSpan.FromSeconds(1);

    /// <summary>Runs a scenario and draws it.</summary>
    /// <param name="scenario">The scenario.</param>
    /// <param name="violation">The violation found in an earlier run, or null.</param>
    /// <param name="command">The command that repeats the run, for the head of the page.</param>
    /// <param name="from">The time at which to start drawing messages, or null to choose it automatically.</param>
    /// <returns>The page and the result of the run, which is the same as without the diagram.</returns>
    public static (string Page, Outcome Outcome) Draw(Scenario scenario, Violation? violation, string command, TimeSpan? from = null)
        => Draw(scenario, violation, command, diagramData => new World(scenario, diagramData: diagramData).Run(), from);

    /// <summary>Draws a scenario that the given function runs.</summary>
    internal static (string Page, Outcome Outcome) Draw(
        Scenario scenario, Violation? violation, string command, Func<DiagramData, Outcome> run, TimeSpan? from = null)
    {
        var diagramData = new DiagramData(Begin(scenario, violation, from), isNewest: violation is { Wait: null } && from is null);
        var outcome = run(diagramData);
        // Expectations are checked when the run is over, so there is nothing to see at the time of that violation.
        var prefersTakeover = violation is null or { Checker: nameof(Expectations) };
        var takeover = prefersTakeover && from is null ? LockTakeover.FirstOf(diagramData) : null;
        if (takeover is not null && (takeover.At < diagramData.Window.From || takeover.At > diagramData.Window.To))
        {
            // A page holds only some of a busy run's messages, and the time of the takeover was unknown until now.
            takeover = takeover with { Since = TrueTime.Later(TrueTime.Start, takeover.At + -LeadIn) };
            diagramData = new(takeover.Since, isNewest: false);
            outcome = run(diagramData);
        }
        return (Page(new RunJson(diagramData, outcome, command, takeover)), outcome);
    }

    /// <summary>Returns a page that draws a run.</summary>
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

    /// <summary>Returns an embedded file.</summary>
    public static string Text(string name)
    {
        using var reader = new StreamReader(typeof(SpaceTimeDiagram).Assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }
}
