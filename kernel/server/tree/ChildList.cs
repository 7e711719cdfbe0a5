namespace Quorate.Kernel.Trees;

/// <summary>The children of a znode in the order of their creation, and the totals of everything below it.</summary>
internal struct ChildList : ISlot
{
    public int First;
    public int Last;
    public int Count;
    /// <summary>The number of znodes below, at any depth.</summary>
    public int Descendants;
    /// <summary>The size of the data of these znodes, in bytes.</summary>
    public long DataBytes;
    /// <summary>The size of the names of the children, in bytes.</summary>
    public long NameBytes;
    public int Next;

    int ISlot.Next { readonly get => Next; set => Next = value; }
}
