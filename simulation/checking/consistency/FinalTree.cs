using Quorate.Kernel.Trees;

namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the leader's whole tree at the end of a run, because replies reveal only the znodes that clients happen to read. The tree's
/// indexes, totals and allocations must be consistent, and each znode must match the model.
/// </summary>
internal sealed class FinalTree(World world) : Checker
{
    /// <inheritdoc/>
    public override void CalmEnding(TrueTime now) => RunEnding(now);

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        if (world.Checkers.Violation is not null || world.Leader?.Server?.Machine is not { } machine)
            return;
        if (StateAudit.FlawOf(machine, machine.Zxid) is { } flaw)
            Report($"A backup of the leader's state could not be restored: {flaw}");
        Compare(machine, Tree.Root);
    }

    private void Compare(Machine machine, int slot)
    {
        var (tree, path) = (machine.Tree, RequestReader.Text(machine.Tree.PathOf(slot)));
        if (path == PathRules.Config)
            return;
        if (world.HistoryCheckers.CommittedHistory.Model.Find(path, machine.Zxid) is not { } expected || expected.Stat != tree.StatOf(slot)
            || !tree.DataOf(slot, out _).SequenceEqual(expected.Data) || expected.Acl != RequestReader.Read(tree.Acls[tree.AclOf(slot)]))
            Report($"At zxid {machine.Zxid} the leader's znode {path} differs from that of the model: {tree.StatOf(slot)}.");
        else if (ContainerRules.KeepsData(tree, slot) && !expected.IsKeptContainer)
            Report($"At zxid {machine.Zxid} the leader keeps the container {path}, which it has to delete.");
        for (var child = tree.FirstChild(slot); child != Tree.None; child = tree.NextSibling(child))
            Compare(machine, child);
    }
}
