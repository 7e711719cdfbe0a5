using System.Text.RegularExpressions;

namespace Quorate.Tests.Repository.Documents;

/// <summary>Follows the procedures in members.md, with its commands and the basic zoo.cfg of ensembles.md.</summary>
[Slow]
public sealed class MembersGuideTests
{
    private static readonly MarkdownFile Guide = MarkdownFile.Of("hosts/docs/operating/members.md");

    private static string Three => ClusterGuideTests.BasicConfig;

    private static string LineOfFourth => Quote("Add a member", @"server\.4=[^""]+");

    [Fact]
    public Task A_single_server_grows_to_four_members_and_shrinks_to_three() => GuideMachines.Run(static async machines =>
    {
        machines.Start(1, WithoutLines(Three, "server.", "quor"));
        await machines.UntilStatus(1, "problems  none");
        await machines.Type("quorate create /kept --server host1");
        await machines.Stop(1);
        for (var host = 1; host <= 3; host++)
            machines.Start(host, Three);
        await machines.UntilStatus(1, "is the leader");
        await Follow(machines, "From one server to three", "add");
        await AssertServing(machines, 1, 2, 3);

        var four = $"{Three}{LineOfFourth}\n";
        machines.Start(4, four);
        await Follow(machines, "Add a member", "add");
        machines.Configure(four);
        await AssertServing(machines, 1, 2, 3, 4);

        await Follow(machines, "Remove a member", "remove");
        await machines.Stop(3);
        var remaining = WithoutLines(four, "server.3");
        machines.Configure(remaining);
        await AssertServing(machines, 1, 2, 4);

        var observer = Quote("Change a role or an address", @"server\.4=[^`]+");
        await machines.Type($"quorate members add {observer} --wait 120 --dir /var/lib/quorate");
        machines.Configure(remaining.Replace(LineOfFourth, observer, StringComparison.Ordinal));
        await machines.UntilStatus(1, " observer ", "problems  none");
        await AssertServing(machines, 1, 2, 4);
    });

    [Fact]
    public Task Without_autopilot_the_operator_replaces_a_lost_disk() => GuideMachines.Run(static async machines =>
    {
        var config = $"{Three}\nquorate.autopilot=false";
        await machines.StartThree(config);
        await machines.Type("quorate create /kept --server host1");
        await machines.Stop(3);
        Directory.Delete(machines.DataOf(3), recursive: true);
        machines.Start(3, config);
        await machines.UntilStatus(1, "other-disk", "is the leader");
        await Follow(machines, "Replace a lost disk", "replace");
        await AssertServing(machines, 1, 2, 3);
    });

    /// <summary>The second half follows the remedy for other-disk in problems.md.</summary>
    [Fact]
    public Task Autopilot_accepts_a_new_disk_and_the_operator_brings_back_the_original() => GuideMachines.Run(static async machines =>
    {
        await machines.StartThree(Three);
        await machines.Type("quorate create /kept --server host1");
        await machines.Stop(3);
        machines.Move(from: 3, to: 4);
        machines.Start(3, Three);
        await machines.UntilStatus(3, "3 members", "problems  none");
        await AssertServing(machines, 1, 2, 3);

        await machines.Stop(3);
        machines.Move(from: 3, to: 5);
        machines.Move(from: 4, to: 3);
        machines.Start(3, Three);
        await machines.UntilStatus(1, "other-disk", "is the leader");
        await Follow(machines, "Replace a lost disk", "replace");
        await AssertServing(machines, 1, 2, 3);
    });

    [Fact]
    public Task A_machine_is_replaced_and_the_members_move() => GuideMachines.Run(static async machines =>
    {
        await machines.StartThree(Three);
        await machines.Type("quorate create /kept --server host1");
        await machines.Stop(3);
        await machines.UntilStatus(1, "not connected", "is the leader");
        await Follow(machines, "Replace a dead machine", "remove");
        var config = $"{WithoutLines(Three, "server.3")}{LineOfFourth}\n";
        machines.Start(4, config);
        await Follow(machines, "Replace a dead machine", "add");
        machines.Configure(config);
        await AssertServing(machines, 1, 2, 4);

        await machines.Stop(4);
        machines.Move(from: 4, to: 5);
        config = WithHost(config, from: 4, to: 5);
        machines.Start(5, config, id: 4);
        await machines.UntilStatus(1, "is the leader");
        await machines.Type($"quorate members add {WithHost(LineOfFourth, from: 4, to: 5)} --wait 120 --dir /var/lib/quorate");
        machines.Configure(config);
        await AssertServing(machines, 1, 2, 5);

        (int Id, int From, int To)[] moves = [(1, 1, 6), (2, 2, 7), (4, 5, 4)];
        foreach (var (_, from, to) in moves)
        {
            await machines.Stop(from);
            machines.Move(from, to);
            config = WithHost(config, from, to);
        }
        foreach (var (id, _, to) in moves)
            machines.Start(to, config, id);
        await AssertServing(machines, 4, 6, 7);
    });

    [Fact]
    public Task Autopilot_replaces_a_member_when_the_members_file_changes() => GuideMachines.Run(static async machines =>
    {
        var members = Quote("Autopilot", @"quorate\.founders=[^`]+");
        var config = $"{WithoutLines(Three, "server.")}{Quote("Autopilot", @"quorate\.autopilot=true")}\n"
            + $"dynamicConfigFile={machines.Write("members", members)}\n";
        await machines.StartThree(config);
        await machines.Type("quorate create /kept --server host1");

        machines.Write("members", $"{WithoutLines(members, "quorate.founders", "server.3")}{LineOfFourth}\n");
        machines.Start(4, config);
        await machines.UntilStatus(1, "host4:2888", "3 members", "problems  none");
        await machines.Stop(3);
        await AssertServing(machines, 1, 2, 4);
    });

    /// <summary>Returns the first match of a pattern under the given heading of the guide.</summary>
    private static string Quote(string heading, string pattern)
    {
        var match = Regex.Match(Guide.Text.Split($"## {heading}\n")[1].Split("\n## ")[0], pattern);
        Assert.True(match.Success, $"{heading} has no {pattern}");
        return match.Value;
    }

    /// <summary>Runs the guide's command on host1. It may wait longer than the guide says, because the test machine can be slow.</summary>
    private static Task<string> Follow(GuideMachines machines, string heading, string verb)
    {
        var command = Quote(heading, $"quorate members {verb} [^`\n]+").Split(" --wait")[0];
        return machines.Type($"{command} --wait 120 --dir /var/lib/quorate");
    }

    /// <summary>Asserts that the given machines form a healthy cluster that has kept its data, and publishes no client addresses.</summary>
    private static async Task AssertServing(GuideMachines machines, params int[] hosts)
    {
        var cancel = TestContext.Current.CancellationToken;
        await machines.UntilHealthy(hosts.Length);
        foreach (var host in hosts)
        {
            await using var client = new QuorateConnection($"host{host}:2181");
            Assert.NotNull(await client.ExistsAsync("/kept", cancel));
        }
        Assert.DoesNotContain(';', await machines.Type($"quorate get /zookeeper/config --server host{hosts[0]}"));
    }

    private static string WithoutLines(string config, params string[] prefixes) => string.Join('\n', config.Split('\n')
        .Where(line => !Array.Exists(prefixes, prefix => line.StartsWith(prefix, StringComparison.Ordinal))));

    private static string WithHost(string text, int from, int to) => text.Replace($"host{from}:", $"host{to}:", StringComparison.Ordinal);
}
