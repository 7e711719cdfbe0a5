using System.Collections.Immutable;

namespace Quorate.Simulation.Checking;

/// <summary>The kind of a znode, which decides when it is deleted.</summary>
internal enum ZnodeKind : byte
{
    Persistent,
    Ephemeral,
    Container,
    Ttl,
}

/// <summary>The state of a znode at a zxid (kernel/docs/semantics.md#stat).</summary>
internal sealed record Znode
{
    public byte[]? Data { get; init; }
    public Acl Acl { get; init; } = Acl.Open;
    public ZnodeKind Kind { get; init; }
    public SessionId Owner { get; init; }
    public long Ttl { get; init; }
    public Zxid Czxid { get; init; }
    public Zxid Mzxid { get; init; }
    public Zxid Pzxid { get; init; }
    public long Ctime { get; init; }
    public long Mtime { get; init; }
    public int Version { get; init; }
    public int Aversion { get; init; }
    /// <summary>The number of children ever created. It becomes the number of the next sequential child.</summary>
    public int Creates { get; init; }
    public ImmutableSortedSet<string> Children { get; init; } = NoNames;

    public static readonly ImmutableSortedSet<string> NoNames = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    public int DataLength => Data?.Length ?? 0;

    /// <summary>
    /// The zxid at which the expiry of a TTL child last left this container childless, or null if that has never happened.
    /// </summary>
    public Zxid? EmptiedByExpiry { get; init; }

    /// <summary>Whether this is a container that the leader must not delete, because a client has written data to it.</summary>
    public bool IsKeptContainer => Kind == ZnodeKind.Container && Version > 0 && DataLength > 0 && !IsUnchangedSinceExpiry;

    private bool IsUnchangedSinceExpiry => EmptiedByExpiry is { } expiry && Pzxid == expiry && Mzxid < expiry;

    public Stat Stat => new()
    {
        Czxid = Czxid,
        Mzxid = Mzxid,
        Ctime = Ctime,
        Mtime = Mtime,
        Version = Version,
        Cversion = unchecked((2 * Creates) - Children.Count),
        Aversion = Aversion,
        EphemeralOwner = Owner,
        DataLength = DataLength,
        NumChildren = Children.Count,
        Pzxid = Pzxid,
    };
}

/// <summary>
/// The state of a session at a zxid: the number of its current attachment (its binding to a connection), the sequence number that its next
/// write must have, and its ephemeral znodes.
/// </summary>
internal sealed record ModelSession(uint Attachment, ulong NextSequence, ImmutableSortedSet<string> Ephemerals);

/// <summary>The kind of a change that can trigger watches.</summary>
internal enum ZnodeChangeKind : byte
{
    Created,
    Deleted,
    DataSet,
}

/// <summary>A change of a znode that can trigger watches.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Path">The path of the znode.</param>
/// <param name="Zxid">The zxid of the transaction.</param>
/// <param name="Acl">The ACL of the znode. For a deletion, this is its last ACL.</param>
/// <param name="ParentAcl">The ACL of the parent.</param>
internal readonly record struct ZnodeChange(ZnodeChangeKind Kind, string Path, Zxid Zxid, Acl Acl, Acl ParentAcl);
