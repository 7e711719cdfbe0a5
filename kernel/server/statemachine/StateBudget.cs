using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>
/// How much of a limit's reserve a write may use. The reserve is the capacity that is withheld from ordinary writes, so that small
/// ephemerals can still be created in a full tree.
/// </summary>
internal enum ReserveAccess : byte
{
    None,
    /// <summary>
    /// Half of the reserve. Containers get only this much, so that leaked containers cannot use up the capacity that ephemerals need.
    /// </summary>
    Half,
    Whole,
}

/// <summary>
/// Defines how many bytes a tree counts toward <see cref="Limits.StateBytes"/>, and how much of each limit is reserved for small ephemerals
/// and containers (docs/design/limits.md#memory).
/// </summary>
/// <remarks>
/// These constants determine whether a log entry succeeds, so all members must agree on them. Changing one requires a new format version.
/// </remarks>
internal static class StateBudget
{
    /// <summary>The bytes charged per znode, in addition to its path and data.</summary>
    public const int ZnodeBytes = 160;

    /// <summary>
    /// Each ACL byte counts as this many bytes of state, because a long ACL also needs a lookup index several times its own size.
    /// </summary>
    public const int AclFactor = 6;

    /// <summary>The maximum size (path, data and new ACL) of a znode that may use the reserved capacity of a full tree.</summary>
    public const int SmallZnodeBytes = 4096;

    /// <summary>
    /// A session may use the reserved capacity of a full tree only while it owns at most this many ephemerals. A session with more may be
    /// leaking them, and would exhaust the reserve too.
    /// </summary>
    public const int FewEphemerals = 64;

    private const int ReserveParts = 32;

    public static long BytesOf(Tree tree) => BytesOf(tree.Count, tree.Bytes, tree.Acls.Bytes);

    public static long BytesOf(long znodes, long dataBytes, long aclBytes) => ZnodeBytes * znodes + dataBytes + AclFactor * aclBytes;

    /// <summary>
    /// Returns the effective limit for a write: the given limit, minus the part of its reserve that the write may not use.
    /// </summary>
    public static long Usable(long limit, ReserveAccess access = ReserveAccess.None) => access switch
    {
        ReserveAccess.None => limit - limit / ReserveParts,
        ReserveAccess.Half => limit - limit / (2 * ReserveParts),
        _ => limit,
    };
}
