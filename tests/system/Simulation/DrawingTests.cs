using System.Text.Json;
using Quorate.Simulation;
using Quorate.Simulation.Drawing;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests the HTML space-time diagram of a simulation run: it shows the run's events, and recording it does not change the run.
/// </summary>
public class DrawingTests
{
    private const string Command = "quorate simulate --seed 17";

    /// <summary>The seeds cover both stream and datagram networks, with message loss, duplication, crashes and partitions.</summary>
    [Theory]
    [InlineData("queued-inputs", 3, 3), InlineData("ordinary", 66, 3), InlineData("ordinary", 2, 1)]
    public void Recording_a_diagram_does_not_change_the_run_digest(string world, int seed, int members)
    {
        var scenario = WorldKinds.Named(world).Expand((ulong)seed, members);
        var plain = Outcome.Of(scenario);
        var (_, drawn) = SpaceTimeDiagram.Draw(scenario, violation: null, Command);
        Assert.Equal((plain.Digest, plain.Events, plain.Violation), (drawn.Digest, drawn.Events, drawn.Violation));
    }

    [Fact]
    public void The_HTML_diagram_is_self_contained_and_under_6_MB()
    {
        var (page, _) = SpaceTimeDiagram.Draw(WorldKinds.Ordinary.Expand(12, members: 3), violation: null, Command);
        Assert.True(page.Length < 6_000_000, $"{page.Length} characters");
        Assert.StartsWith("<!doctype html>", page, StringComparison.Ordinal);
        Assert.DoesNotContain("{{", page, StringComparison.Ordinal);
        Assert.DoesNotContain("src=", page, StringComparison.Ordinal);
        Assert.DoesNotContain("http", page, StringComparison.Ordinal);
        Assert.Contains(Command, page, StringComparison.Ordinal);
    }

    [Fact]
    public void The_diagram_shows_each_message_as_either_lost_or_delivered_after_it_was_sent()
    {
        // Use a datagram network that loses, duplicates and reorders messages.
        var scenario = WorldKinds.Named("queued-inputs").Expand(3, members: 3);
        scenario = scenario with
        {
            Network = scenario.Network with { Datagrams = true, Loss = 50_000, Duplication = 50_000, Reordering = 50_000 },
            Faults = [],
            Storm = TimeSpan.FromSeconds(2),
        };
        var diagramData = new DiagramData(TrueTime.Start, isNewest: false);
        var outcome = new World(scenario, diagramData: diagramData).Run();
        var flights = diagramData.Messages.ToList();
        Assert.Equal(outcome.Faults[FaultClass.Loss], flights.Count(static flight => flight.Loss == "lost in the network"));
        Assert.Equal(outcome.Faults[FaultClass.Duplicate], flights.Count(static flight => flight.IsCopy));
        Assert.All(flights, static flight => Assert.True(flight.Arrives > flight.Sent || flight.LostAt >= flight.Sent));
        Assert.Contains(flights, static flight => flight.From >= 3);   // nodes 0 to 2 are members, so this is from a client
        var layers = flights.Where(static flight => flight.Connection == 0)
            .Select(static flight => PeerText.Of(flight.Frames).Layer).ToList();
        foreach (var layer in (Layer[])[Layer.Elections, Layer.Replication, Layer.Heartbeats])
            Assert.Contains(layer, layers);
    }

    [Fact]
    public void The_diagram_shows_messages_sent_into_a_partition_as_lost_or_delivered_after_it_heals()
    {
        var cut = new Fault
        {
            At = TimeSpan.FromSeconds(3),
            Duration = TimeSpan.FromMilliseconds(150),
            Kind = FaultKind.Cut,
            Targets = [FaultTarget.Leader],
            Receivers = [FaultTarget.Others],
        };
        var diagramData = new DiagramData(TrueTime.Start + TimeSpan.FromSeconds(2.9), isNewest: false);
        new World(new() { Storm = TimeSpan.FromSeconds(5), WarmUp = TimeSpan.FromSeconds(2), Faults = [cut] }, diagramData: diagramData)
            .Run();
        var (from, to) = (TrueTime.Start + cut.At, TrueTime.Start + cut.At + cut.Duration);
        var sentInside = diagramData.Messages.Where(flight =>
            flight.Sent > from && flight.Sent < to && flight.From == diagramData.Faults[0].Targets[0]).ToList();
        Assert.NotEmpty(sentInside);
        Assert.All(sentInside, flight => Assert.True(flight.Loss is not null || flight.Arrives > to));
        Assert.Equal((from, to), (diagramData.Faults[0].Begun, diagramData.Faults[0].Ended));
    }

