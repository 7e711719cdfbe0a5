namespace Quorate.Kernel.Members;

/// <summary>A server's membership status, according to the applied entries (docs/design/membership.md#non-members).</summary>
internal enum Standing : byte
{
    /// <summary>A voter or an observer, or a server that follows no ensemble yet.</summary>
    Member,
    /// <summary>A server that waits to be added, and whose settings let it serve clients like an observer until then.</summary>
    Joiner,
    /// <summary>Any other non-member, such as a removed server or one whose id belongs to another disk. It serves no clients.</summary>
    Excluded,
}
