namespace Quorate.Tests.Hosting;

/// <summary>Tests what a lock holder observes when it resumes from a process pause long after its lease has expired.</summary>
[NeedsDotnet10]
public class PauseTests
{
    private const string Scenario = "members 1\nclient 1 program=a\nat 5s pause c1 for 30s";

    [Theory, InlineData(true, true), InlineData(true, false), InlineData(false, true)]
    public void After_a_pause_the_cancellation_token_may_lag_but_MayAct_never_does(bool isApplication, bool waitsForTimer)
    {
        Assert.Equal(["StaleMaster", "passed"], Verdicts(static lease => !lease.CancellationToken.IsCancellationRequested));
        Assert.Equal(["passed"], Verdicts(static lease => lease.MayAct));

        IEnumerable<string> Verdicts(Func<Lease, bool> mayAct) => Enumerable.Range(1, 12)
            .Select(seed => VerdictOf(() => Chaos.Replay($"seed {seed}\n{Scenario}", world => World(world, mayAct))) ?? "passed")
            .Distinct().Order(StringComparer.Ordinal);

        async Task World(ChaosWorld world, Func<Lease, bool> mayAct)
        {
            var ensemble = world.Ensemble(members: 1);
            var ledger = world.Resource("ledger");
            if (isApplication)
                world.Computer("a").RunApplication(Hold);
            else
                world.Computer("a").Run(Hold);
            await world.StormAsync(Faults.All, Seconds(40));
            world.Require(ledger.NeverTwoActors);

            async Task Hold(ChaosComputer computer)
            {
                var lease = await new QuorateConnection(computer.Options(ensemble)).Lock("/order").AcquireAsync();
                var time = isApplication ? TimeProvider.System : computer.Time;
                await (waitsForTimer ? Task.Delay(Seconds(25), time) : ledger.SendAsync(lease, delay: Seconds(6)).AsTask());
                if (mayAct(lease))
                    ledger.Act(lease);
            }
        }
    }
}
