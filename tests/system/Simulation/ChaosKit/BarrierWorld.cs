using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// A simulation of incident S-54 for the simple barrier. One client raises and lifts barriers ("gates"), and two wait at them, while
/// connections break and a fourth client triggers unrelated watch events by writing to the barrier znodes. No client may pass a barrier
/// before the first client has started to lift it.
/// </summary>
internal sealed class BarrierWorld
{
    private readonly HashSet<int> _lifted = [];
    private int _made, _closed, _passed;
    private string? _problem;

    private static string PathOf(int gate) => $"/gates/gate-{gate}";

    /// <summary>Runs the barrier clients under faults, and checks that they pass lifted barriers but never raised ones.</summary>
    /// <param name="world">The simulation to run in.</param>
    /// <param name="wait">The code under test, which waits for the barrier at the given path to be lifted.</param>
    public static async Task World(ChaosWorld world, Func<QuorateSession, string, Task> wait)
    {
        var (gates, ensemble) = (new BarrierWorld(), world.Ensemble(members: 3));
        world.Computer("keeper").Run(async computer =>
        {
            await using var client = await computer.ConnectAsync(ensemble);
            await gates.Keep(client, computer.Time);
        });
        foreach (var name in (string[])["waiter-1", "waiter-2"])
            world.Computer(name).Run(async computer =>
            {
                await using var client = await computer.ConnectAsync(ensemble);
                await gates.Pass(client, computer, wait);
            });
        world.Computer("scribbler").Run(async computer =>
        {
            await using var client = await computer.ConnectAsync(ensemble);
            await gates.Scribble(client, computer.Time);
        });

        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(2));
        var before = gates._passed;
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(
            Requirement.That("ClosedGate", () => gates._problem),
            Requirement.That(
                "OpenGate", () => gates._passed > before + 2 ? null : "No client passed the gates that were opened in the calm."));
    }

    /// <summary>
    /// Repeatedly raises and lifts barriers. Each barrier gets a new path, so that a delayed request from before a crash cannot affect a
    /// later barrier.
    /// </summary>
    private async Task Keep(QuorateSession client, TimeProvider time)
    {
        while (true)
        {
            for (var gate = 1; gate <= _made; gate++)
                if (_lifted.Add(gate) || gate == _made)
                    await client.Barrier(PathOf(gate)).LiftAsync();
            var next = ++_made;
            await client.Barrier(PathOf(next)).RaiseAsync();
            _closed = next;
            await Task.Delay(TimeSpan.FromSeconds(3), time);
        }
    }

    private async Task Pass(QuorateSession client, ChaosComputer computer, Func<QuorateSession, string, Task> wait)
    {
        var last = 0;
        while (true)
        {
            var gate = _closed;
            if (gate == last || _lifted.Contains(gate))
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), computer.Time);
                continue;
            }
            last = gate;
            // Sync first: a lagging server may not have the barrier znode yet, so the barrier would appear to be lifted.
            await client.SyncAsync();
            await wait(client, PathOf(gate));
            _passed++;
            if (!_lifted.Contains(gate))
                _problem ??= $"{computer.Name} passed gate {gate}, which was still closed.";
        }
    }

    private async Task Scribble(QuorateSession client, TimeProvider time)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(400), time);
            try
            {
                await client.SetDataAsync(PathOf(_closed), "scribbled"u8.ToArray());
            }
            catch (NoNodeException)
            {
                // The barrier is not raised, so it has no znode to write to.
            }
        }
    }
}
