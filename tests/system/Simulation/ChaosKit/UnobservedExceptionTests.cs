using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests that an exception in a task that the program never awaits fails the simulation, while a task that it may still await does not.
/// </summary>
[Slow]
public class UnobservedExceptionTests
{
    public static TheoryData<string> Ways => ["at once", "later", "in a factory's task", "in a task among others", "in a variable"];

    [Theory]
    [MemberData(nameof(Ways))]
    public void An_exception_in_a_task_that_is_not_awaited_fails_the_run(string way)
    {
        var first = Find();
        Assert.Equal("Exception", first.Verdict);
        Assert.Contains(
            "a failed in a task that it does not await: System.InvalidOperationException: The books do not balance.; at", first.Message,
            StringComparison.Ordinal);
        Assert.Equal(first.Message.Split("To reproduce it")[0], Find().Message.Split("To reproduce it")[0]);

        ChaosException Find() => Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 3, async world =>
        {
            world.Computer("a").Run(async computer =>
            {
                var kept = Start(way, computer);
                while (true)
                    await Task.Delay(TimeSpan.FromSeconds(kept is null ? 2 : 1), computer.Time);
            });
            await world.CalmAsync(TimeSpan.FromSeconds(10));
            world.Require(Requirement.That("Consequence", static () => "The task has ended."));
        }));
    }

    /// <summary>
    /// The program awaits the failed task only after 25 s, and its first run crashes before that. Neither run may be reported for an
    /// unobserved exception.
    /// </summary>
    [Fact]
    public void A_failed_task_that_is_awaited_later_does_not_fail_the_run()
    {
        var caught = 0;
        Chaos.Replay("""
            members 1
            client 1 program=a
            at 20s crash c1 for 5s keep
            """, async world =>
        {
            world.Computer("a").Run(async computer =>
            {
                var books = Fail(computer, TimeSpan.FromSeconds(1));
                await Task.Delay(TimeSpan.FromSeconds(25), computer.Time);
                await Assert.ThrowsAsync<InvalidOperationException>(() => books);
                caught++;
            });
            await world.StormAsync(Faults.Crashes, TimeSpan.FromSeconds(40));
            await world.CalmAsync(TimeSpan.FromSeconds(40));
        });
        Assert.Equal(1, caught);
    }

    [Fact]
    public void A_failed_client_request_that_is_not_awaited_does_not_fail_the_run() => Chaos.Check(seeds: 1, async world =>
    {
        var ensemble = world.Ensemble(members: 1);
        world.Computer("a").Run(async computer =>
        {
            await using var client = await computer.ConnectAsync(ensemble);
            _ = client.DeleteAsync("/none").AsTask();
            _ = client.EnsureExistsAsync("/a/b").AsTask();
            await client.SyncAsync();
        });
        await world.CalmAsync(TimeSpan.FromSeconds(10));
    });

    /// <summary>
    /// Starts a task that will throw. Returns the task in the "in a variable" case, where the program keeps a reference to it, and null
    /// otherwise.
    /// </summary>
    private static Task? Start(string way, ChaosComputer computer)
    {
        var task = way switch
        {
            "at once" => Fail(computer, TimeSpan.Zero),
            "later" or "in a variable" => Fail(computer, TimeSpan.FromSeconds(1)),
            "in a factory's task" => Task.Factory.StartNew(
                static () => throw new InvalidOperationException("The books do not balance."), TestContext.Current.CancellationToken,
                TaskCreationOptions.None, TaskScheduler.Current),
            _ => Task.WhenAll(Fail(computer, TimeSpan.Zero), Task.Delay(TimeSpan.FromSeconds(1), computer.Time)),
        };
        return way == "in a variable" ? task : null;
    }

    private static async Task Fail(ChaosComputer computer, TimeSpan delay)
    {
        if (delay > TimeSpan.Zero)
            await Task.Delay(delay, computer.Time);
        throw new InvalidOperationException("The books do not balance.");
    }
}
