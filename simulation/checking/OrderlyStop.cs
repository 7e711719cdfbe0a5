using Quorate.Kernel;
using Quorate.Simulation.Times;

namespace Quorate.Simulation.Checking;

/// <summary>The checker of orderly stops. A server that was asked to stop waits for its disk, and not for other members.</summary>
internal sealed class OrderlyStop(World world) : Checker
{
    /// <summary>The time for a transfer of leadership, which takes at most an election timeout, on a slow clock.</summary>
    private readonly TimeSpan _limit = 2 * world.Scenario.Settings.ElectionTimeout + TimeSpan.FromSeconds(2);

    private readonly TrueTime[] _since = new TrueTime[world.Members.Length];

    /// <inheritdoc/>
    public override void Started(ServerId member) => _since[world.NodeOf(member)] = world.Now;

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        foreach (var member in world.Members)
            if (member is not { IsHealthy: true, Server.State: ServerState.Stopping, Disk.Waiting: 0 })
                _since[member.Node] = now;
            else if (now - TrueTime.Later(_since[member.Node], member.PausedUntil) > _limit)
                Report($"Member {member.Id} has been stopping since {_since[member.Node]}, and its disk is idle.");
    }
}
