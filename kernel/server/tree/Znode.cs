using System.Runtime.InteropServices;

namespace Quorate.Kernel.Trees;

/// <summary>A slot of the tree: a znode's stored Stat, its links to other slots, and the places of its path and data. 112 bytes.</summary>
/// <remarks>
/// All fields are values or numbers. So a million znodes are a thousand arrays without references, which the garbage collector does not
/// scan. Data that only few znodes need (lists of children and of ephemerals, containers and TTLs, the marks of snapshots) is outside of
/// the slots.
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
    /// <summary>The stored owner; see <see cref="EphemeralType"/>.</summary>
    public long Owner;
    /// <summary>
    /// Increases among siblings in the order of their creation. An imported znode uses its czxid, so siblings from one multi share a value.
    /// </summary>
    public long Ordinal;
    public int Version;
    /// <summary>The stored cversion: the number of children ever created.</summary>
    public int Cversion;
    public int Aversion;
    public int Acl;
    public int Parent;
    /// <summary>
    /// The number of the <see cref="ChildList"/>, or <see cref="Tree.None"/> without children. An ephemeral cannot have children: it has
    /// the place of its entry in <see cref="Ephemerals"/> here, counted down from −2.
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
