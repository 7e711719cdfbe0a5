namespace Quorate.Kernel.Trees;

/// <summary>
/// Encodes and decodes a znode's stored ephemeralOwner field. As in ZooKeeper, it holds a session id, or a special value that marks a
/// container or TTL znode (docs/semantics.md#stored-owner).
/// </summary>
internal static class EphemeralType
{
    /// <summary>The ephemeralOwner value that marks a container.</summary>
    public const long Container = long.MinValue;

    /// <summary>
    /// The ephemeralOwner value for a container whose last child expired by TTL, and which may therefore be deleted even though it has
    /// data. It is encoded as a TTL of 0, which no client can request. The value is internal to the tree and its snapshots:
    /// <see cref="Tree.OwnerOf"/> reports it as <see cref="Container"/>.
    /// </summary>
    public const long ExpiredContainer = TtlMark;

    private const long TtlMark = unchecked((long)0xff00_0000_0000_0000), TtlBits = (1L << 40) - 1;

    /// <summary>Encodes the given time to live as an ephemeralOwner value.</summary>
    public static long Ttl(long milliseconds) => TtlMark | (milliseconds & TtlBits);

    /// <summary>
    /// Whether the given ephemeralOwner value encodes a TTL. Checking the first byte is not enough, because session ids can begin with 0xff
    /// too.
    /// </summary>
    public static bool IsTtl(long owner) => (owner & ~TtlBits) == TtlMark;

    /// <summary>Returns the time to live in milliseconds.</summary>
    public static long TtlOf(long owner) => owner & TtlBits;

    /// <summary>Whether the given ephemeralOwner value marks a container or TTL znode, which the server deletes automatically.</summary>
    public static bool IsDeletedByServer(long owner) => owner == Container || IsTtl(owner);

    /// <summary>Returns the owning session; none for persistent, container and TTL znodes.</summary>
    public static SessionId Session(long owner) => IsDeletedByServer(owner) ? SessionId.None : new(owner);
}
