using System.Runtime.InteropServices;

namespace Quorate.Kernel.Trees;

/// <summary>
/// The in-memory form of a znode (112 bytes): its Stat fields, its links to other znodes, and handles to its path and data.
/// </summary>
/// <remarks>
/// The struct contains no object references, so a million znodes take about a thousand arrays that the garbage collector need not scan.
/// Data that few znodes need, such as child lists and ephemeral lists, is kept in separate tables.
/// </remarks>
[StructLayout(LayoutKind.Sequential)]
internal struct Znode : IHashed
{
    /// <summary>The value of <see cref="Parent"/> in a free slot.</summary>
    public const int Free = -2;

    public Zxid Czxid;
    public Zxid Mzxid;
    public Zxid Pzxid;
    public long Ctime;
    public long Mtime;
    /// <summary>The raw ephemeralOwner value: 0, a session id, or a container or TTL marker; see <see cref="EphemeralType"/>.</summary>
    public long Owner;
    /// <summary>
    /// The sort key that keeps siblings in creation order. A znode imported from ZooKeeper uses its czxid, so imported siblings that were
    /// created by the same multi have equal ordinals.
    /// </summary>
    public long Ordinal;
    public int Version;
    /// <summary>The stored cversion: the number of children ever created.</summary>
    public int Cversion;
    public int Aversion;
    public int Acl;
    public int Parent;
    /// <summary>
    /// The index of this znode's <see cref="ChildList"/>, or <see cref="Tree.None"/> if it has no children. An ephemeral cannot have
    /// children, so it reuses this field for its entry in <see cref="Ephemerals"/>: entry n is stored as −2 − n.
    /// </summary>
    public int Children;
    public int PreviousSibling;
    public int NextSibling;
    /// <summary>The full path; empty for the root.</summary>
    public Blob Path;
    public Blob Data;
    public uint Hash;
    public int Next;

    readonly uint IHashed.Hash => Hash;

    int ISlot.Next { readonly get => Next; set => Next = value; }

    public readonly bool IsFree => Parent == Free;

    /// <summary>The session that owns the znode, or none.</summary>
    public readonly SessionId EphemeralOwner => EphemeralType.Session(Owner);

    public readonly bool IsEphemeral => EphemeralOwner != SessionId.None;
}
