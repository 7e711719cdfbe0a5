using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>The check of a state that comes from outside, by a restore or an import (docs/design/storage.md#invalid-content).</summary>
internal static class StateAudit
{
    /// <summary>
    /// The most by which an ordinal may exceed the last zxid. Ordinals begin at 0 or at a czxid, and grow by one for each create. The bound
    /// moves with the zxid, so a state that has passed the audit also passes it after further writes.
    /// </summary>
    private const long OrdinalLeadMax = 1L << 56;

    /// <summary>Returns the flaw of a state, or null. It visits each znode.</summary>
    /// <param name="machine">The state, outside of a transaction.</param>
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
