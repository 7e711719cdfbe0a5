using System.IO.Compression;
using System.Text.RegularExpressions;
using Quorate.Tests.Simulation.Stories;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Tests the playground page of <c>quorate play</c> in Chromium. Screenshots are saved in the "screenshots" directory next to the test
/// executable.
/// </summary>
[Collection("builds")]
[Slow]
public sealed partial class PlayTests(PlayProcess play) : IClassFixture<PlayProcess>, IAsyncLifetime
{
    private const int Laptop = 1280, Phone = 375, Height = 780;

    /// <summary>
    /// A JavaScript expression that lists the page's visible defects: horizontal overflow, overlapping cards, unfilled text placeholders
    /// and error messages.
    /// </summary>
    private const string Flaws = """
        (boxes => [
            document.documentElement.scrollWidth > innerWidth && 'wider than the window',
            boxes.some((a, i) => boxes.slice(0, i).some(b => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom))
                && 'cards overlap',
            /.*(undefined|NaN|null|\{\d).*/.exec(document.body.innerText)?.[0],
            document.body.dataset.state === 'Failed' && document.querySelector('#sentence').innerText,
        ].filter(Boolean))([...document.querySelectorAll('.machine, .resource')].map(card => card.getBoundingClientRect()))
        """;

    private Browser _browser = null!;
    private bool _usesKeys;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _browser = await play.Open(Cancel);
        await Idle();
        // Slow down playback, so that the page does not change between locating a button and clicking it.
        await Evaluate("document.querySelector('#speed').value = '0.1'");
        await Prepare(Laptop);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>
    /// To cover more variations in few runs, the cases at phone width also use dark mode, Chinese, reduced motion and the five-member
    /// variant of the registry story.
    /// </summary>
    [Theory]
    [InlineData(Laptop, false)]
    [InlineData(Phone, true)]
    [InlineData(Laptop, true, Explicit = true)]
    [InlineData(Phone, false, Explicit = true)]
    public async Task Every_story_plays_to_the_end_in_the_browser_and_replays_identically_outside_it(int width, bool usesKeys)
    {
        await Prepare(width);
        await Navigate("#services@0");
        _usesKeys = usesKeys;
        foreach (var story in (string[])["services", "leader", "turns", "registry"])
        {
            if (story != "services")
                await Follow("#next", story);
            if (story == "registry" && width == Phone)
                await Follow("#size", "registry5");
            for (var presses = 0; await Evaluate("document.body.dataset.state") != "Done"; presses++)
            {
                Assert.InRange(presses, 0, 15);
                if (presses == 2)
                    await CheckScreenshot($"{story}-{width}", isDark: width == Phone);
                await Use("#next");
                Assert.Equal("", await Evaluate(Flaws));
            }
            await Use("#play");
            StoryTests.AssertReplays(await Copy("#scenario"));
        }
    }

    [Theory]
    [InlineData(1366, 650)]
    [InlineData(Phone, 667)]
    [InlineData(Phone, Height)]
    public async Task The_leader_storys_ledger_panels_are_visible_without_scrolling(int width, int height)
    {
        await _browser.Emulate(width, height, isDark: false, reducesMotion: false, Cancel);
        await Navigate("#leader@0");
        Assert.Equal("true", await Evaluate("""
            scrollY + document.querySelector('.group.naive').getBoundingClientRect().bottom
                <= Math.min(innerHeight, document.querySelector('footer').getBoundingClientRect().top)
            """));
    }

    [Fact]
    public async Task A_story_can_be_rewound_and_changed_and_its_link_replays_the_change()
    {
        await Navigate("#services/0.2:kill-3@0.3");
        Assert.Contains("Instance A off killed", await Names());
        await Use("#reverse");
        await _browser.Until("document.body.dataset.direction === '0'", Cancel);
        Assert.Equal("0.0 s", await Text("#clock"));
        await Use("#forward");
        _usesKeys = true;
        await Use("#node6");
        await Use("#menu [value=cut-6]");
        Assert.Equal("node6", await Evaluate("document.activeElement.id"));
        await Evaluate("(slider => (slider.value = 71, slider.dispatchEvent(new Event('input'))))(document.querySelector('#time'))");
        await Idle();
        _usesKeys = false;
        await Use("#back");
        Assert.Equal("Instances on the caller’s list: 3", await Text("#announcement"));
        var (link, shown, scenario) = (new Uri(await Copy("#link")).Fragment, await Text("main"), await Copy("#scenario"));
        Assert.Equal("#services/0.1:cut-6@7", link);
        await _browser.Until($"location.hash === '{link}'", Cancel);

        await Use("#next");
        Assert.Equal("Kill Instance B", await Text("#next"));
        await Navigate(link);
        Assert.Equal(shown, await Text("main"));
        Assert.Equal(scenario, await Copy("#scenario"));

        var file = Path.Combine(play.Folder, "services.scenario");
        await File.WriteAllTextAsync(file, scenario, Cancel);
        var (code, output, _) = await QuorateProcess.Run(Cancel, "simulate", "--replay", file);
        Assert.Equal(0, code);
        Assert.Matches($"digest +{scenario.Split('\n')[1][^32..]}", output);
    }

    [Theory]
    [InlineData("#<img src=x>", "'<img src=x>' is not a story")]
    [InlineData("#turns/0:next/0.1:next@1", "proposes no move")]
    [InlineData("#turns/1:kill-7", "'kill-7' is not a move")]
    [InlineData("#turns%", "'turns%' is not a story")]
    [InlineData("#turns@1e9", "not a time from 0 to 600 s")]
    public async Task An_invalid_story_link_shows_an_HTML_escaped_error_message(string link, string message)
    {
        await Navigate(link);
        Assert.Contains(message, await Text("#sentence"), StringComparison.Ordinal);
        await Use("#language");
        Assert.DoesNotMatch("[a-z]", Regex.Replace(await Text("#sentence"), "“.*”", ""));
    }

