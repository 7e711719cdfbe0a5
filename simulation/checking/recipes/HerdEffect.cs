namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that releasing a lock causes no thundering herd. A contender may watch only its own znode and one predecessor per permit, so a
/// release never wakes all contenders.
/// </summary>
internal sealed class HerdEffect : Checker
{
    /// <summary>Checks that a lock recipe sets no more watches in one step than it needs.</summary>
    /// <param name="client">The name of the client.</param>
    /// <param name="watches">The number of watches.</param>
    /// <param name="permits">The number of permits.</param>
    /// <param name="ruledOut">
    /// The number of znodes that were read and turned out to be successors. Once the sequence counter is exhausted, names no longer give
    /// the order, so a contender must read extra znodes to find its predecessors.
    /// </param>
    public void Watched(string client, int watches, int permits, int ruledOut = 0)
    {
        var most = permits + 1 + ruledOut;
        if (watches > most)
            Report($"{client} watches {watches} znodes of a queue at once, including its own. At most {most} are needed.");
    }
}
