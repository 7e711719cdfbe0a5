using CsCheck;
using Quorate.Tests.EndToEnd.Transcripts;

namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>
/// Differential tests that run the same random client operations against Quorate and ZooKeeper 3.9.4. All replies and watch notifications
/// must be identical.
/// </summary>
/// <remarks>CsCheck_Iter sets the number of runs.</remarks>
[Slow]
public sealed class SideBySideTests(UndisturbedQuorateFixture quorate, UndisturbedZooKeeperFixture zookeeper)
    : IClassFixture<UndisturbedQuorateFixture>, IClassFixture<UndisturbedZooKeeperFixture>
{
    [Fact]
    public async Task Quorate_answers_like_ZooKeeper()
    {
        var real = new TcpTarget((await ((IServerFixture)zookeeper).Server()).Port);
        var ours = new TcpTarget((await ((IServerFixture)quorate).Server()).Port);
        Compare(real, ours);
    }

    /// <summary>A control experiment that compares ZooKeeper with itself, so any difference is a bug in the test harness.</summary>
    [Fact]
    public async Task ZooKeeper_gives_identical_replies_when_the_same_operations_run_twice()
    {
        var real = new TcpTarget((await ((IServerFixture)zookeeper).Server()).Port);
        Compare(real, real);
    }

    /// <summary>
    /// If a multi creates a container with the ephemeral flag, ZooKeeper treats it as ephemeral for the rest of that multi, and so rejects
    /// children. Quorate does not. See kernel/docs/semantics.md#differences-from-zookeeper.
    /// </summary>
    [Fact]
    public async Task Unlike_ZooKeeper_one_multi_can_create_a_container_with_the_ephemeral_flag_and_its_child()
    {
        var real = new TcpTarget((await ((IServerFixture)zookeeper).Server()).Port);
        var ours = new TcpTarget((await ((IServerFixture)quorate).Server()).Port);
        var container = new Request("container", 19, "createContainer", new JuteBytes().Text("/v/a").Text("").Acl().Int(1));
        var child = new Request("child", 1, "create", new JuteBytes().Text("/v/a/x").Text("").Acl().Int(0));
        Step[] separate = [new(0, Steps.MultiOf(container)), new(0, Steps.MultiOf(child))];
        Step[] together = [new(0, Steps.MultiOf(container, child))];

        var separateLog = StepRunner.Log(real, separate);
        Assert.Contains(separateLog, NamesChild);
        Assert.Equal(separateLog, StepRunner.Log(ours, separate));
        Assert.Contains(StepRunner.Log(real, together), static line => line.Contains("\"err\": -108", StringComparison.Ordinal));
        Assert.Contains(StepRunner.Log(ours, together), NamesChild);

        static bool NamesChild(string line) => line.Contains("\"path\": \"/v/a/x\"", StringComparison.Ordinal);
    }

    private static void Compare(TcpTarget one, TcpTarget other) => Steps.Sequences.Sample(
        steps =>
        {
            var (want, got) = (StepRunner.Log(one, steps), StepRunner.Log(other, steps));
            for (var at = 0; at < Math.Max(want.Count, got.Count); at++)
            {
                var (right, answer) = (want.ElementAtOrDefault(at), got.ElementAtOrDefault(at));
                Assert.True(right == answer, $"want {right}\ngot  {answer}\nafter\n{string.Join('\n', want.Take(at))}");
            }
        },
        threads: 1,
        print: steps => string.Join('\n', steps.Select(step => step.ToString())));
}
