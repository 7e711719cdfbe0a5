using System.Globalization;

namespace Quorate.Hosts.Http;

/// <summary>
/// Writes an admin command's list of connections, sessions or paths as JSON. The list is truncated at the same limits as the output of the
/// four-letter words.
/// </summary>
/// <param name="json">The writer for the output.</param>
/// <param name="options">The options of the server.</param>
/// <param name="server">The server. Only paths that an unauthenticated client may see are listed.</param>
/// <param name="isShort">Whether only the address and the counters of a connection are wanted.</param>
internal sealed class ListingJson(Utf8JsonWriter json, ServerOptions options, Server server, bool isShort = false) : IAdminListing
{
    private readonly List<(long Session, string Text)> _paths = [];
    private readonly List<(Instant Deadline, long Session)> _sessions = [];
    private readonly CallerAccess _access = new(server.Machine.Tree, [], options.Settings.SkipAcl);
    private long _lines, _bytes;
    private bool _isCut;

    public bool IsFull => _lines >= options.Limits.ListingLines || _bytes > options.Limits.ListingBytes;

    /// <summary>Writes a connection immediately, without buffering.</summary>
    public void Connection(in ConnectionView connection)
    {
        if (!TryReserveLine(connection.Endpoint.Length))
            return;
        json.WriteStartObject();
        json.WriteString("remote_socket_address", connection.Endpoint);
        json.WriteNumber("interest_ops", connection.IsThrottled ? 0 : 1);
        json.WriteNumber("outstanding_requests", connection.Outstanding);
        json.WriteNumber("packets_received", connection.Statistics.Received);
        json.WriteNumber("packets_sent", connection.Statistics.Sent);
        if (!isShort && connection.Session != SessionId.None)
            Session(connection);
        json.WriteEndObject();
    }

    private void Session(in ConnectionView connection)
    {
        json.WriteString("session_id", Text(connection.Session.Value));
        json.WriteString("last_operation", Operations.Of(connection.Statistics.LastOp).ShortName);
        json.WriteNumber("established", connection.Established.Milliseconds);
        json.WriteNumber("session_timeout", connection.TimeoutMilliseconds);
        json.WriteNumber("last_cxid", connection.Statistics.LastCxid);
        json.WriteString("last_zxid", Text(connection.Statistics.LastZxid.Value));
        json.WriteNumber("last_response_time", connection.Statistics.LastResponse.Ticks / TimeSpan.TicksPerMillisecond);
        json.WriteNumber("last_latency", connection.Statistics.LastLatency);
        json.WriteNumber("min_latency", connection.Statistics.MinLatency);
        json.WriteNumber("avg_latency", connection.Statistics.AverageLatency);
        json.WriteNumber("max_latency", connection.Statistics.MaxLatency);
    }

    public void Session(SessionId session, Instant deadline)
    {
        if (TryReserveLine(sizeof(long)))
            _sessions.Add((deadline, session.Value));
    }

    public void Path(SessionId session, ReadOnlySpan<byte> path)
    {
        if (TryReserveLine(path.Length) && _access.MaySee(path))
            _paths.Add((session.Value, Encoding.UTF8.GetString(path)));
    }

    public void LeaveOut(int count) => _isCut |= count > 0;

    /// <summary>If the list with the given name was truncated, writes a field <c>{name}_truncated</c> with the value true.</summary>
    public void WriteCut(string name)
    {
        if (_isCut)
            json.WriteBoolean($"{name}_truncated", true);
    }

    /// <summary>
    /// Writes the session ids, grouped by expiry time. Times are milliseconds on the server's monotonic clock, like a connection's
    /// last_response_time.
    /// </summary>
    public void WriteSessionsByDeadline(string name) => WriteGroups(
        name, _sessions.GroupBy(static item => item.Deadline.Ticks / TimeSpan.TicksPerMillisecond, static item => item.Session),
        WriteSession);

    public void WritePathsBySession(string name) =>
        WriteGroups(name, _paths.GroupBy(static item => item.Session, static item => item.Text), json.WriteStringValue);

    public void WriteSessionsByPath(string name) =>
        WriteGroups(name, _paths.GroupBy(static item => item.Text, static item => item.Session), WriteSession);

    /// <summary>Formats a zxid or a session id as a string. As a JSON number, it would be rounded by parsers that use doubles.</summary>
    public static string Text(long id) => id.ToString(CultureInfo.InvariantCulture);

    private void WriteSession(long id) => json.WriteStringValue(Text(id));

    private void WriteGroups<TKey, T>(string name, IEnumerable<IGrouping<TKey, T>> groups, Action<T> write)
    {
        json.WriteStartObject(name);
        foreach (var group in groups.OrderBy(static group => group.Key))
        {
            json.WriteStartArray($"{group.Key}");
            foreach (var item in group.Order())
                write(item);
            json.WriteEndArray();
        }
        json.WriteEndObject();
        WriteCut(name);
    }

    private bool TryReserveLine(int bytes)
    {
        _bytes += bytes;
        _isCut |= ++_lines > options.Limits.ListingLines || _bytes > options.Limits.ListingBytes;
        return !_isCut;
    }
}
