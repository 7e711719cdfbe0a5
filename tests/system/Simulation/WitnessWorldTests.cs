using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

/// <summary>
/// Tests that a simulated witness process does close the session of a client that has exited. Randomized runs check only that it never
/// closes the session of a live client.
/// </summary>
public sealed class WitnessWorldTests
{
    [Theory]
    [InlineData("plain", "kill holder for 10s", true)]
    [InlineData("plain", "kill holder for 1ms", true)]
    [InlineData("hidden", "kill holder for 10s", true)]
    [InlineData("restarting", "kill holder for 10s", true)]
    [InlineData("plain", "pause holder for 10s", false)]
    [InlineData("plain", "cut holder | others for 10s", false)]
    [InlineData("plain", "crash holder for 1ms keep", false)]
    [InlineData("contained", "kill holder for 10s", false)]
    [InlineData("remote", "kill holder for 10s", false)]
    public void A_witness_frees_a_lock_early_only_if_it_can_prove_that_the_holder_exited(string witness, string fault, bool passesOn)
    {
        var world = new World(ScenarioText.Parse($"""
            seed 1
            client 1 workload=job session=8s think=100ms witness={witness}
            client 2 workload=job session=8s think=100ms witness={witness}
            warm-up 4s
            at 5s {fault}
            """));
        world.Start();
        Assert.True(world.RunUntil(Quorate.Simulation.Times.TrueTime.Start + TimeSpan.FromSeconds(8)));
        Assert.Equal(passesOn ? 2 : 1, world.LockHistory.Acquisitions);
    }
}
