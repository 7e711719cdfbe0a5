using Quorate.Simulation;
using Quorate.Simulation.Drawing;
using Quorate.Tests.Repository.Documents;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Tests in Chromium the space-time diagrams that the simulator draws, including the examples in simulation/stale-master.md.
/// </summary>
[Slow]
public sealed class DiagramTests : IDisposable
{
    private const string EventsInView = "[...document.querySelectorAll('#story .now span')].map(event => event.textContent).join(' ')";

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("naive.html", @"^cut holder .* Client \d takes over while client \d still leads")]
    [InlineData("lease.html", @"^cut holder .* it has reached its fence\. Client \d acquires a lease")]
    public async Task The_diagram_initially_shows_the_events_around_the_first_change_of_lease_holder(string page, string events)
    {
        await using var browser = await DrawAsInGuide(page);
        await browser.Until("document.querySelector('#picture .msg') !== null", Cancel);
        Assert.Matches(events, await browser.Evaluate(EventsInView, Cancel));
    }

    [Fact]
    public async Task The_legend_and_the_list_of_events_work_by_keyboard()
    {
        await using var browser = await DrawAsInGuide("lease.html");
        await browser.Emulate(1280, 900, isDark: false, reducesMotion: false, Cancel);
        await browser.Until("document.querySelector('#picture .commit') !== null", Cancel);
        await browser.Click("#find", Cancel);
        await browser.Press("Tab", Cancel);
        await browser.Press("Space", Cancel);
        await browser.Until("document.querySelector('#picture .commit') === null", Cancel);

        await browser.Click("[data-kind=faults]", Cancel);
        await browser.Press("Tab", Cancel);
        await browser.Press("Enter", Cancel);
        await browser.Until($"{EventsInView}.startsWith('Warm-up')", Cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_lost_connection_is_not_shown_as_an_expired_session()
    {
        Tools.NeedChromium();
        var cancel = TestContext.Current.CancellationToken;
        var scenario = ScenarioText.Parse("""
            client 1 workload=writer think=500ms session=10s
            client 2 workload=writer think=500ms session=2s
            warm-up 2s
            storm 12s
            at 3s pause c2 for 5s
            at 10s kill 1,2,3 for 100ms
            """);
        var (page, _) = SpaceTimeDiagram.Draw(scenario, violation: null, "quorate simulate");
        var file = _folder.Write("run.html", page);

        await using var browser = await Browser.Open(new Uri(file).AbsoluteUri, _folder["browser"], cancel);
        await browser.Until("document.querySelector('#story li') !== null", cancel);
        var story = await browser.Evaluate("document.querySelector('#story').textContent", cancel);
        Assert.DoesNotMatch(@"Client 1 learns that session \S+ expired", story);
        Assert.Matches(@"Client 2 learns that session \S+ expired", story);
    }

    /// <summary>
    /// Runs the command from simulation/stale-master.md that generates the given HTML page, checks that it prints the output shown in that
    /// guide, and opens the page in Chromium.
    /// </summary>
    private async Task<Browser> DrawAsInGuide(string page)
    {
        Tools.NeedChromium();
        var lines = MarkdownFile.Of("simulation/stale-master.md").Blocks("console")
            .Single(block => block.Contains(page, StringComparison.Ordinal)).TrimEnd().Split('\n');
        var scenario = lines[0].Split(' ')[4];
        Assert.Equal($"$ quorate simulate --replay {scenario} --draw {page}", lines[0]);
        var (code, output, errors) = await QuorateProcess.Run(
            Cancel, "simulate", "--replay", Path.Combine(DotnetCommand.Root, scenario), "--draw", _folder[page]);
        Assert.True(code == 0, output + errors);
        Assert.All(lines.Skip(1).Except(["..."]), line => Assert.Contains(line, output, StringComparison.Ordinal));

        return await Browser.Open(new Uri(_folder[page]).AbsoluteUri, _folder["browser"], Cancel);
    }
}
