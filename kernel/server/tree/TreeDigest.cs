namespace Quorate.Kernel.Trees;

/// <summary>The contribution of a znode to the digest of the tree.</summary>
/// <remarks>
/// The contribution is the sum of a data digest and a metadata digest, both salted with the path. A change to a znode's children or ACL
/// therefore does not require rehashing its data. The result depends only on replicated content, not on slot numbers, hash seeds or ACL
/// ids.
/// </remarks>
internal static class TreeDigest
{
    private const ulong PathSalt = 0xBB67AE8584CAA73B, RestSalt = 0x510E527FADE682D1;
    private const ulong NullSalt = 0x3C6EF372FE94F82B, DataSalt = 0xA54FF53A5F1D36F1;

    /// <summary>Returns the hash of a znode's path, which salts both its data digest and its metadata digest.</summary>
    public static ulong PathKey(ReadOnlySpan<byte> path) => Hash64.Bytes(path, PathSalt);

    /// <summary>Returns the digest of a znode's data. Null data and empty data have different digests.</summary>
    public static Digest Data(ulong pathKey, ReadOnlySpan<byte> data, bool isNull) =>
        Digest.Of(data, pathKey ^ (isNull ? NullSalt : DataSalt));

    /// <summary>Returns the digest of a znode's metadata: its Stat fields, owner, ACL and order among its siblings.</summary>
    public static Digest Rest(ulong pathKey, in Znode znode, ulong aclKey)
    {
        Span<byte> fields = stackalloc byte[8 * sizeof(long) + 3 * sizeof(int)];
        BinaryPrimitives.WriteInt64LittleEndian(fields, znode.Czxid.Value);
        BinaryPrimitives.WriteInt64LittleEndian(fields[8..], znode.Mzxid.Value);
        BinaryPrimitives.WriteInt64LittleEndian(fields[16..], znode.Pzxid.Value);
        BinaryPrimitives.WriteInt64LittleEndian(fields[24..], znode.Ctime);
        BinaryPrimitives.WriteInt64LittleEndian(fields[32..], znode.Mtime);
        BinaryPrimitives.WriteInt64LittleEndian(fields[40..], znode.Owner);
        BinaryPrimitives.WriteInt64LittleEndian(fields[48..], znode.Ordinal);
        BinaryPrimitives.WriteUInt64LittleEndian(fields[56..], aclKey);
        BinaryPrimitives.WriteInt32LittleEndian(fields[64..], znode.Version);
        BinaryPrimitives.WriteInt32LittleEndian(fields[68..], znode.Cversion);
        BinaryPrimitives.WriteInt32LittleEndian(fields[72..], znode.Aversion);
        return Digest.Of(fields, pathKey ^ RestSalt);
    }
}
