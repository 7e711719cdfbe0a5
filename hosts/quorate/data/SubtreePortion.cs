namespace Quorate.Cli.Data;

/// <summary>The next znodes to delete from a subtree, each after its descendants.</summary>
/// <remarks>It reads many znodes at once, and goes deep first, so that it finds leaves before it holds many names.</remarks>
internal sealed class SubtreePortion(QuorateSession client, CancellationToken cancel)
{
    public const int RequestsAtOnce = 256;

    private const int PathsMax = 100_000, CharactersMax = 8 << 20;

    /// <summary>How many names the concurrent listings may return together, unless there is only one.</summary>
    private const int NamesAtOnce = 10_000;

    private readonly Stack<Entry> _unread = [];
    private long _characters;

    public List<string> Paths { get; } = [];

    /// <summary>Whether the portion is the whole subtree.</summary>
    public bool IsComplete { get; private set; }

    private bool IsFull => Paths.Count >= PathsMax || _characters >= CharactersMax;

    /// <exception cref="NoNodeException">The root does not exist.</exception>
    public async Task Read(string root)
    {
        Listed(new(root, parent: null), await client.GetFirstChildrenAsync(root, cancel));
        while (_unread.Count > 0 && !IsFull)
        {
            var znodes = new Entry[Math.Min(_unread.Count, RequestsAtOnce)];
            for (var i = 0; i < znodes.Length; i++)
                znodes[i] = _unread.Pop();
            await Task.WhenAll(znodes.Where(static znode => znode.ChildrenLeft is null).Select(CountChildren));
            var parents = Array.FindAll(znodes, static znode => znode.ChildrenLeft > 0);
            foreach (var leaf in Array.FindAll(znodes, static znode => znode.ChildrenLeft == 0))
                Add(leaf);
            await ListSome(parents);
        }
    }

    private async Task CountChildren(Entry znode)
    {
        var stat = await client.ExistsAsync(znode.Path, cancel);
        znode.IsGone = stat is null;
        znode.ChildrenLeft = stat?.NumChildren ?? 0;
    }

    /// <summary>Lists as many parents as <see cref="NamesAtOnce"/> allows, and puts the others back.</summary>
    private async Task ListSome(Entry[] parents)
    {
        var names = 0L;
        var some = parents.TakeWhile((parent, i) => (names += parent.ChildrenLeft!.Value) <= NamesAtOnce || i == 0).ToArray();
        for (var i = parents.Length - 1; i >= some.Length; i--)
            _unread.Push(parents[i]);
        var listings = await Task.WhenAll(some.Select(List));
        for (var i = some.Length - 1; i >= 0; i--)
            Listed(some[i], listings[i]);
    }

    private async Task<ZnodeChildren?> List(Entry parent)
    {
        try
        {
            return await client.GetFirstChildrenAsync(parent.Path, cancel);
        }
        catch (NoNodeException)
        {
            return null;
        }
    }

    private void Listed(Entry parent, ZnodeChildren? listing)
    {
        parent.IsGone = listing is null;
        // If the listing is partial, the count never reaches zero, which leaves the znode and its ancestors to a later portion.
        parent.ChildrenLeft = listing?.Stat.NumChildren ?? 0;
        foreach (var name in listing?.Names ?? [])
            _unread.Push(new(name, parent));
        if (parent.ChildrenLeft == 0)
            Add(parent);
    }

    /// <summary>Adds a znode whose descendants are all in the portion, and then each ancestor for which that becomes true.</summary>
    private void Add(Entry znode)
    {
        while (true)
        {
            if (!znode.IsGone)
            {
                Paths.Add(znode.Path);
                _characters += znode.Path.Length;
            }
            IsComplete = znode.Parent is null;
            if (znode.Parent is null || --znode.Parent.ChildrenLeft > 0)
                return;
            znode = znode.Parent;
        }
    }

    private sealed class Entry(string name, Entry? parent)
    {
        public Entry? Parent => parent;

        public string Path => field ??= parent is null ? name : $"{parent.Path}/{name}";

        /// <summary>How many children are not in the portion yet; null until the znode has been read.</summary>
        public int? ChildrenLeft { get; set; }

        /// <summary>Whether another client deleted the znode after its parent was listed.</summary>
        public bool IsGone { get; set; }
    }
}
