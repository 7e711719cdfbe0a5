namespace Quorate.Tests.Hosting;

internal static class Worlds
{
    public static TimeSpan Seconds(double count) => TimeSpan.FromSeconds(count);

    /// <summary>
    /// Runs an application without faults, and asserts that it finishes within a simulated minute. The simulation runs twice, to check that
    /// it is deterministic.
    /// </summary>
    public static void RunAlone(Func<Task> main) => Chaos.Replay(seed: 1, async world =>
    {
        var hasEnded = false;
        world.Ensemble(members: 1);
        world.Computer("app").RunApplication(async _ =>
        {
            await main();
            hasEnded = true;
        });
        await world.CalmAsync(Seconds(60));
        Assert.True(hasEnded, "The application has not ended.");
    });

    /// <summary>Simulates machines a and b for a minute with the given faults, which refer to them as c1 and c2.</summary>
    public static void RunPair(string faults, Action<ChaosWorld> describe) =>
        Chaos.Replay($"members 1\nclient 1 program=a\nclient 2 program=b\n{faults}", async world =>
        {
            describe(world);
            await world.StormAsync(Faults.All, Seconds(60));
        });

    /// <summary>Runs the given chaos test, and returns the name of the check that failed, or null if the test passes.</summary>
    public static string? VerdictOf(Action test) =>
        Record.Exception(test) is { } found ? Assert.IsType<ChaosException>(found).Verdict : null;

    public static IHost HostOf(Func<CancellationToken, Task> backgroundService)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddHostedService(_ => new Worker(backgroundService));
        return builder.Build();
    }

    private sealed class Worker(Func<CancellationToken, Task> execute) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => execute(stoppingToken);
    }
}
