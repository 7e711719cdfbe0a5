namespace Quorate;

/// <summary>
/// Reads from read-only members, which have no leader. Uses a separate connection that is open only while a read is pending.
/// </summary>
/// <remarks>The application's own connection never uses read-only members, because its locks and writes need a majority.</remarks>
internal sealed class ReadOnlyMembers(QuorateConnection main)
{
    private const int ReadsAtOnce = 256;

    private readonly Lock _gate = new();
    private QuorateConnection? _connection;
    private int _readers;

    /// <summary>Returns the children of a znode, with or without their data. Waits until a member answers.</summary>
    public async Task<Dictionary<string, byte[]>> List(string path, bool hasData, CancellationToken cancellationToken)
    {
        QuorateConnection connection;
        lock (_gate)
            (connection, _readers) = (_connection ??= main.AcceptingReadOnly(), _readers + 1);
        try
        {
            while (true)
                await foreach (var session in connection.GetSessionsAsync(cancellationToken).ConfigureAwait(IsSimulated))
                    try
                    {
                        return await List(session, path, hasData, cancellationToken).ConfigureAwait(IsSimulated);
                    }
                    catch (NoNodeException)
                    {
                        return [];
                    }
                    catch (QuorateException lost) when (lost is ConnectionLossException or SessionExpiredException)
                    {
                        break;   // retry, in the same session if it is still alive
                    }
        }
        finally
        {
            bool isLast;
            lock (_gate)
                _connection = (isLast = --_readers == 0) ? null : _connection;
            if (isLast)
                _ = connection.DisposeAsync().AsTask();
        }
    }

    private static async Task<Dictionary<string, byte[]>> List(QuorateSession session, string path, bool hasData, CancellationToken cancel)
    {
        var names = (await session.GetChildrenAsync(path, cancel).ConfigureAwait(IsSimulated)).Names;
        if (!hasData)
            return names.ToDictionary(static name => name, static _ => Array.Empty<byte>());
        var list = new Dictionary<string, byte[]>();
        foreach (var chunk in names.Chunk(ReadsAtOnce))
        {
            var reading = chunk.Aggregate(session.ReadBatch(), (reads, name) => reads.GetData(ZnodePath.Child(path, name)));
            foreach (var result in await reading.ReadAsync(cancel).ConfigureAwait(IsSimulated))
                if (result.Error == ErrorCode.Ok)
                    list[ZnodePath.Name(result.Path)] = result.Data;
        }
        return list;
    }
}
