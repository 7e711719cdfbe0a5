using System.Text.RegularExpressions;
using Quorate.Kernel.Recipes;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>The part that an ephemeral znode plays in a lock, an election or a semaphore.</summary>
internal enum LockRole
{
    None,
    /// <summary>A contender in the queue of a Quorate, Curator or kazoo recipe. Its name tells the recipe.</summary>
    Contender,
    /// <summary>The holder of a permit of kazoo's semaphore.</summary>
    HoldsPermit,
    /// <summary>A contender for the lock that a client of kazoo's or Curator's semaphore holds while it waits for a permit.</summary>
    AwaitsPermit,
    /// <summary>A guess: a sequential znode of an unknown recipe.</summary>
    Sequential,
    /// <summary>A guess: a single znode with the name of a leader.</summary>
    Leader,
    /// <summary>A guess: a single znode that has the name of a lock, or no siblings.</summary>
    Single,
}

/// <summary>Heuristics by which the web console recognizes locks and elections. The server does not know what a znode means.</summary>
internal sealed partial class LockPaths
{
    private readonly TextBuffer _text = new();

    /// <summary>kazoo's semaphore has its lock at its own path with this suffix.</summary>
    private static ReadOnlySpan<byte> KazooGate => "-__lock__"u8;

    /// <summary>Returns whether the znode is named like one in the queue of a Quorate, Curator or kazoo recipe.</summary>
    public static bool IsInQueue(Tree tree, int slot) => IsContender(tree, slot) || LockTwin.IsTwin(tree.NameOf(slot));

    /// <summary>Returns the role of an ephemeral znode.</summary>
    /// <param name="tree">The tree.</param>
    /// <param name="slot">The znode.</param>
    /// <param name="lockPath">The path under which the console lists the lock. It is a prefix of the znode's path.</param>
    public LockRole RoleOf(Tree tree, int slot, out ReadOnlySpan<byte> lockPath)
    {
        var parent = tree.PathOf(tree.ParentOf(slot));
        lockPath = parent;
        if (LockTwin.IsTwin(tree.NameOf(slot)))
            return LockRole.None;
        if (IsContender(tree, slot))
        {
            if (!parent.EndsWith(KazooGate))
                return IsCuratorGate(tree, parent) ? LockRole.AwaitsPermit : LockRole.Contender;
            lockPath = parent[..^KazooGate.Length];
            return LockRole.AwaitsPermit;
        }
        var name = _text.Decode(tree.NameOf(slot));
        if (KazooPermit().IsMatch(name) && tree.Find([.. parent, .. KazooGate]) != Tree.None)
            return LockRole.HoldsPermit;
        var isInstance = RegistryPaths.LooksLikeInstance(tree, slot);
        var isOnlyChild = tree.ChildCountOf(tree.ParentOf(slot)) == 1;
        if (isInstance && !isOnlyChild)
            return LockRole.None;
        if (Sequential().IsMatch(name))
            return isInstance ? LockRole.None : LockRole.Sequential;
        lockPath = tree.PathOf(slot);
        if (LeaderName().IsMatch(name) && !name.ContainsAnyInRange('0', '9'))
            return LockRole.Leader;
        var isAlone = isOnlyChild && !MemberName().IsMatch(name) && !isInstance;
        return isAlone || LockPath().IsMatch(_text.Decode(lockPath)) ? LockRole.Single : LockRole.None;
    }

    private static bool IsContender(Tree tree, int slot) => LockMode.TryParseNumber(tree.NameOf(slot), out _);

    /// <summary>Returns whether the path is the lock of Curator's semaphore, which has its permits in the sibling "leases".</summary>
    private static bool IsCuratorGate(Tree tree, ReadOnlySpan<byte> path)
    {
        if (!path.EndsWith("/locks"u8))
            return false;
        var leases = tree.Find([.. path[..^"locks".Length], .. "leases"u8]);
        var oldest = leases == Tree.None ? Tree.None : tree.FirstChild(leases);
        return oldest != Tree.None && IsContender(tree, oldest) && tree.NameOf(oldest).IndexOf("-lease-"u8) > 0;
    }

    [GeneratedRegex("^[0-9a-f]{32}$")]
    private static partial Regex KazooPermit();

    /// <summary>A longer number may be a timestamp, so it counts only if it ends in a zero-padded counter.</summary>
    [GeneratedRegex("(^|[^0-9])[0-9]{10}$|0000[0-9]{6}$")]
    private static partial Regex Sequential();

    /// <summary>Matches /controller of Kafka, /hbase/master, and ActiveStandbyElectorLock of Hadoop.</summary>
    [GeneratedRegex("leader|master|controller|primary|elect", RegexOptions.IgnoreCase)]
    private static partial Regex LeaderName();

    /// <summary>Matches the ids and addresses that name the entries of a member list.</summary>
    [GeneratedRegex("^[0-9]+$|[:,][0-9]")]
    private static partial Regex MemberName();

    [GeneratedRegex("lock$|/locks?/[^/]+$", RegexOptions.IgnoreCase)]
    private static partial Regex LockPath();
}
