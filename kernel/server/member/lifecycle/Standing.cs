namespace Quorate.Kernel.Members;

/// <summary>The place of a server in its ensemble, according to the applied entries (docs/design/membership.md#non-members).</summary>
internal enum Standing : byte
{
    /// <summary>A voter or an observer, or a server that follows no ensemble yet.</summary>
    Member,
    /// <summary>A server that waits to be added. It serves clients like an observer.</summary>
    Joiner,
    /// <summary>A server that may have been removed, or whose id belongs to another disk. It serves no clients.</summary>
    Excluded,
}
