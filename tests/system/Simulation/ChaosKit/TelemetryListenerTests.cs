using System.Diagnostics;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests that telemetry listeners do not affect the simulation. Listeners are process-wide, so a test that runs in parallel can add one at
/// any time.
/// </summary>
public class TelemetryListenerTests
{
    [Fact]
    public void Adding_an_ActivityListener_between_two_runs_of_a_seed_does_not_break_determinism()
    {
        using var listener = new ActivityListener { ShouldListenTo = static source => source.Name == ClientTelemetry.Name };
        var runs = 0;
        Chaos.Replay(seed: 1, world =>
        {
            if (++runs == 2)
                ActivitySource.AddActivityListener(listener);
            return Read(world);
        });
        Assert.Equal(2, runs);
    }

    private static async Task Read(ChaosWorld world)
    {
        var ensemble = world.Ensemble(members: 1);
        world.Computer("reader").Run(async computer =>
        {
            await using var client = await computer.ConnectAsync(ensemble);
            await client.ExistsAsync("/");
        });
        await world.CalmAsync(TimeSpan.FromSeconds(10));
    }
}
