namespace Quorate.Hosts.Tcp;

/// <summary>The number of requests that came from one client, or that addressed one znode.</summary>
internal sealed record RequestCount(string Name, long Count);

/// <summary>Counts requests per client and per path while an operator is monitoring traffic. Kernel thread only.</summary>
internal sealed class RequestCounts
{
    private const int ListedMax = 10;
    private const int PathsMax = 100_000;
    private const int PathBytesMax = 256;
    private const int PathAt = 3 * sizeof(int);

    private readonly Dictionary<IPEndPoint, long> _clients = [];
    private readonly Dictionary<string, long> _paths = new(StringComparer.Ordinal);

    /// <summary>Counts a request. Long paths are grouped by their prefix.</summary>
    public void Add(IPEndPoint client, ReadOnlySpan<byte> frame)
    {
        CollectionsMarshal.GetValueRefOrAddDefault(_clients, client, out _)++;
        // Most requests have their path after the xid, the operation and the length of the path.
        if (frame.Length <= PathAt || frame[PathAt] != '/' || _paths.Count > PathsMax)
            return;
        var length = BinaryPrimitives.ReadInt32BigEndian(frame[(PathAt - sizeof(int))..]);
        if (length < 1 || length > frame.Length - PathAt)
            return;
        Span<char> path = stackalloc char[PathBytesMax];
        var characters = Encoding.UTF8.GetChars(frame.Slice(PathAt, Math.Min(length, PathBytesMax)), path);
        CollectionsMarshal.GetValueRefOrAddDefault(_paths.GetAlternateLookup<ReadOnlySpan<char>>(), path[..characters], out _)++;
    }

    /// <summary>Returns the clients and the paths with the most requests, and resets the counts.</summary>
    public (IReadOnlyList<RequestCount> Clients, IReadOnlyList<RequestCount> Paths) Take()
    {
        var most = (Most(_clients), Most(_paths));
        _clients.Clear();
        _paths.Clear();
        return most;
    }

    private static RequestCount[] Most<T>(Dictionary<T, long> counts) where T : notnull =>
        [.. counts.OrderByDescending(static pair => pair.Value).Take(ListedMax)
            .Select(static pair => new RequestCount($"{pair.Key}", pair.Value))];
}
