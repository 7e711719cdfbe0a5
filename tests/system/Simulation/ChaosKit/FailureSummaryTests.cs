using System.Net;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>Tests the chaos kit's failure report, using an application that forgets to check its lease before it acts.</summary>
public class FailureSummaryTests
{
    private const string Scenario = """
        seed 1
        members 1
        client 1 program=billing-1
        client 2 program=billing-2
        at 60s pause c1 for 15s
        """;

    private static readonly string[] Expected =
    [
        "billing-1 took the lock /billing with token 1",
        "billing-1 was paused for 15.000 s",
        "billing-1's lease expired at its deadline",
        "billing-2 took the lock /billing with token 2",
        "billing-2 performed \"charge <Ann>\" on bank with token 2",
        "billing-1 performed \"charge <Ann>\" on bank with token 1, after its lease had ended",
    ];

    [Fact]
    public void The_exception_and_the_HTML_page_contain_the_same_failure_summary()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Replay(Scenario, world => Billing(world, bank => bank.NeverTwoActors)));
        Assert.Equal(Expected, Sentences(found));
        Assert.StartsWith($"StaleMaster with seed 1:\n{found.Story}\n", found.Message, StringComparison.Ordinal);
        var page = File.ReadAllText(found.Page!);
        Assert.All(Expected, line => Assert.Contains($"{WebUtility.HtmlEncode(line)}</li>", page, StringComparison.Ordinal));
        var picture = System.Xml.Linq.XElement.Parse(page.Split("<figure>")[1].Split("<figcaption>")[0]);
        var parts = picture.Elements().ToLookup(static part => (string?)part.Attribute("class"), static part => part.Value);
        Assert.Equal(["billing-1", "billing-2"], parts["lane"]);
        Assert.Equal(("60 s", 2, Expected[^1]), (parts["time"].First(), parts["lease"].Count(), Assert.Single(parts["act stale"])));
        Assert.True(File.Exists(Path.ChangeExtension(found.Page, "messages.html")));
    }

    [Fact]
    public void The_failure_summary_for_a_custom_requirement_includes_the_action_after_lease_expiry()
    {
        var found = Assert.Throws<ChaosException>(
            () => Chaos.Replay(Scenario, world => Billing(world, _ => Requirement.That("ChargedOnce", () => "Ann paid twice."))));
        Assert.Equal([.. Expected, "Ann paid twice."], Sentences(found));
    }

    private static string[] Sentences(ChaosException found) => [.. found.Story!.Split('\n').Select(static line => line.Split(" s  ")[1])];

    private static async Task Billing(ChaosWorld world, Func<ChaosResource, Requirement> requirement)
    {
        var (ensemble, bank) = (world.Ensemble(), world.Resource("bank", comparesTokens: false));
        foreach (var number in (int[])[1, 2])
            world.Computer($"billing-{number}").Run(async computer =>
            {
                await Task.Delay(TimeSpan.FromSeconds(number), computer.Time);
                var lease = await new QuorateConnection(computer.Options(ensemble)).Lock("/billing").AcquireAsync();
                while (lease.MayAct)
                {
                    await Task.Delay(TimeSpan.FromSeconds(1), computer.Time);
                    bank.Act(lease, "charge <Ann>");
                }
            });
        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(2));
        world.Require(requirement(bank));
    }
}
