using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Scans;

/// <summary>What sessions are ranked by.</summary>
internal enum SessionOrder
{
    Watches,
    Ephemerals,
    Requests,
}

/// <summary>A session's resource usage. The optional values are null unless its client is connected to this member.</summary>
/// <param name="Id">The id, in hexadecimal with 0x.</param>
/// <param name="Timeout">The timeout, in milliseconds.</param>
/// <param name="Ephemerals">The number of its ephemeral znodes.</param>
/// <param name="Client">The address and port of its client.</param>
/// <param name="Connected">When the client has connected, in milliseconds since 1970.</param>
/// <param name="Watches">The number of paths that it watches.</param>
/// <param name="Requests">The number of frames that it has sent on this connection, including pings.</param>
internal sealed record SessionUse(string Id, int Timeout, int Ephemerals, string? Client, long? Connected, int? Watches, long? Requests);

/// <summary>The sessions with the highest resource usage.</summary>
/// <param name="Sessions">The sessions, highest usage first.</param>
/// <param name="Total">The number of sessions that were compared.</param>
internal sealed record SessionRanking(SessionUse[] Sessions, int Total);

/// <summary>A scan for the sessions with the highest resource usage.</summary>
/// <param name="order">What to rank by.</param>
/// <param name="count">The greatest number of sessions in the result.</param>
/// <param name="search">A substring of the session id or client address to filter by; empty for all sessions.</param>
internal sealed class SessionScan(SessionOrder order, int count, string search) : IScan
{
    /// <summary>
    /// The number of session table rows scanned per call. Each needs two hash lookups, so it is charged as four work items.
    /// </summary>
    public const int RowsPerPortion = IScan.PortionBytes / (4 * WorkMeter.ItemBytes);

    private readonly byte[] _search = Encoding.UTF8.GetBytes(search.ToLowerInvariant());
    private readonly TopList<SessionUse> _largest = new(count);
    private readonly Arena _id = new(32);
    private int _row, _total;

    /// <summary>Returns the ranking after the scan has finished. Call it only once, because it empties the collected results.</summary>
    public SessionRanking Take() => new(_largest.Take(), _total);

    /// <inheritdoc/>
    public bool Advance(Machine machine, Front front)
    {
        for (var end = Math.Min(_row + RowsPerPortion, machine.Sessions.Rows); _row < end; _row++)
        {
            ref readonly var session = ref machine.Sessions[_row];
            if (session.Id != SessionId.None)
                Visit(session, machine, front);
        }
        return _row >= machine.Sessions.Rows;
    }

    private void Visit(in Session session, Machine machine, Front front)
    {
        var connection = front.Connections.FindBySession(session.Id);
        if (!IsWanted(session.Id, connection))
            return;
        _total++;
        var ephemerals = machine.Tree.EphemeralCountOf(session.Id);
        int? watches = connection is null ? null : front.Watches.CountOf(connection);
        var requests = connection?.Statistics.Received;
        var score = order switch
        {
            SessionOrder.Watches => watches ?? -1,
            SessionOrder.Requests => requests ?? -1,
            _ => ephemerals,
        };
        if (!_largest.Admits(score))
            return;
        var client = connection is null ? null : Encoding.UTF8.GetString(connection.Endpoint);
        var connected = connection?.Established.Milliseconds;
        _largest.Add(new(session.Id.ToString(), session.TimeoutMilliseconds, ephemerals, client, connected, watches, requests), score);
    }

    private bool IsWanted(SessionId session, Connection? connection)
    {
        if (_search.Length == 0 || connection?.Endpoint.AsSpan().IndexOf(_search) >= 0)
            return true;
        _id.CutTo(0);
        new AdminText(_id).Add("0x"u8).Hex(session.Value);
        return _id.Written.IndexOf(_search) >= 0;
    }
}
