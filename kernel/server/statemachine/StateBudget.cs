using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>How much of the reserve of a limit a write may use.</summary>
internal enum ReserveAccess : byte
{
    None,
    /// <summary>For containers, so that a leak of them leaves room for ephemerals.</summary>
    Half,
    Whole,
}

/// <summary>
/// What a tree counts against <see cref="Limits.StateBytes"/>, and the reserve of each limit (docs/design/limits.md#memory).
/// </summary>
/// <remarks>These numbers decide the outcome of entries. A change of any of them is a change of the format.</remarks>
internal static class StateBudget
{
    /// <summary>The bytes that a znode counts besides its path and its data.</summary>
    public const int ZnodeBytes = 160;

    /// <summary>The bytes that each byte of an ACL counts. A long list has an index of several times its size.</summary>
    public const int AclFactor = 6;

    /// <summary>The most bytes of path, data and new ACL of a znode that may use the reserve.</summary>
    public const int SmallZnodeBytes = 4096;

    /// <summary>
    /// The most ephemerals of a session that may use the reserve. A session with more may be the leak that has filled the tree.
    /// </summary>
    public const int FewEphemerals = 64;

    private const int ReserveParts = 32;

    public static long BytesOf(Tree tree) => BytesOf(tree.Count, tree.Bytes, tree.Acls.Bytes);

    public static long BytesOf(long znodes, long dataBytes, long aclBytes) => ZnodeBytes * znodes + dataBytes + AclFactor * aclBytes;

    /// <summary>Returns the part of a limit on the tree up to which a write may fill it.</summary>
    public static long Usable(long limit, ReserveAccess access = ReserveAccess.None) => access switch
    {
        ReserveAccess.None => limit - limit / ReserveParts,
        ReserveAccess.Half => limit - limit / (2 * ReserveParts),
        _ => limit,
    };
}