    [Fact]
    public void A_full_BoundedLog_keeps_either_the_newest_or_the_oldest_items()
    {
        var (newest, oldest) = (new BoundedLog<int>(3, isNewest: true), new BoundedLog<int>(3, isNewest: false));
        for (var i = 1; i <= 5; i++)
        {
            newest.Add(new(i * 10), i);
            oldest.Add(new(i * 10), i);
        }
        Assert.Equal([3, 4, 5], newest.Items);
        Assert.Equal((new(30), TrueTime.Never), (newest.Since, newest.Until));
        Assert.Equal([1, 2, 3], oldest.Items);
        Assert.Equal((TrueTime.Start, new(40)), (oldest.Since, oldest.Until));
    }

    [Fact]
    public void The_diagram_shows_member_roles_and_client_operations()
    {
        var scenario = WorldKinds.Ordinary.Expand(12, members: 3);
        var (page, outcome) = SpaceTimeDiagram.Draw(scenario, violation: null, Command);
        using var run = JsonDocument.Parse(Between(page, "<script id=\"run\" type=\"application/json\">", "</script>"));
        var root = run.RootElement;
        Assert.Equal(outcome.Digest, root.GetProperty("digest").GetString());
        Assert.Equal(ScenarioText.Print(scenario), root.GetProperty("scenario").GetString());
        Assert.Equal(scenario.Members + scenario.Clients.Count, root.GetProperty("lanes").GetArrayLength());
        Assert.Equal(4, root.GetProperty("phases").GetArrayLength());
        Assert.Contains(root.GetProperty("stands").EnumerateArray(), static stand => stand[2].GetInt32() == 2);
        foreach (var kind in (string[])["blows", "sayings", "flights", "works", "commits", "operations", "events", "sessions"])
            Assert.NotEqual(0, root.GetProperty(kind).GetArrayLength());
        var words = root.GetProperty("words").GetArrayLength();
        Assert.All(root.GetProperty("flights").EnumerateArray(), flight => Assert.InRange(flight[8].GetInt32(), 0, words - 1));
        Assert.False(root.TryGetProperty("violation", out _));
    }

    /// <summary>
    /// The diagram holds a limited number of messages. The busy client would use them up long before the lock holder crashes, so in that
    /// case the diagram must start later.
    /// </summary>
    [Theory]
    [InlineData(""), InlineData("client 3 workload=writer think=1ms")]
    public void The_diagram_focuses_on_the_first_lock_failover_rather_than_on_normal_releases(string busyClient)
    {
        var scenario = ScenarioText.Parse($"""
            settings minSession=1s
            client 1 workload=turns think=100ms session=2s
            client 2 workload=turns think=100ms session=2s
            {busyClient}
            warm-up 2s
            storm 16s
            at 2s pause follower for 10ms
            at 14s crash holder for 4s
            """);
        var (page, _) = SpaceTimeDiagram.Draw(scenario, violation: null, Command);
        using var run = JsonDocument.Parse(Between(page, "<script id=\"run\" type=\"application/json\">", "</script>"));
        var takeover = run.RootElement.GetProperty("takeover").GetProperty("at").GetInt64();
        var from = run.RootElement.GetProperty("from").GetInt64();
        Assert.InRange(takeover, 14_000_000, 18_000_000);
        Assert.InRange(takeover, from, run.RootElement.GetProperty("to").GetInt64());
        Assert.Equal(busyClient is "", from < 2_000_000);
    }

    [Fact]
    public void The_diagram_for_a_failed_scenario_expectation_opens_at_the_first_lock_failover()
    {
        var scenario = ScenarioText.Parse("""
            client 1 workload=naive think=200ms session=4s
            client 2 workload=naive think=200ms session=4s
            storm 15s
            at 5s cut holder | others for 8s
            expect overlaps none
            """);
        var violation = Outcome.Of(scenario).Violation;
        Assert.NotNull(violation);
        var (page, _) = SpaceTimeDiagram.Draw(scenario, violation, Command);
        using var run = JsonDocument.Parse(Between(page, "<script id=\"run\" type=\"application/json\">", "</script>"));
        Assert.InRange(run.RootElement.GetProperty("takeover").GetProperty("at").GetInt64(), 5_000_000, 13_000_000);
    }

    private static string Between(string text, string before, string behind)
    {
        var begin = text.IndexOf(before, StringComparison.Ordinal) + before.Length;
        return text[begin..text.IndexOf(behind, begin, StringComparison.Ordinal)];
    }
}
