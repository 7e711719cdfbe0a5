using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>The kinds of changes to a znode.</summary>
internal enum ChangeKind : byte
{
    /// <summary>The znode was created; its parent's children changed.</summary>
    Created,
    /// <summary>The znode was deleted; its parent's children changed.</summary>
    Deleted,
    /// <summary>The znode's data was set.</summary>
    DataSet,
}

/// <summary>A change that can trigger watches. Changes are in the order in which they were made.</summary>
/// <param name="Kind">The kind of the change.</param>
/// <param name="Path">The znode's path, for <see cref="Tree.PathAt"/>; valid until the next entry is applied.</param>
/// <param name="Acl">The znode's ACL (for a deletion, its last one); valid until the next entry is applied.</param>
/// <param name="ParentAcl">The parent's ACL, for events about children.</param>
/// <param name="WasContender">Whether a deleted znode was ephemeral and sequential.</param>
internal readonly record struct Change(ChangeKind Kind, Blob Path, int Acl, int ParentAcl, bool WasContender);

/// <summary>The changes of an applied entry that can trigger watches. Empty if the entry failed, even in the middle of a multi.</summary>
internal sealed class Changes
{
    private Change[] _changes = new Change[16];

    public int Count { get; private set; }

    /// <summary>The number of changes that have created a znode.</summary>
    public int CreatedCount { get; private set; }

    /// <summary>
    /// The tree slots of the containers and TTL znodes that lost their last child. A later operation in the same entry may have deleted
    /// such a znode, leaving its slot free.
    /// </summary>
    public List<int> Emptied { get; } = [];

    public Zxid Zxid { get; set; }

    public ref readonly Change this[int position] => ref _changes[position];

    public void Add(ChangeKind kind, Blob path, int acl, int parentAcl, bool wasContender = false)
    {
        if (Count == _changes.Length)
            Array.Resize(ref _changes, Count * 2);
        _changes[Count++] = new(kind, path, acl, parentAcl, wasContender);
        if (kind == ChangeKind.Created)
            CreatedCount++;
    }

    public void Clear()
    {
        Count = CreatedCount = 0;
        Emptied.Clear();
    }
}
