namespace Quorate.Kernel.Recipes;

/// <summary>The settings of a contender. They do not change while it exists.</summary>
internal sealed record ContenderSettings
{
    /// <summary>The path of the queue's parent znode, in UTF-8, with the chroot; never the root. It is created if missing.</summary>
    public required ReadOnlyMemory<byte> Path { get; init; }

    /// <summary>How many leading components of <see cref="Path"/> are the chroot, which is never created: its ACL is unknown.</summary>
    public int ChrootLevels { get; init; }

    /// <summary>The lock mode, which determines the predecessors to wait for.</summary>
    public required LockMode LockMode { get; init; }

    /// <summary>The data of the contender's znode, such as a description of its owner.</summary>
    public ReadOnlyMemory<byte> Data { get; init; }

    /// <summary>
    /// The encoded ACL for the znodes that the contender creates; empty means <see cref="AclList.Open"/>. It must grant read permission to
    /// all other contenders, because they list the queue and watch their predecessors.
    /// </summary>
    public ReadOnlyMemory<byte> Acl { get; init; }

    /// <summary>When to stop waiting.</summary>
    public Instant WaitUntil { get; init; } = Instant.Never;

    /// <summary>
    /// The deadline for finding out whether the lock is free, once <see cref="WaitUntil"/> has passed. This lets a timeout of zero acquire
    /// a free lock. It has no effect while disconnected.
    /// </summary>
    public Instant TryUntil { get; init; } = Instant.Origin;
}
