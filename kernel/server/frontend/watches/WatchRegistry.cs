using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Frontend;

/// <summary>The watches that connections have set. The <see cref="WatchTrigger"/> fires them.</summary>
internal sealed class WatchRegistry(WatchTable table, Connections connections, Machine machine, Settings settings, Limits limits)
{
    private const WatchKinds ForDataEvents = WatchKinds.All & ~WatchKinds.Child;

    /// <summary>The number of data watches and child watches. A persistent watch counts as both.</summary>
    public int Count => table.DataCount + table.ChildCount;

    /// <summary>The number of connections with data watches, of paths with data watches, and of data watches.</summary>
    public (int Connections, int Paths, int Watches) DataWatches => (table.ConnectionsWithData, table.PathsWithData, table.DataCount);

    /// <summary>Returns the number of paths that a connection watches.</summary>
    public int CountOf(Connection connection) => table.CountOf(connection.Slot);

    /// <summary>
    /// Sets a watch that the <see cref="ClientBudget"/> has admitted. The connection is closed if it has too many.
    /// </summary>
    public void Set(Connection connection, ReadOnlySpan<byte> path, WatchKinds kinds, Effects effects)
    {
        if (connection.IsGone)
            return;
        if (table.CountOf(connection.Slot) >= limits.WatchesPerConnection && table.KindsOf(connection.Slot, path) == WatchKinds.None)
        {
            connections.Refuse(
                connection, $"it reached the limit of {limits.WatchesPerConnection} watches (quorate.maxWatchesPerConnection)", effects);
            return;
        }
        var bytesBefore = table.Bytes;
        table.Set(connection.Slot, path, kinds);
        connection.Watches.Count(addedBytes: table.Bytes - bytesBefore, totalBytes: table.BytesOf(connection.Slot));
    }

    /// <summary>
    /// Returns whether a znode exists but the client may not read it. Missing znodes are not hidden, because exists reveals them anyway.
    /// </summary>
    public bool IsHidden(Connection connection, ReadOnlySpan<byte> path)
    {
        var tree = machine.Tree;
        var slot = tree.Find(path);
        if (slot == Tree.None)
            return false;
        return !machine.Access.Allows(tree.Acls, tree.AclOf(slot), Permissions.Read, connection.Identities, settings.SkipAcl);
    }

    /// <summary>Lists every data watch with its session, until the listing is full.</summary>
    /// <remarks>
    /// The connections with the most watches come first, so that a truncated listing still reveals a watch leak. Once a connection has
    /// filled half the listing, its remaining watches are listed after those of all other connections.
    /// </remarks>
    public void ListData(IAdminListing to)
    {
        var left = table.DataCount;
        var watchers = new PriorityQueue<int, int>();
        for (var slot = 0; slot < connections.Slots; slot++)
            if (connections[slot] is not null && table.CountOf(slot) > 0)
                watchers.Enqueue(table.FirstOf(slot), -table.CountOf(slot));
        while (!to.IsFull && watchers.TryDequeue(out var watch, out _))
        {
            for (var share = Math.Max(1, limits.ListingLines / 2); share > 0 && watch != WatchTable.None && !to.IsFull; share--)
            {
                if ((table[watch].Kinds & ForDataEvents) != 0)
                {
                    to.Path(connections[table[watch].Connection]!.Session, table.PathOf(watch));
                    left--;
                }
                watch = table[watch].NextOfConnection;
            }
            if (watch != WatchTable.None)
                watchers.Enqueue(watch, 0);
        }
        // If the listing is not full, the unlisted watches belong to closed connections and are not reported as omitted.
        to.LeaveOut(to.IsFull ? left : 0);
    }
}
