namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of the herd effect. A contender watches its own znode and its nearest predecessors, as many as there are permits. So a
/// release never wakes all contenders.
/// </summary>
internal sealed class HerdEffect : Checker
{
    /// <summary>Checks the watches that a recipe sets in a step.</summary>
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
