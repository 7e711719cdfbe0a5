using static System.Net.WebUtility;

namespace Quorate.Simulation.Timelines;

/// <summary>The HTML page of a failed chaos test: its key events and their timeline. All other details are collapsed.</summary>
internal static class FailureSummaryPage
{
    /// <summary>Returns the HTML of the failure page.</summary>
    /// <param name="summary">The events that explain the failure.</param>
    /// <param name="test">The name of the test.</param>
    /// <param name="seed">The seed that failed. The reduced scenario may have another seed.</param>
    /// <param name="scenario">The scenario whose run produced the summary.</param>
    /// <param name="diagram">The name of the file with the diagram of all messages.</param>
    public static string Of(FailureSummary summary, string test, ulong seed, Scenario scenario, string diagram)
    {
        var picture = new FailureSummaryPicture(summary);
        var title = HtmlEncode($"{summary.Violation.Checker}: {test.Replace('_', ' ')}");
        var items = summary.Events.Select(static told =>
            $"<li><span>{Timeline.Seconds(told.At - TrueTime.Start)}</span> {HtmlEncode(told.Text)}</li>");
        var all = FailureSummary.Print(summary.Timeline.Events.Where(told => told.At >= picture.From && told.At <= summary.Moment));
        return $"""
            <!doctype html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <title>{title}</title>
            <style>{SpaceTimeDiagram.Text("page.story.css")}</style>
            <main>
            <h1>{title}</h1>
            <ol>{string.Join('\n', items)}</ol>
            <figure>{picture.Draw()}
            <figcaption>Bars are leases, and shaded areas are faults. ◆ is an accepted action, ◇ was not accepted. The red line is the
            failure. Dots are log lines: hover over one to read it. Tokens are numbered in order.</figcaption></figure>
            <details><summary>All events in this period</summary><pre>{HtmlEncode(all)}</pre></details>
            <details><summary>Reproduce this run</summary>
            <p>Run the test with <code>{Chaos.SeedVariable}={seed}</code>, or pass this text to <code>Chaos.Replay</code>:</p>
            <pre>{HtmlEncode(ScenarioText.Print(scenario))}</pre></details>
            <details><summary>Servers, messages and disks</summary>
            <p>{HtmlEncode(summary.Violation.Text)}</p><p><a href="{HtmlEncode(diagram)}">Open the diagram of all messages</a></p></details>
            </main>
            </html>
            """;
    }
}
