using Quorate.Simulation;
using Quorate.Simulation.Drawing;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>The diagram of a simulated run, as Chromium shows it.</summary>
[Slow]
public sealed class DiagramTests
{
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
        using var folder = new TempFolder();
        var file = folder.Write("run.html", page);

        await using var browser = await Browser.Open(new Uri(file).AbsoluteUri, folder["browser"], cancel);
        await browser.Until("document.querySelector('#story li') !== null", cancel);
        var story = await browser.Evaluate("document.querySelector('#story').textContent", cancel);
        Assert.DoesNotMatch(@"Client 1 learns that session \S+ expired", story);
        Assert.Matches(@"Client 2 learns that session \S+ expired", story);
    }
}
