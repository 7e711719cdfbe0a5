using System.Buffers.Binary;
using Quorate.Kernel;
using Quorate.Kernel.Importing;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

/// <summary>A copy of an imported znode. The path of the root is empty.</summary>
internal sealed record ImportedNode(
    ReadOnlyMemory<byte> Path, ReadOnlyMemory<byte> Data, bool DataIsNull, string Acl, Znode Stored, Stat Stat)
{
    public long Owner => Stored.Owner;

    public SessionId Session => Stat.EphemeralOwner;

    public Zxid Pzxid => Stat.Pzxid;
}

/// <summary>Exposes the znodes and sessions imported from ZooKeeper as plain lists, for use in assertions.</summary>
internal sealed class ImportedTree(ZooKeeperState state)
{
    private readonly Tree _tree = state.Machine.Tree;

    public Zxid LastZxid => state.LastZxid;

    public ulong Digest => state.Digest;

    public int Count => _tree.Count;

    public int EphemeralCount => _tree.EphemeralCount;

    public int SessionCount => state.Machine.Sessions.Count;

    /// <summary>The sessions, sorted by id.</summary>
    public List<ImportedSession> Sessions =>
    [
        .. Enumerable.Range(0, state.Machine.Sessions.Rows).Select(row => state.Machine.Sessions[row])
            .Where(static session => session.Id != SessionId.None).OrderBy(static session => session.Id.Value)
            .Select(static session => new ImportedSession(session.Id, session.TimeoutMilliseconds)),
    ];

    /// <summary>All znodes in depth-first order, parents before children. Siblings are sorted by creation order, then by path.</summary>
    public List<ImportedNode> Nodes => [.. Below(Tree.Root).Select(NodeAt)];

    /// <summary>ZooKeeper's tree digest, recomputed from scratch over all znodes.</summary>
    public ulong RecomputedDigest => Below(Tree.Root).Aggregate(0ul, (sum, slot) => sum + ZooKeeperDigest.Of(_tree, slot));

    /// <summary>Returns the bytes of the password that ZooKeeper gives to a session.</summary>
    public static byte[] PasswordOf(SessionId session)
    {
        var password = new byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(password, ZooKeeperPassword.Of(session));
        return password;
    }

    public static ImportedNode NodeOf(SnapshotZnode znode)
    {
        var reader = new JuteReader(znode.Acl);
        var acl = Vectors.Acl(AclList.Read(ref reader));
        return new(znode.Path.ToArray(), znode.Data.ToArray(), znode.DataIsNull, acl, znode.Stat, default);
    }

    public ImportedNode? Find(ReadOnlySpan<byte> path) => _tree.Find(path) is var slot and not Tree.None ? NodeAt(slot) : null;

    private IEnumerable<int> Below(int slot)
    {
        var children = new List<int>();
        for (var child = _tree.FirstChild(slot); child != Tree.None; child = _tree.NextSibling(child))
            children.Add(child);
        return children.OrderBy(child => _tree.ZnodeOf(child).Ordinal)
            .ThenBy(child => Convert.ToHexString(_tree.PathOf(child)), StringComparer.Ordinal).SelectMany(Below).Prepend(slot);
    }

    private ImportedNode NodeAt(int slot) => new(
        _tree.PathOf(slot)[(slot == Tree.Root ? 1 : 0)..].ToArray(), _tree.DataOf(slot, out var isNull).ToArray(), isNull,
        Vectors.Acl(_tree.Acls[_tree.AclOf(slot)]), _tree.ZnodeOf(slot), _tree.StatOf(slot));
}

internal static class ImportedTrees
{
    extension(ZooKeeperImport import)
    {
        /// <summary>The imported tree, or null if the import failed.</summary>
        public ImportedTree Tree => import.State is { } state ? new(state) : null!;
    }
}
