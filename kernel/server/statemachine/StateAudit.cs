using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>
/// Validates a state that was restored from a backup or imported from ZooKeeper, and so cannot be trusted to be consistent
/// (docs/design/storage.md#invalid-content).
/// </summary>
internal static class StateAudit
{
    /// <summary>
    /// How far a znode's ordinal (its creation order among its siblings) may exceed the last zxid, so that ordinals cannot overflow.
    /// Ordinals start at 0 or at a czxid, and grow by one per create. The bound is relative to the zxid, so a state that passes the audit
    /// still passes it after further writes.
    /// </summary>
    private const long OrdinalLeadMax = 1L << 56;

    /// <summary>Describes the first inconsistency in the given state, or returns null if there is none. Visits every znode.</summary>
    /// <param name="machine">The state machine to check. It must have no open transaction.</param>
    /// <param name="last">The zxid of its last transaction.</param>
    public static string? FlawOf(Machine machine, Zxid last)
    {
        var tree = machine.Tree;
        foreach (var owner in tree.EphemeralOwners())
            if (machine.Sessions.Find(owner) == Sessions.None)
                return $"session {owner} has ephemerals but is not open";
        for (var slot = Tree.Root; slot != Tree.None; slot = tree.NextInSubtree(slot, Tree.Root))
            if ((Int128)tree.ZnodeOf(slot).Ordinal - last.Value > OrdinalLeadMax)
                return "a znode's ordinal leaves no room for further siblings";
        try
        {
            tree.CheckInvariants();
            return null;
        }
        catch (BrokenInvariantException e)
        {
            return e.Message;
        }
    }
}
