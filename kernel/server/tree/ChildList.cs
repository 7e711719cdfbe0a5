namespace Quorate.Kernel.Trees;

/// <summary>The head of a znode's linked list of children, in creation order, together with size totals for its descendants.</summary>
internal struct ChildList : ISlot
{
    public int First;
    public int Last;
    public int Count;
    /// <summary>The number of descendants, at any depth.</summary>
    public int Descendants;
    /// <summary>The total data size of all descendants, in bytes.</summary>
    public long DataBytes;
    /// <summary>The total length of the direct children's names, in bytes.</summary>
    public long NameBytes;
    public int Next;

    int ISlot.Next { readonly get => Next; set => Next = value; }
}
