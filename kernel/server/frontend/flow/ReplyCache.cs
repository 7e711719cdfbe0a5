using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// Caches the bodies of large replies, so that each version of a child list or of znode data is encoded only once
/// (docs/design/flow.md#large-replies). It knows nothing of permissions, so the caller checks them first.
/// </summary>
internal sealed class ReplyCache(Tree tree, Limits limits)
{
    /// <summary>
    /// The size threshold for caching znode data, as a multiple of the threshold for child lists. It is higher because copying data is much
    /// cheaper than walking a znode's children.
    /// </summary>
    private const int DataFactor = 16;

    private const int BytesMax = 16 << 20;

    /// <summary>The cache may keep this many bytes even when memory is low.</summary>
    private const int BytesMin = 2 << 20;

    private readonly Dictionary<int, (Zxid Version, Slice Place)> _bodies = [];   // keyed by slot for data, by ~slot for children
    private Arena _arena = NewArena(limits);

    /// <summary>The memory of the cache, in bytes.</summary>
    public long RetainedBytes => _arena.Capacity + (long)_bodies.Capacity * WorkMeter.ItemBytes;

    /// <summary>
    /// Returns the given znode's encoded child list from the cache, adding it if necessary. A list too short to cache is written directly
    /// to <paramref name="reply"/>, and the result is empty.
    /// </summary>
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

    /// <summary>
    /// Returns the given znode's encoded data from the cache, adding it if necessary. Data too short to cache is written directly to
    /// <paramref name="reply"/>, and the result is empty.
    /// </summary>
    /// <remarks>
    /// System znodes are never cached, because the server changes their data without updating the mzxid that invalidates the cache.
    /// </remarks>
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

    /// <summary>Empties the cache if it is over its limit. Call this only when no pending effect refers to a cached body.</summary>
    /// <param name="free">
    /// The unused part of the client memory budget. The cache also frees its buffer if the buffer is larger than this.
    /// </param>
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

    /// <summary>
    /// Reserves cache space for a whole reply body up front. Letting the buffer double repeatedly while a long child list is written could
    /// need three times the list's size.
    /// </summary>
    private Slice Begin(int length)
    {
        var start = _arena.Reserve(CachedBody.HeadBytes + length + CachedBody.TailBytes).Offset + CachedBody.HeadBytes;
        _arena.CutTo(start);
        return new(start, length);
    }

    /// <summary>
    /// Looks up the cached body for the given key and version. On a miss, returns false and sets <paramref name="body"/> to newly reserved
    /// space, which the caller must fill.
    /// </summary>
    /// <remarks>
    /// The version of a child list is the parent's pzxid, which a delete never lowers. An imported pzxid may be higher than the zxid of a
    /// later delete, so the list can shrink while its version stays the same. Comparing the length detects that case.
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
