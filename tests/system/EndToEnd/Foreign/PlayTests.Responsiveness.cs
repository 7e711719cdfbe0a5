using System.Globalization;

namespace Quorate.Tests.EndToEnd.Foreign;

// Tests that the playground reacts to every click, follows the browser's history, and says nothing false.
public sealed partial class PlayTests
{
    [Fact]
    public async Task Late_in_a_run_a_clock_can_be_slowed_and_a_move_in_the_past_shows_its_progress()
    {
        await Navigate("#leader@100");
        await Use("#node3");
        await Use("#menu [value=slow-3]");
        Assert.Contains("slow clock", await Text("#node3"), StringComparison.Ordinal);
        await Use("#back");

        await Use("#node4");
        await _browser.Click("#menu [value=kill-4]", Cancel);
        await _browser.Until("document.querySelector('#simulating:not([hidden]) progress')?.value > 0.1", Cancel);
        await Use("#back");
        Assert.Equal("0", await Evaluate("document.body.dataset.direction"));
        Assert.DoesNotContain("killed", await Text("#node4"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Back_opens_the_previous_story_in_the_language_that_was_chosen_since()
    {
        await Navigate("#services@0");
        await Follow("nav a[href$=leader]", "leader");
        await Use("#language");
        await Evaluate("history.back()");
        await _browser.Until("document.body.dataset.story === 'services' && location.search === '?lang=zh'", Cancel);
    }

    [Fact]
    public async Task History_and_a_reload_return_to_the_moment_that_was_left()
    {
        await Navigate("#services@0");
        await Evaluate("document.querySelector('#speed').value = '3'");
        await Follow("nav a[href$=turns]", "turns");
        await _browser.Until("location.hash.split('@')[1] >= 2", Cancel);
        await Evaluate("history.back()");
        await _browser.Until("document.body.dataset.story === 'services'", Cancel);
        await Evaluate("history.forward()");
        await _browser.Until("document.body.dataset.story === 'turns'", Cancel);
        await Idle();
        var left = await Text("#clock");
        Assert.InRange(double.Parse(left.Split(' ')[0], CultureInfo.InvariantCulture), 2, 600);

        await _browser.Load(await Evaluate("location.href"), Cancel);
        await Idle();
        Assert.Equal(left, await Text("#clock"));
    }

    [Theory]
    [InlineData("#leader/1:next/9.5:ki")]
    [InlineData("#leader/1:next/1.5:next")]
    public async Task A_link_with_a_bad_move_fails_before_its_story_plays_and_leaves_the_tabs_working(string link)
    {
        await Navigate(link);
        Assert.Equal("Failed", await Evaluate("document.body.dataset.state"));
        await Use("nav a[href$=leader]");
        await _browser.Until("document.body.dataset.state === 'Proposing'", Cancel);
    }

    [Fact]
    public async Task A_link_from_a_version_in_which_a_step_was_shorter_waits_for_the_step()
    {
        await Navigate("#services/0:next/4.9:next@5");
        Assert.Contains("cut off", await Text("#node5"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("*/Quorate.Kernel.wasm")]
    [InlineData("*/dotnet.native.wasm")]
    public async Task A_file_that_does_not_load_is_reported(string file)
    {
        var address = await Evaluate("location.origin") + "/?lang=en#services@0";
        await _browser.Block([file], Cancel);
        try
        {
            await _browser.Load(address, Cancel);
            await _browser.Until("/The simulator did not load/.test(document.body?.innerText)", Cancel);
        }
        finally
        {
            await _browser.Block([], Cancel);
            await _browser.Load(address, Cancel);
        }
    }

    [Theory]
    [InlineData(390, 844), InlineData(390, 900), InlineData(Laptop, Height)]
    public async Task Fault_badges_cover_no_heading(int width, int height)
    {
        await _browser.Emulate(width, height, isDark: false, reducesMotion: true, Cancel);
        await Navigate("#leader/1:next/9:next/16:next/27:next/33:next@41");
        await _browser.Screenshot($"faults-{width}x{height}", Cancel);
        Assert.Equal("false,false", await Evaluate("""
            (boxes => boxes('.faults em').map(a => boxes('.group h2 span').some(b =>
                a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom)))
            (selector => [...document.querySelectorAll(selector)].map(element => element.getBoundingClientRect()))
            """));
    }

    [Fact]
    public async Task A_double_click_on_Skip_ahead_makes_no_move()
    {
        await Navigate("#services/0:next@1");
        await Use("#next");
        Assert.Equal("Skip ahead", await Text("#next"));
        await Use("#next");
        await _browser.Click("#next", clickCount: 2, Cancel);
        await Idle();
        Assert.Equal("Cut Instance C off", await Text("#next"));
    }

    [Fact]
    public async Task The_captions_claim_no_printing_or_calling_that_does_not_happen()
    {
        await Navigate("#turns/9.1:next@11");
        Assert.Contains("is dead or only slow", await Text("#sentence"), StringComparison.Ordinal);
        foreach (var seconds in (int[])[2, 12])
        {
            await Navigate($"#services/1:kill-3-4-5-6@{seconds}");
            Assert.Equal("reaches no instance", await Text("#node8 .activity"));
        }
        await Navigate("#services/1:kill-3-4-5@12");
        Assert.Equal("calls healthy instances", await Text("#node8 .activity"));
    }
}
