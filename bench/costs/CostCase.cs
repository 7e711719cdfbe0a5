using System.Globalization;

namespace Quorate.Simulation.Costs;

/// <summary>
/// The kind of request whose cost is measured. In a case with several operations, writes are sent as a multi, and GetData and GetChildren
/// as a multiRead.
/// </summary>
internal enum CostRequest
{
    GetData,
    GetChildren,
    Exists,
    GetAcl,
    GetAllChildrenNumber,
    GetEphemerals,
    SetWatches,
    Auth,
    SetData,
    SetAcl,
    Check,
    Delete,
    CreateAndDelete,
    SetQuota,
    CloseSession,
}

/// <summary>
/// The numeric parameters of a cost case, which describe the server's state and the request. The tree is a single chain of nested znodes,
/// with the leaves as children of the deepest one.
/// </summary>
internal enum Dimension
{
    /// <summary>The number of nested znodes above the leaves.</summary>
    Depth,
    /// <summary>The name length of the top-level znode. That name is part of every path.</summary>
    TopNameBytes,
    Leaves,
    LeafNameBytes,
    DataBytes,
    /// <summary>1 if the leaves are ephemerals of the client.</summary>
    Ephemeral,
    /// <summary>The number of entries in a leaf's ACL, in addition to the client's own.</summary>
    AclEntries,
    /// <summary>1 if the additional ACL entries use the ip scheme, 0 if they use the digest scheme.</summary>
    IpEntries,
    /// <summary>1 if each leaf has a different ACL.</summary>
    DistinctAcls,
    /// <summary>1 if the leaves' ACL denies read access to the watching clients.</summary>
    Private,
    /// <summary>The number of identities that the client has, in addition to its IP address.</summary>
    Identities,
    /// <summary>The number of levels that have a quota, counted from the deepest.</summary>
    Quotas,
    QuotaTextBytes,
    Watchers,
    WatcherIdentities,
    /// <summary>How many znodes each watching client watches: the first leaf, then its parent, and so on toward the root.</summary>
    WatchedLevels,
    /// <summary>0 for persistent watches, 1 for recursive ones, 2 for one-shot watches.</summary>
    WatchKind,
    /// <summary>How many times the default size limits for list replies and multiRead replies are halved.</summary>
    ListLimitShift,
    OperationCount,
    /// <summary>The operations' target: 0 for the first leaf, 1 for each leaf in turn, 2 for their parent, 3 for a missing znode.</summary>
    Target,
    /// <summary>The number of auth entries in the ACL that an operation sends; 0 for the open ACL.</summary>
    AuthEntries,
    /// <summary>1 if the last operation of a multi fails.</summary>
    Fails,
}

/// <summary>A request, and the server state that it runs against.</summary>
internal sealed class CostCase(CostRequest request, int[] values)
{
    public static readonly Dimension[] Dimensions = Enum.GetValues<Dimension>();

    /// <summary>Creates a case with the given dimension values, and every other dimension at its minimum.</summary>
    public CostCase(CostRequest request, params (Dimension Dimension, int Value)[] values)
        : this(request, Array.ConvertAll(Dimensions, dimension => Math.Max(
            RangeOf(dimension).Least, Array.Find(values, pair => pair.Dimension == dimension).Value)))
    {
    }

    public CostRequest Request => request;

    public int this[Dimension dimension] => values[(int)dimension];

    /// <summary>The length of a leaf's path, roughly.</summary>
    public long PathBytes => this[Dimension.TopNameBytes] + 2L * this[Dimension.Depth] + this[Dimension.LeafNameBytes] + 8;

    /// <summary>
    /// An estimate of the request bytes needed to build this case's state and send its request. It predicts how long a trial takes.
    /// </summary>
    public long Size
    {
        get
        {
            const int requestBytes = 256, itemBytes = 48;
            var (path, identities) = (PathBytes + 32L * this[Dimension.Depth], itemBytes * this[Dimension.Identities]);
            var write = requestBytes + path + identities;
            var watcher = 4 * requestBytes + this[Dimension.WatcherIdentities] * requestBytes
                + this[Dimension.WatchedLevels] * (requestBytes + PathBytes);
            return this[Dimension.Depth] * write * (this[Dimension.Quotas] > 0 ? 2 : 1)
                + this[Dimension.Leaves] * (write + this[Dimension.DataBytes] + itemBytes * this[Dimension.AclEntries])
                + this[Dimension.Quotas] * 2 * (write + this[Dimension.QuotaTextBytes]) + this[Dimension.Watchers] * watcher
                + this[Dimension.OperationCount] * (itemBytes + path + 16 * this[Dimension.AuthEntries]) + 4 * identities;
        }
    }

    /// <summary>Returns a dimension's range. The maximums are near a server's default limits.</summary>
    public static (int Least, int Most) RangeOf(Dimension dimension) => dimension switch
    {
        Dimension.Depth => (1, 250),
        Dimension.TopNameBytes or Dimension.LeafNameBytes => (1, 300_000),
        Dimension.Leaves => (1, 50_000),
        Dimension.DataBytes or Dimension.QuotaTextBytes => (0, 1_000_000),
        Dimension.AclEntries or Dimension.AuthEntries => (0, 999),
        Dimension.Identities or Dimension.WatcherIdentities => (0, 330),
        Dimension.Quotas => (0, 250),
        Dimension.Watchers => (0, 10_000),
        Dimension.WatchedLevels => (1, 251),
        Dimension.WatchKind => (0, 2),
        Dimension.ListLimitShift => (0, 16),
        Dimension.OperationCount => (1, 50_000),
        Dimension.Target => (0, 3),
        _ => (0, 1),
    };

    /// <summary>Returns a copy with one dimension changed, clamped to its range.</summary>
    public CostCase With(Dimension dimension, long value)
    {
        int[] changed = [.. values];
        changed[(int)dimension] = (int)Math.Clamp(value, RangeOf(dimension).Least, RangeOf(dimension).Most);
        return new(request, changed);
    }

    /// <summary>Returns the case with another request.</summary>
    public CostCase With(CostRequest other) => new(other, values);

    /// <summary>Formats the request kind, and every dimension that is above its minimum.</summary>
    public override string ToString() => string.Join(", ", Dimensions.Where(dimension => this[dimension] != RangeOf(dimension).Least)
        .Select(dimension => string.Create(CultureInfo.InvariantCulture, $"{dimension} {this[dimension]}")).Prepend($"{request}"));
}
