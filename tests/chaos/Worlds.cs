namespace Quorate.Tests.Hosting;

internal static class Worlds
{
    public static TimeSpan Seconds(double count) => TimeSpan.FromSeconds(count);

    /// <summary>Runs an application twice without faults, and requires that it ends within a simulated minute.</summary>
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

    /// <summary>Runs the computers a (c1) and b (c2) for a minute with the given faults.</summary>
    public static void RunPair(string faults, Action<ChaosWorld> describe) =>
        Chaos.Replay($"members 1\nclient 1 program=a\nclient 2 program=b\n{faults}", async world =>
        {
            describe(world);
            await world.StormAsync(Faults.All, Seconds(60));
        });

    /// <summary>Returns the verdict of a test; null if it passes.</summary>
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