    [Fact]
    public async Task Every_control_has_an_accessible_name_and_every_text_has_a_Chinese_translation()
    {
        await Navigate("#registry@0");
        var names = await Names();
        Assert.Contains("Run backward", names);
        Assert.DoesNotContain("", names);
        Assert.Equal(await Keys("en"), await Keys("zh"));

        Task<string> Keys(string language) => _browser.Await(
            $"import('./texts.{language}.js').then(texts => Object.entries(texts.default)"
                + @".map(([key, text]) => key + text.match(/\{\d\}/g)?.sort()))", Cancel);
    }

    [Fact]
    public async Task The_export_contains_every_file_the_page_loads_and_compresses_to_at_most_4_MB()
    {
        var folder = Path.Combine(play.Folder, "site");
        var (code, _, errors) = await QuorateProcess.Run(Cancel, "play", "--export", folder);
        // An empty stderr shows that the export reused the page that was already built, since a rebuild prints a message.
        Assert.Equal((0, ""), (code, errors));
        var loaded = await Evaluate("performance.getEntriesByType('resource').map(file => file.name.replace(location.origin, ''))");
        Assert.Contains("/_framework/Quorate.Kernel.wasm", loaded.Split(','));
        Assert.All(loaded.Split(','), path => Assert.True(File.Exists(folder + path), path));
        using var compressed = new MemoryStream();
        await ZipFile.CreateFromDirectoryAsync(folder, compressed, Cancel);
        Assert.InRange(compressed.Length, 1, 4_000_000);
    }

    [Fact]
    public async Task A_port_in_use_is_reported()
    {
        var port = await Evaluate("location.port");
        var (code, _, errors) = await QuorateProcess.Run(Cancel, "play", "--no-browser", "--port", port);
        Assert.Equal(1, code);
        Assert.Matches($"Cannot listen on 127.0.0.1:{port}: .* --port", errors);
    }

    private async Task Prepare(int width)
    {
        await _browser.Emulate(width, Height, isDark: width == Phone, reducesMotion: width == Phone, Cancel);
        if (await Evaluate("document.documentElement.lang") != (width == Phone ? "zh" : "en"))
            await Use("#language");
    }

    /// <summary>
    /// Takes and saves a screenshot. Asserts that it has the expected light or dark theme, and that nothing covers any machine's badge.
    /// </summary>
    private async Task CheckScreenshot(string name, bool isDark)
    {
        await Evaluate("(document.querySelector('#play').click(), scrollTo(0, 0))");
        await Idle();
        var picture = await _browser.Screenshot(name, Cancel);
        Assert.Equal(isDark ? "dark" : "light", await _browser.Await($$"""
            createImageBitmap(new Blob([Uint8Array.from(atob('{{Convert.ToBase64String(picture)}}'), c => c.charCodeAt())])).then(image => {
                const pen = new OffscreenCanvas(image.width, image.height).getContext('2d');
                pen.drawImage(image, 0, 0);
                const pixel = (x, y) => pen.getImageData(x, y, 1, 1).data.slice(0, 3);
                const unseen = [...document.querySelectorAll('.machine > .badge')].filter(badge => {
                    const box = badge.getBoundingClientRect();
                    return `rgb(${pixel(box.x + 2, box.y + box.height / 2).join(', ')})` !== getComputedStyle(badge).backgroundColor;
                });
                return [pixel(1, 1)[0] < 128 ? 'dark' : 'light', ...unseen.map(badge => badge.parentElement.id)];
            })
            """, Cancel));
    }

    /// <summary>Clicks on a control, or goes to it with Tab and presses Enter. Then waits for the result.</summary>
    private async Task Use(string selector)
    {
        for (var tabs = 0; _usesKeys && await Evaluate($"document.activeElement.matches('{selector}')") != "true"; tabs++)
        {
            Assert.True(tabs < 60, $"Tab does not reach {selector}");
            await _browser.Press("Tab", Cancel);
        }
        await (_usesKeys ? _browser.Press("Enter", Cancel) : _browser.Click(selector, Cancel));
        await Idle();
    }

    private async Task Follow(string selector, string story)
    {
        await Use(selector);
        await _browser.Until($"document.body.dataset.story === '{story}'", Cancel);
        await Idle();
    }

    private async Task<string> Copy(string button)
    {
        await Use(button);
        await _browser.Until("document.querySelector('#copied').textContent !== ''", Cancel);
        var text = await Evaluate("document.querySelector('#copy[open] textarea').value");
        await Use("#copy button");
        return text;
    }

    private async Task Navigate(string link)
    {
        await _browser.Await($$"""
            new Promise(opened => {
                addEventListener('hashchange', opened, { once: true });
                history.replaceState(null, '', '#');
                location.hash = '{{link}}';
            })
            """, Cancel);
        await Idle();
    }

    private Task Idle() => _browser.Until("document.querySelector('main')?.ariaBusy === 'false'", Cancel);

    private Task<string> Evaluate(string expression) => _browser.Evaluate(expression, Cancel);

    private Task<string> Text(string selector) => Evaluate($"document.querySelector('{selector}').innerText");

    private Task<List<string>> Names() => _browser.AccessibleNames(["button", "link", "slider", "combobox", "image"], Cancel);
}
