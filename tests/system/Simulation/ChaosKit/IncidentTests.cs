using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Reproduces known incidents in other systems that involve client-side recipes. Each incident is a simulation that must pass with
/// Quorate's recipe, and fail with a recipe that has the original bug. Test names begin with the incident number.
/// </summary>
[Slow]
public class IncidentTests
{
    private const int Seeds = 10, SeedsOfMistakes = 40;

    [Fact]
    public void S_54_no_program_passes_a_closed_barrier_after_an_unrelated_event() =>
        Chaos.Check(Seeds,
            static world => BarrierWorld.World(world, static (client, path) => client.Barrier(path).WaitAsync().AsTask()));

    [Fact]
    public void S_54_a_barrier_that_opens_on_an_unrelated_watch_event_is_detected() =>
        Caught("ClosedGate", static world => BarrierWorld.World(world, static async (client, path) =>
        {
            if (await client.WatchExistsAsync(path) is { Value: not null } closed)
                await closed.Changed;
        }));

    [Fact]
    public void S_54_all_parties_enter_and_leave_a_double_barrier_together_despite_unrelated_events() =>
        Chaos.Check(Seeds, static world => DoubleBarrierWorld.World(world, DoubleBarrierWorld.Shipped));

    [Fact]
    public void S_54_a_double_barrier_that_opens_on_an_unrelated_event_is_detected() =>
        Caught("Together", static world => DoubleBarrierWorld.World(world, DoubleBarrierWorld.WithoutChecking));

    [Fact]
    public void S_55_a_cached_subtree_is_correct_after_any_faults() =>
        Chaos.Check(Seeds, static world => TreeCacheWorld.World(world, TreeCacheWorld.Shipped));

    [Fact]
    public void S_55_a_cache_that_does_not_reload_after_session_expiry_is_detected() =>
        Caught("Kept", static world => TreeCacheWorld.World(world, TreeCacheWorld.WithoutRereading));

    /// <summary>
    /// Runs up to <c>SeedsOfMistakes</c> seeds, and asserts that one fails and that it violates the requirement named by
    /// <paramref name="verdict"/>.
    /// </summary>
    private static void Caught(string verdict, Func<ChaosWorld, Task> world)
    {
        for (ulong seed = 1; seed <= SeedsOfMistakes; seed++)
            if (new ChaosRun(world, seed).Run().Violation is { } found)
            {
                TestContext.Current.TestOutputHelper!.WriteLine($"seed {seed}: {found.Checker}: {found.Text}");
                Assert.Equal(verdict, found.Checker);
                return;
            }
        Assert.Fail($"No seed up to {SeedsOfMistakes} found it.");
    }
}
