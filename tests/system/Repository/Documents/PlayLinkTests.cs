using System.Globalization;
using System.Text.RegularExpressions;
using Quorate.Simulation.Stories;

namespace Quorate.Tests.Repository.Documents;

/// <summary>
/// Tests the links in the documentation that open a <c>quorate play</c> story at a given time, with given player moves already made.
/// </summary>
public sealed partial class PlayLinkTests
{
    [Fact]
    public void Every_play_link_in_the_docs_completes_one_story_step_for_each_move_it_encodes()
    {
        var links = MarkdownFile.All.SelectMany(static document => Link().Matches(document.Text))
            .DistinctBy(static link => link.Value).ToList();
        Assert.NotEmpty(links);
        Assert.All(links, static link =>
        {
            var play = new Playthrough(StoryCatalog.Find(link.Groups["story"].Value));
            var moves = link.Groups["time"].Captures.Select(FrameOf).Zip(link.Groups["move"].Captures).ToDictionary();
            while (play.Position < FrameOf(link.Groups["at"]))
                play.Advance(moves.GetValueOrDefault(play.Position)?.Value);
            Assert.Equal(moves.Count, play.Read().Guide.StepsDone);
        });
    }

    private static int FrameOf(Capture seconds) =>
        (int)Math.Round(double.Parse(seconds.Value, CultureInfo.InvariantCulture) / Playthrough.FrameTime.TotalSeconds);

    [GeneratedRegex(@":2180/(\?lang=zh)?#(?<story>\w+)(/(?<time>[\d.]+):(?<move>[\w-]+))*@(?<at>[\d.]+)")]
    private static partial Regex Link();
}
