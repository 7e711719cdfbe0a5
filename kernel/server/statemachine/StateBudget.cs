using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>How much of the reserve of a limit a write may use.</summary>
internal enum ReserveAccess : byte
{
    None,
    /// <summary>For containers, so that leaked containers cannot use up the reserve that ephemerals need.</summary>
    Half,
    Whole,
}

/// <summary>
/// Defines how a tree is charged against <see cref="Limits.StateBytes"/>, and the reserve of each limit (docs/design/limits.md#memory).
/// </summary>
/// <remarks>These numbers decide the outcome of entries. Changing any of them is a format change.</remarks>
internal static class StateBudget
{
    /// <summary>The bytes charged per znode, in addition to its path and data.</summary>
    public const int ZnodeBytes = 160;

    /// <summary>The bytes charged per ACL byte. A long ACL has an index several times its own size.</summary>
    public const int AclFactor = 6;

    /// <summary>The maximum size (path, data and new ACL) of a znode that may use the reserve.</summary>
    public const int SmallZnodeBytes = 4096;

    /// <summary>
    /// A session may use the reserve only up to this many ephemerals. One with more may be the leak that filled the tree.
    /// </summary>
    public const int FewEphemerals = 64;

    private const int ReserveParts = 32;

    public static long BytesOf(Tree tree) => BytesOf(tree.Count, tree.Bytes, tree.Acls.Bytes);

    public static long BytesOf(long znodes, long dataBytes, long aclBytes) => ZnodeBytes * znodes + dataBytes + AclFactor * aclBytes;

    /// <summary>Returns how much of a limit a write with this reserve access may use.</summary>
    public static long Usable(long limit, ReserveAccess access = ReserveAccess.None) => access switch
    {
        ReserveAccess.None => limit - limit / ReserveParts,
        ReserveAccess.Half => limit - limit / (2 * ReserveParts),
        _ => limit,
    };
}
