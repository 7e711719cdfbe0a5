namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>Tests that every znode and session can be reached in the web console.</summary>
[Slow]
public sealed class ConsoleNavigationTests(SharedBrowser shared) : ConsoleTest(shared)
{
    [Fact]
    public async Task A_filter_finds_any_child_and_Back_restores_the_scroll_position()
    {
        await Persistent(["/jobs", .. Enumerable.Range(0, 600).Select(static i => $"/jobs/job{i}"), "/jobs/job1/job599"]);
        await Open("znode/jobs");
        await Shows("Showing the oldest 500");
        await CheckLayout("children");
        await Browser.Click("a[href$=job400]", Cancel);
        await Shows("root / jobs / job400 ");
        Assert.Equal("/jobs/job400 - Znodes - Quorate", await Evaluate("document.title"));
        await Evaluate("history.back()");
        await Shows("Showing the oldest 500");
        Assert.Equal("true", await Evaluate(
            "(box => box.top > 0 && box.top < innerHeight)(document.querySelector('a[href$=job400]').getBoundingClientRect())"));

        await Browser.Type("#search", "JOB599", Cancel);
        await Shows("Children 600 Name Children Data job599 0 0 B Data ");
    }

    [Fact]
    public async Task Names_with_blanks_and_long_names_can_be_opened()
    {
        var chinese = "/" + new string('名', 1000);
        await Persistent("/ ", "/a  b", chinese);
        await Open("znode/");
        await Shows("Children 4");
        Assert.Equal("a  b", await Evaluate("document.querySelector('a[href$=b]').innerText"));
        await CheckLayout("names");
        await Browser.Click("a[href$=\"/%20\"]", Cancel);
        await Shows("This znode has no children");

        await GoTo("missing");
        await Shows("Znode /missing does not exist");
        await GoTo(chinese);
        await Shows("root / 名{1000} .*This znode has no children");
        await GoTo("/zookeeper/../zookeeper");
        await Shows("does not exist");
        await GoTo(new string('名', 8000));
        await Shows("too long for the console");

        async Task GoTo(string path)
        {
            await Browser.Type("#path", path, Cancel);
            await Browser.Press("Enter", Cancel);
        }
    }

    [Fact]
    public async Task A_session_id_may_be_in_upper_case()
    {
        await Ephemeral("/mine");
        await Open($"sessions/{Client.Id.ToString().ToUpperInvariant()}");
        await Shows("127.0.0.1:.* /mine ");
    }
}
