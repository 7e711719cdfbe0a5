using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// Caches the bodies of large replies, so that each version of a child list or of znode data is encoded only once
/// (docs/design/flow.md#large-replies). It knows nothing of permissions, so the caller checks them first.
/// </summary>
internal sealed class ReplyCache(Tree tree, Limits limits)
{
    /// <summary>
    /// Data must be this many times larger than a child list to be worth caching, because copying it is much faster than walking the
    /// children.
    /// </summary>
    private const int DataFactor = 16;

    private const int BytesMax = 16 << 20;

    /// <summary>The cache may keep this many bytes even when memory is low.</summary>
    private const int BytesMin = 2 << 20;

    private readonly Dictionary<int, (Zxid Version, Slice Place)> _bodies = [];   // keyed by slot for data, by ~slot for children
    private Arena _arena = NewArena(limits);

    /// <summary>The memory of the cache, in bytes.</summary>
    public long RetainedBytes => _arena.Capacity + (long)_bodies.Capacity * WorkMeter.ItemBytes;

    /// <summary>Returns the cached list of children. A short list is written to <paramref name="reply"/> instead.</summary>
    public CachedBody Children(int slot, JuteWriter reply, WorkMeter work)
    {
        var length = (int)tree.ListBytesOf(slot);
        var body = default(CachedBody);
        if (length >= limits.CachedListBytes && FindOrBegin(~slot, tree.PzxidOf(slot), length, out body))
            return body;
        var writer = body.IsEmpty ? reply : new(_arena);
        writer.Int(tree.ChildCountOf(slot));
        for (var child = tree.FirstChild(slot); child != Tree.None; child = tree.NextSibling(child))
        {
            work.Visit();
            writer.Buffer(tree.NameOf(child));
        }
        return End(body);
    }

    /// <summary>Returns the cached data. Short data is written to <paramref name="reply"/> instead.</summary>
    /// <remarks>The data of system znodes is never cached: the server changes it without a new mzxid.</remarks>
    public CachedBody Data(int slot, JuteWriter reply)
    {
        var data = tree.DataOf(slot, out var isNull);
        var body = default(CachedBody);
        var isCacheable = data.Length >= DataFactor * limits.CachedListBytes && !SystemNodes.Contains(tree.PathOf(slot));
        if (isCacheable && FindOrBegin(slot, tree.MzxidOf(slot), sizeof(int) + data.Length, out body))
            return body;
        var writer = body.IsEmpty ? reply : new(_arena);
        writer.Buffer(data, isNull);
        return End(body);
    }

    /// <summary>Empties the cache if it is over its limit. Call this only while no effect refers to it.</summary>
    /// <param name="free">The unused part of the client budget. The cache releases its array if the array is larger.</param>
    public void Trim(long free)
    {
        if (_arena.Capacity > Math.Clamp(free, BytesMin, 2 * BytesMax))
        {
            _bodies.Clear();
            _arena = NewArena(limits);
        }
        if (_arena.Length <= Math.Min(limits.ListBytes, BytesMax))
            return;
        _bodies.Clear();
        _arena.Clear();
    }

    private static Arena NewArena(Limits limits) => new(initial: 0, kept: 2 * Math.Min(limits.ListBytes, BytesMax));

    /// <summary>Reserves the whole body up front, because growth by doubling could need three times the size of a long list.</summary>
    private Slice Begin(int length)
    {
        var start = _arena.Reserve(CachedBody.HeadBytes + length + CachedBody.TailBytes).Offset + CachedBody.HeadBytes;
        _arena.CutTo(start);
        return new(start, length);
    }

    /// <summary>Finds a version, or returns false and the place at the end of the arena to which the caller must write it.</summary>
    /// <remarks>
    /// The length is compared too, because a delete does not change a pzxid that is already higher than its own zxid, which can happen
    /// after an import.
    /// </remarks>
    private bool FindOrBegin(int key, Zxid version, int length, out CachedBody body)
    {
        var isCached = _bodies.TryGetValue(key, out var found) && found.Version == version && found.Place.Length == length;
        if (!isCached)
            _bodies[key] = found = (version, Begin(length));
        body = new(_arena, found.Place);
        return isCached;
    }

    private CachedBody End(CachedBody body)
    {
        if (!body.IsEmpty)
            _arena.Reserve(CachedBody.TailBytes);
        return body;
    }
}
