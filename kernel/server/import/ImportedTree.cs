namespace Quorate.Kernel.Importing;

/// <summary>ZooKeeper's tree and sessions in memory, as plain objects for a single import.</summary>
/// <remarks>
/// The dictionary is only used for lookups, never enumerated. All lists follow the links, so that the same folder always gives the same
/// order. <see cref="Changed"/> must be called after every change. It updates ZooKeeper's digest, which is compared after each transaction.
/// </remarks>
internal sealed class ImportedTree
{
    private readonly Dictionary<ReadOnlyMemory<byte>, ImportedNode> _byPath = new(ByteStringComparer.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> _acls = new(ByteStringComparer.Instance);
    private readonly Dictionary<long, ImportedNode> _newestOfOwner = [];
    private readonly SortedDictionary<long, int> _sessions = [];

    /// <summary>The zxid of the newest transaction in the tree.</summary>
    public Zxid LastZxid { get; set; }

    /// <summary>The number of znodes, including the root and the system znodes.</summary>
    public int Count => _byPath.Count;

    /// <summary>The number of ephemeral znodes.</summary>
    public int EphemeralCount { get; private set; }

    /// <summary>ZooKeeper's digest of the current tree.</summary>
    public ulong Digest { get; private set; }

    /// <summary>The number of open sessions.</summary>
    public int SessionCount => _sessions.Count;

    /// <summary>The open sessions, sorted by id.</summary>
    public IReadOnlyList<ImportedSession> Sessions
    {
        get
        {
            var sessions = new List<ImportedSession>(_sessions.Count);
            foreach (var (id, timeout) in _sessions)
                sessions.Add(new(new(id), timeout));
            return sessions;
        }
    }

    /// <summary>All znodes: parents before their children, and siblings in the order of their creation.</summary>
    /// <remarks>Siblings created by the same transaction, as in a multi or a new tree, are sorted by the bytes of their paths.</remarks>
    public IReadOnlyList<ImportedNode> Nodes
    {
        get
        {
            var nodes = new List<ImportedNode>();
            var waiting = new Stack<ImportedNode>();
            var siblings = new List<ImportedNode>();
            if (Find(default) is { } root)
                waiting.Push(root);
            while (waiting.TryPop(out var node))
            {
                nodes.Add(node);
                siblings.Clear();
                for (var child = node.FirstChild; child is not null; child = child.NextSibling)
                    siblings.Add(child);
                siblings.Sort(NewestFirst);
                foreach (var child in siblings)
                    waiting.Push(child);
            }
            return nodes;
        }
    }

    /// <summary>Finds the znode with a path; "" is the root. Returns null if there is none.</summary>
    public ImportedNode? Find(ReadOnlySpan<byte> path)
    {
        _byPath.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(path, out var node);
        return node;
    }

    /// <summary>
    /// Returns the parent's path: everything before the last slash. The result is false for the root and for invalid paths.
    /// </summary>
    public static bool TryParent(ReadOnlySpan<byte> path, out ReadOnlySpan<byte> parent)
    {
        var slash = path.LastIndexOf((byte)'/');
        parent = slash < 0 ? default : path[..slash];
        return slash >= 0 && slash < path.Length - 1;
    }

    /// <summary>Adds the root, or a znode below its parent, without changing counters and zxids of the parent.</summary>
    /// <returns>False if the path is malformed or exists already, or if there is no parent.</returns>
    public bool TryAdd(ImportedNode node)
    {
        var isRoot = node.Path.IsEmpty;
        if (!isRoot)
        {
            if (!TryParent(node.Path.Span, out var parentPath) || Find(parentPath) is not { } parent)
                return false;
            node.Parent = parent;
        }
        if (!_byPath.TryAdd(node.Path, node))
            return false;
        if (node.Parent is { } above)
            Link(node, above);
        if (node.Session != SessionId.None)
            LinkToOwner(node);
        Changed(node);
        return true;
    }

    /// <summary>Removes a znode and everything below it.</summary>
    /// <remarks>
    /// ZooKeeper deletes no znode that has children. But a snapshot is written while the tree changes. So it can contain an older znode
    /// together with children of a later znode with the same path. Then replay deletes the parent first, and creates parent and children
    /// again.
    /// </remarks>
    public void Remove(ImportedNode top)
    {
        var node = top;
        while (true)
        {
            while (node.FirstChild is { } child)
                node = child;
            var parent = node.Parent;
            RemoveLeaf(node);
            if (node == top)
                return;
            node = parent!;
        }
    }

    /// <summary>Updates the digest. Must be called after the fields of a znode have changed.</summary>
    public void Changed(ImportedNode node)
    {
        var contribution = ZooKeeperDigest.Of(node);
        Digest += (ulong)contribution - node.Contribution;
        node.Contribution = contribution;
    }

    /// <summary>Adds a session, or sets the timeout of an existing one.</summary>
    public void OpenSession(ImportedSession session) => _sessions[session.Id.Value] = session.TimeoutMilliseconds;

    /// <summary>Removes a session. The caller must delete its ephemerals.</summary>
    public void CloseSession(SessionId session) => _sessions.Remove(session.Value);

    /// <summary>Whether a session is open.</summary>
    public bool IsOpen(SessionId session) => _sessions.ContainsKey(session.Value);

    /// <summary>Returns the last ephemeral that a session created, or null.</summary>
    public ImportedNode? NewestEphemeral(SessionId session) => _newestOfOwner.GetValueOrDefault(session.Value);

    /// <summary>Returns the shared copy of an ACL.</summary>
    public ReadOnlyMemory<byte> Intern(ReadOnlySpan<byte> acl)
    {
        var lookup = _acls.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (lookup.TryGetValue(acl, out var known))
            return known;
        ReadOnlyMemory<byte> copy = acl.ToArray();
        _acls.Add(copy, copy);
        return copy;
    }

    private static int NewestFirst(ImportedNode a, ImportedNode b) =>
        a.Czxid != b.Czxid ? b.Czxid.CompareTo(a.Czxid) : b.Path.Span.SequenceCompareTo(a.Path.Span);

    private void RemoveLeaf(ImportedNode node)
    {
        Invariant.Holds(node.FirstChild is null);
        _byPath.Remove(node.Path);
        if (node.Parent is { } parent)
            Unlink(node, parent);
        if (node.Session != SessionId.None)
            UnlinkFromOwner(node);
        Digest -= node.Contribution;
    }

    private static void Link(ImportedNode node, ImportedNode parent)
    {
        Invariant.Holds(node.Parent == parent);
        node.PreviousSibling = parent.LastChild;
        if (parent.LastChild is { } last)
            last.NextSibling = node;
        else
            parent.FirstChild = node;
        parent.LastChild = node;
    }

    private static void Unlink(ImportedNode node, ImportedNode parent)
    {
        Invariant.Holds(parent.FirstChild is not null && parent.LastChild is not null);
        if (node.PreviousSibling is { } previous)
            previous.NextSibling = node.NextSibling;
        else
            parent.FirstChild = node.NextSibling;
        if (node.NextSibling is { } next)
            next.PreviousSibling = node.PreviousSibling;
        else
            parent.LastChild = node.PreviousSibling;
    }

    private void LinkToOwner(ImportedNode node)
    {
        EphemeralCount++;
        if (_newestOfOwner.TryGetValue(node.Owner, out var newest))
        {
            node.PreviousOfOwner = newest;
            newest.NextOfOwner = node;
        }
        _newestOfOwner[node.Owner] = node;
    }

    private void UnlinkFromOwner(ImportedNode node)
    {
        EphemeralCount--;
        if (node.PreviousOfOwner is { } previous)
            previous.NextOfOwner = node.NextOfOwner;
        if (node.NextOfOwner is { } next)
            next.PreviousOfOwner = node.PreviousOfOwner;
        else if (node.PreviousOfOwner is { } newest)
            _newestOfOwner[node.Owner] = newest;
        else
            _newestOfOwner.Remove(node.Owner);
    }
}
