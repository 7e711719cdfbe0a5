using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>Finds the parts of an imported state that would not work as they did in ZooKeeper.</summary>
internal static class ImportObstacles
{
    /// <summary>The bytes of a setData besides path and data: xid, opcode, two lengths and the version.</summary>
    private const int SetDataOverhead = 5 * sizeof(int);

    /// <summary>The message shown to the operator when imported ACLs contain identities that clients cannot authenticate as.</summary>
    public const string OnIdentities = "The ACLs contain identities that need a setting or are not supported. Those with the sasl scheme "
        + "grant nothing until clients can authenticate with SASL (java.security.auth.login.config). Other schemes grant nothing "
        + "to any client: change the ACLs in ZooKeeper before the import, or afterwards as the superuser.";

    /// <summary>Lists, alphabetically, the ACL identities whose scheme is unsupported or works only if SASL is configured.</summary>
    public static IReadOnlyList<UnusableIdentity> Identities(Tree tree)
    {
        var found = new SortedDictionary<string, UnusableIdentity>(StringComparer.Ordinal);
        var ofAcl = new List<string>?[tree.Acls.HighWater];   // cached per ACL, because most znodes share a few ACLs
        for (var slot = Tree.Root; slot != Tree.None; slot = tree.NextInSubtree(slot, Tree.Root))
            foreach (var identity in ofAcl[tree.AclOf(slot)] ??= Identities(tree.Acls[tree.AclOf(slot)]))
                found[identity] = found.TryGetValue(identity, out var known)
                    ? known with { Znodes = known.Znodes + 1 }
                    : new(identity, 1, Encoding.UTF8.GetString(tree.PathOf(slot)));
        return new List<UnusableIdentity>(found.Values);
    }

    /// <summary>Describes each limit that the state exceeds, with the setting that raises it.</summary>
    public static List<string> Sizes(Machine machine, Limits limits)
    {
        var tree = machine.Tree;
        var largest = Tree.Root;   // the znode that needs the largest setData request
        var widest = Tree.Root;    // the znode with the longest list of children
        int request = 0, levels = 0, ephemerals = 0, entries = 0, aclBytes = 0;   // the largest values seen so far
        for (var slot = Tree.Root; slot != Tree.None; slot = tree.NextInSubtree(slot, Tree.Root))
        {
            var bytes = SetDataOverhead + tree.PathOf(slot).Length + tree.DataOf(slot, out _).Length;
            if (bytes > request)
            {
                largest = slot;
                request = bytes;
            }
            levels = Math.Max(levels, tree.PathOf(slot).Count((byte)'/'));
            entries = Math.Max(entries, tree.Acls[tree.AclOf(slot)].Count);
            aclBytes = Math.Max(aclBytes, tree.Acls.BytesOf(tree.AclOf(slot)).Length);
            if (tree.ListBytesOf(slot) > tree.ListBytesOf(widest))
                widest = slot;
            if (tree.ZnodeOf(slot) is { IsEphemeral: true } znode)
                ephemerals = Math.Max(ephemerals, tree.EphemeralCountOf(znode.EphemeralOwner));
        }
        var exceeded = new List<string>();
        if (request > limits.FrameBytes)
            exceeded.Add(FormattableString.Invariant($"Writing {Encoding.UTF8.GetString(tree.PathOf(largest))} takes {request} bytes, ")
                + "more than jute.maxbuffer allows. Quorate cannot see ZooKeeper's JVM options: set jute.maxbuffer in every "
                + FormattableString.Invariant($"zoo.cfg to the same value, at least {request}."));
        Check(tree.Count, StateBudget.Usable(limits.Znodes), "znodes", "maxZnodes");
        Check(tree.Bytes, StateBudget.Usable(limits.DataBytes), "bytes of paths and data", "maxDataBytes");
        var stateBytes = StateBudget.BytesOf(tree);
        var usable = StateBudget.Usable(limits.StateBytes);
        if (stateBytes > usable)
            exceeded.Add(FormattableString.Invariant($"The znodes require {stateBytes} bytes, but Quorate would allow {usable}. ")
                + "Give every member more memory: the default for quorate.maxStateBytes scales with it.");
        var directory = Encoding.UTF8.GetString(tree.PathOf(widest));
        Check(tree.ListBytesOf(widest), limits.ListBytes, $"bytes in the child list of {directory}", "maxListBytes");
        Check(2 * tree.ListBytesOf(widest), limits.ClientBytes, $"bytes needed to send the child list of {directory}", "maxClientBytes");
        Check(aclBytes, limits.BytesPerAcl, "bytes in an ACL", "maxBytesPerAcl");
        Check(machine.Sessions.Count, limits.Sessions, "sessions", "maxSessions");
        Check(levels, limits.PathDepth, "levels in a path", "maxPathLevels");
        Check(entries, limits.AclEntries, "entries in an ACL", "maxAclEntries");
        Check(ephemerals, limits.EphemeralsPerSession, "ephemerals in one session", "maxEphemeralsPerSession");
        return exceeded;

        void Check(long size, long limit, string unit, string key)
        {
            if (size > limit)
                exceeded.Add(FormattableString.Invariant($"There are {size} {unit}, but Quorate would allow {limit}. ")
                    + $"Set quorate.{key} in every zoo.cfg.");
        }
    }

    private static List<string> Identities(AclList acl)
    {
        var identities = new List<string>();
        foreach (var entry in acl)
        {
            if (Schemes.IsInLists(entry.Scheme))
                continue;
            var identity = $"{Encoding.UTF8.GetString(entry.Scheme)}:{Encoding.UTF8.GetString(entry.Id)}";
            if (!identities.Contains(identity))
                identities.Add(identity);
        }
        return identities;
    }
}
