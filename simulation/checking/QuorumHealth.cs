using System.Numerics;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Times;

namespace Quorate.Simulation;

/// <summary>
/// Detects whether a majority of the voters has been healthy and connected without interruption. Only then must dead sessions
/// expire in time. It must be the same majority all the time, connected in both directions, with disks at full speed. If the membership
/// changes, all servers are needed, since any of them may be a voter.
/// </summary>
internal sealed class QuorumHealth(World world, SessionExpiry expiry)
{
    /// <summary>The highest frame loss, per million, at which progress is still demanded.</summary>
    private const int LossMax = 1000;

    private uint _majority;   // the majority as a bit mask by node; 0 if there is none

    /// <summary>The time since which the same majority has been healthy, or never if there is none.</summary>
    public TrueTime Since { get; private set; } = TrueTime.Never;

    /// <summary>The time of the last election.</summary>
    public TrueTime ElectedAt { get; private set; }

    /// <summary>Returns whether a member belongs to that majority.</summary>
    public bool IsInMajority(MemberComputer member) => (_majority >> member.Node & 1) != 0;

    /// <summary>Looks for the majority again, after a member, a disk or a link has changed.</summary>
    public void Update()
    {
        var connected = ConnectedVoters();
        if (_majority != 0 && IsFullyConnected(_majority, connected))
            return;
        if (_majority != 0)
            expiry.QuorumChanged(isConnected: false);
        _majority = FindMajority(connected);
        Since = _majority != 0 ? world.Now : TrueTime.Never;
        if (_majority != 0)
            expiry.QuorumChanged(isConnected: true);
    }

    /// <summary>Records that a leader was elected.</summary>
    public void LeaderElected()
    {
        expiry.LeaderChanged(world.Now - ElectedAt);
        ElectedAt = world.Now;
    }

    /// <summary>Returns the connected voters of each voter as bit masks. The mask of a voter that is not healthy is 0.</summary>
    private uint[] ConnectedVoters()
    {
        var voters = world.Scenario.ChangesMembers ? world.Scenario.Servers : world.Scenario.Members;
        var connected = new uint[voters];
        if ((world.Scenario.Network.Loss > LossMax && world.Phase != Phase.Calm) || world.HistoryCheckers.Liveness.ProofOfLoss is not null)
            return connected;
        for (var a = 0; a < voters; a++)
            for (var b = 0; b < voters && CanVote(world.Members[a]); b++)
                if (a == b || (CanVote(world.Members[b]) && world.Network.IsClear(a, b)))
                    connected[a] |= 1u << b;
        return connected;
    }

    /// <summary>
    /// Returns whether a member can help to commit. A member that is far behind cannot until it has caught up.
    /// </summary>
    private static bool CanVote(MemberComputer member) => member.IsHealthy && !member.IsFarBehind && !member.IsLossUnknown;

    private static bool IsFullyConnected(uint group, uint[] connected)
    {
        for (var rest = group; rest != 0; rest &= rest - 1)
            if ((connected[BitOperations.TrailingZeroCount(rest)] & group) != group)
                return false;
        return true;
    }

    /// <summary>
    /// Removes the voter with the fewest connections until all remaining voters are connected to each other. Returns 0 if too few remain.
    /// </summary>
    private uint FindMajority(uint[] connected)
    {
        var group = 0u;
        for (var voter = 0; voter < connected.Length; voter++)
            group |= connected[voter] == 0 ? 0 : 1u << voter;
        while (BitOperations.PopCount(group) > (world.Scenario.ChangesMembers ? connected.Length - 1 : connected.Length / 2))
        {
            if (IsFullyConnected(group, connected))
                return group;
            var worst = -1;
            for (var voter = 0; voter < connected.Length; voter++)
                if ((group >> voter & 1) != 0
                    && (worst < 0 || BitOperations.PopCount(connected[voter] & group) < BitOperations.PopCount(connected[worst] & group)))
                    worst = voter;
            group &= ~(1u << worst);
        }
        return 0;
    }
}
