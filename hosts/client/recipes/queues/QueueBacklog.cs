namespace Quorate;

/// <summary>The items of a queue that a consumer has listed and not yet seen taken, oldest first. Not thread-safe.</summary>
/// <remarks>
/// An outdated list is safe: items that it lacks are newer than those that it has, and no name is ever used again. So one list serves for
/// as many dequeues as it has items.
/// </remarks>
internal sealed class QueueBacklog(QuorateSession session, string parent)
{
    public const string Marker = "item-";

    private const int ProbeMin = 32, ProbeMax = 256;

    private ArraySegment<string> _names = ArraySegment<string>.Empty;

    public int Count => _names.Count;

    public static bool IsItem(string name) => name.Contains(Marker, StringComparison.Ordinal);

    /// <summary>Returns the paths of up to <paramref name="count"/> items.</summary>
    public string[] Paths(int start, int count) => [.. _names.Skip(start).Take(count).Select(name => ZnodePath.Child(parent, name))];

    public void Forget(int count) => _names = count < Count ? _names[count..] : ArraySegment<string>.Empty;

    /// <summary>Lists the queue. Once the sequence counter is exhausted, sorts by czxid, which takes one read per item.</summary>
    public async Task Load(CancellationToken cancellationToken)
    {
        var names = (await session.ListOrNone(parent, cancellationToken).ConfigureAwait(IsSimulated)).Where(IsItem).ToArray();
        var order = Array.ConvertAll(names, static name => (long)Number(name));
        if (!Array.TrueForAll(order, static number => SequenceNumbers.TellsOrder((int)number)))
            for (var i = 0; i < names.Length; i++)
                order[i] = await Czxid(names[i], cancellationToken).ConfigureAwait(IsSimulated);
        Array.Sort(order, names);
        _names = names;
    }

    /// <summary>Forgets the first item, which is gone, and all gone items that follow it.</summary>
    public async Task SkipTaken(CancellationToken cancellationToken)
    {
        Forget(1);
        for (var size = ProbeMin; Count > 0; size = Math.Min(2 * size, ProbeMax))
        {
            var taken = await CountTaken(Paths(0, size), cancellationToken).ConfigureAwait(IsSimulated);
            Forget(taken ?? Count);
            if (taken < size)
                return;
        }
    }

    /// <summary>
    /// Returns how many items at the start of <paramref name="paths"/> are gone, or null if the servers cannot tell that in one request. It
    /// checks each of them, because an application may delete an item out of order.
    /// </summary>
    private async Task<int?> CountTaken(string[] paths, CancellationToken cancellationToken)
    {
        if (session.RejectsQueueProbes)
            return null;
        try
        {
            var results = await RecipeRetries.Retry(Probe).ConfigureAwait(IsSimulated);
            return results.TakeWhile(static result => result.Error == ErrorCode.NoNode).Count();
        }
        catch (QuorateException refusal) when (refusal.Code is ErrorCode.Unimplemented or ErrorCode.BadArguments)
        {
            session.RejectsQueueProbes = true;
            return null;
        }

        // A batch has no exists operation. An item has no children, so listing them is just as cheap.
        ValueTask<IReadOnlyList<ReadResult>> Probe() =>
            paths.Aggregate(session.ReadBatch(), static (batch, path) => batch.GetChildren(path)).ReadAsync(cancellationToken);
    }

    private async Task<long> Czxid(string name, CancellationToken cancellationToken)
    {
        var path = ZnodePath.Child(parent, name);
        var stat = await RecipeRetries.Retry(() => session.ExistsAsync(path, cancellationToken)).ConfigureAwait(IsSimulated);
        return stat?.Czxid.Value ?? 0;
    }

    private static int Number(string name)
    {
        var digits = name.AsSpan(name.LastIndexOf(Marker, StringComparison.Ordinal) + Marker.Length);
        return int.TryParse(digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : 0;
    }
}
