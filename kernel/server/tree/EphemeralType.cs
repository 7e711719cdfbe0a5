namespace Quorate.Kernel.Trees;

/// <summary>The stored owner values, which also contain the kind of a znode, as in ZooKeeper (docs/semantics.md#stored-owner).</summary>
internal static class EphemeralType
{
    /// <summary>The value for a container.</summary>
    public const long Container = long.MinValue;

    /// <summary>
    /// The value for a container that became empty when a TTL child expired. It is encoded as a TTL of 0, which no client can request. Only
    /// the tree and its snapshots have it: <see cref="Tree.OwnerOf"/> returns <see cref="Container"/>.
    /// </summary>
    public const long ExpiredContainer = TtlMark;

    private const long TtlMark = unchecked((long)0xff00_0000_0000_0000), TtlBits = (1L << 40) - 1;

    /// <summary>Returns the value for a time to live.</summary>
    public static long Ttl(long milliseconds) => TtlMark | (milliseconds & TtlBits);

    /// <summary>
    /// Whether the value is for a time to live. Checking the first byte is not enough: session ids can begin with 0xff too.
    /// </summary>
    public static bool IsTtl(long owner) => (owner & ~TtlBits) == TtlMark;

    /// <summary>Returns the time to live in milliseconds.</summary>
    public static long TtlOf(long owner) => owner & TtlBits;

    /// <summary>Whether the server deletes such znodes itself: containers and TTL znodes.</summary>
    public static bool IsDeletedByServer(long owner) => owner == Container || IsTtl(owner);

    /// <summary>Returns the owning session; none for persistent, container and TTL znodes.</summary>
    public static SessionId Session(long owner) => IsDeletedByServer(owner) ? SessionId.None : new(owner);
}
