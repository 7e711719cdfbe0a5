using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>ZooKeeper's digest of its tree, version 2: the sum of a CRC-32 for each znode (docs/semantics.md#tree-digest).</summary>
internal static class ZooKeeperDigest
{
    private const int StatLength = 5 * sizeof(long) + 3 * sizeof(int) + sizeof(long);

    /// <summary>
    /// Returns a znode's contribution to the tree digest. Znodes below /zookeeper are excluded, because ZooKeeper changes some of them
    /// without a transaction.
    /// </summary>
    /// <param name="tree">The tree.</param>
    /// <param name="slot">The znode.</param>
    /// <param name="charset">The charset in which ZooKeeper hashed the path; null for UTF-8.</param>
    public static uint Of(Tree tree, int slot, Encoding? charset = null)
    {
        var path = slot == Tree.Root ? [] : tree.PathOf(slot);
        if (path.StartsWith("/zookeeper/"u8))
            return 0;
        if (charset is not null && !Ascii.IsValid(path))
            path = charset.GetBytes(Encoding.UTF8.GetString(path));
        var node = tree.ZnodeOf(slot);
        Span<byte> stat = stackalloc byte[StatLength];
        BinaryPrimitives.WriteInt64BigEndian(stat, node.Czxid.Value);
        BinaryPrimitives.WriteInt64BigEndian(stat[8..], node.Mzxid.Value);
        BinaryPrimitives.WriteInt64BigEndian(stat[16..], node.Pzxid.Value);
        BinaryPrimitives.WriteInt64BigEndian(stat[24..], node.Ctime);
        BinaryPrimitives.WriteInt64BigEndian(stat[32..], node.Mtime);
        BinaryPrimitives.WriteInt32BigEndian(stat[40..], node.Version);
        BinaryPrimitives.WriteInt32BigEndian(stat[44..], node.Cversion);
        BinaryPrimitives.WriteInt32BigEndian(stat[48..], node.Aversion);
        BinaryPrimitives.WriteInt64BigEndian(stat[52..], node.Owner);
        return Crc32.Of(stat, Crc32.Of(tree.DataOf(slot, out _), Crc32.Of(path)));
    }
}
