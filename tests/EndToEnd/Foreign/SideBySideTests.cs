using CsCheck;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.Foreign;

/// <summary>
/// Random operations of a few clients with Quorate and with ZooKeeper 3.9.4. All replies and notifications must be equal.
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

    /// <summary>Any difference in this test is an error of the test itself.</summary>
    [Fact]
    public async Task ZooKeeper_answers_like_another_ZooKeeper()
    {
        var real = new TcpTarget((await ((IServerFixture)zookeeper).Server()).Port);
        Compare(real, real);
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
