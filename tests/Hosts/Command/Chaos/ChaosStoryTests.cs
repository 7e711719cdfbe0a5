using Quorate.Cli.Chaos;

namespace Quorate.Tests.Hosts;

/// <summary>The story of a finding of quorate chaos.</summary>
public sealed class ChaosStoryTests
{
    [Fact]
    public void A_story_has_what_led_to_the_fault_and_what_was_new_after_it()
    {
        var run = new Timeline().Start(1).Create(1, "/q/0123456789abcdef0123456789abcdef-1").Act(1, 1, 1)
            .Add(1, new RunEvent.FaultBegan(FaultType.Silence)).Act(1, 1, 1, 2, 2, 1);
        Assert.Equal(
            ["1 creates /q/0123..-1", "1 acts: work", "1 FAULT: its network goes silent", "1 acts: work", "2 acts: work", "1 acts: work"],
            Story.Tell(run.Events).Select(static line => $"{line.Instance} {line.Text}"));
    }

    [Fact]
    public void A_long_story_keeps_its_fault_and_its_end()
    {
        var run = new Timeline().Add(0, new RunEvent.FaultBegan(FaultType.Outage));
        for (var length = 1; length < 100; length++)
            run.Create(1, $"/{new string('x', length)}");
        var story = Story.Tell(run.Act(2).Events);
        Assert.Equal(Story.LinesMax, story.Count);
        Assert.Equal("FAULT: no server answers", story[0].Text);
        Assert.Equal("acts: work", story[^1].Text);
    }
}
