using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// Holds this server's client connections, indexed by id, slot and session, and enforces the limits on their number and buffer memory.
/// </summary>
internal sealed partial class Connections(Settings settings, Limits limits, WatchTable watches, ServerStatistics statistics, ITrace trace)
{
    /// <summary>
    /// The number of watches of closed connections that are removed per batch, so that closing a connection with a million watches does not
    /// delay the other connections.
    /// </summary>
    private const int WatchesPerBatch = 1 << 14;

    /// <summary>The memory overhead of a delayed watch event in addition to its frame, in bytes.</summary>
    private const int DelayedEventOverhead = 128;

    private readonly Dictionary<ConnectionId, Connection> _byId = [];
    private readonly Dictionary<SessionId, Connection> _bySession = [];
    private readonly Deadlines _handshakes = new(), _delayedEvents = new();
    private readonly List<Connection?> _slots = [];
    private readonly List<int> _freeSlots = [];
    // The slots of closed connections that still have watches. A slot cannot be reused until its watches are removed.
    private readonly Queue<int> _closedWithWatches = new();
    private int _watchesToRemove = WatchesPerBatch;

    /// <summary>The time of the current step.</summary>
    public ClockReading Now { get; set; }

    /// <summary>Measures the work spent on receiving and sending frames, in bytes touched.</summary>
    public WorkMeter Work { get; } = new();

    public int Count => _slots.Count - _freeSlots.Count - _closedWithWatches.Count;

    /// <summary>The total number of unanswered requests, excluding those of clients that have stopped reading their replies.</summary>
    public int Unanswered { get; private set; }

    /// <summary>The size of the unanswered requests of all connections, stalled or not.</summary>
    public long UnansweredBytes { get; private set; }

    /// <summary>The memory for the requests and identities of all connections, in bytes, as last counted.</summary>
    public long BufferBytes { get; private set; }

    /// <summary>The long-lived client memory in bytes: connections and watches, as opposed to requests and replies.</summary>
    public long LastingBytes => (long)Count * limits.ConnectionBytes + watches.Bytes;

    /// <summary>
    /// The limit on <see cref="BufferBytes"/>: the client budget, minus connections, watches and an eighth that is reserved for replies.
    /// </summary>
    private long BufferBytesMax => Math.Max(
        (limits.ClientBytes / 8 * 7 - LastingBytes - watches.FreeBytes) / HostBuffers.RequestWeight, limits.ClientBytes / 32);

    /// <summary>The highest slot ever used, plus 1.</summary>
    public int Slots => _slots.Count;

    /// <summary>The connection in a slot; null if the slot is free.</summary>
    public Connection? this[int slot] => _slots[slot];

    /// <summary>The earliest <see cref="Connection.HandshakeDeadline"/>, or the time at which a delayed event is due.</summary>
    public Instant NextDeadline => Instant.Earlier(_handshakes.Earliest, _delayedEvents.Earliest);

    /// <summary>The memory of all delayed events, in bytes.</summary>
    public long DelayedEventBytes { get; private set; }

    /// <summary>
    /// Whether there is capacity to delay another watch event. All delayed events may be sent in a single step, so their total size is
    /// capped at the notification limit of one transaction.
    /// </summary>
    public bool MayDelayEvent => DelayedEventBytes < limits.NotificationBytesPerTransaction;

    /// <summary>Finds a connection by id; null if it was refused or is closed.</summary>
    public Connection? Find(ConnectionId id) => _byId.GetValueOrDefault(id);

    /// <summary>Finds the connection of a session on this server; null if there is none.</summary>
    public Connection? FindBySession(SessionId session) => _bySession.GetValueOrDefault(session);

    /// <summary>Returns whether the given connection is closed and its session has since reconnected to this server.</summary>
    public bool IsReplaced(Connection connection) => connection.IsGone && _bySession.ContainsKey(connection.Session);

    /// <summary>Adds a connection; returns null if there are too many.</summary>
    public Connection? Open(ConnectionId id, ReadOnlySpan<byte> endpoint, Instant handshakeDeadline)
    {
        if (Count == limits.Connections)
        {
            statistics.ConnectionsRejected++;
            trace.Log(LogSeverity.Warning, id.Value, $"Rejected a connection: reached the limit of {Count} connections (maxCnxns).");
            return null;
        }
        if (_freeSlots.Count == 0)
        {
            _freeSlots.Add(_slots.Count);
            _slots.Add(null);
        }
        var slot = _freeSlots[^1];
        _freeSlots.RemoveAt(_freeSlots.Count - 1);
        var connection = new Connection(id, slot, endpoint.ToArray(), Now.Wall);
        Invariant.Holds(_slots[slot] is null);
        _slots[slot] = connection;
        _byId.Add(id, connection);
        SetDeadline(connection, handshakeDeadline);
        return connection;
    }

    /// <summary>Keeps the connection of a read-only client open for another session timeout.</summary>
    public void Renew(Connection connection) => SetDeadline(connection, Now.Instant + connection.Timeout);

    /// <summary>Clears the deadline of a connection that has sent its ConnectRequest.</summary>
    public void HandshakeReceived(Connection connection) => _handshakes.Clear(connection.Slot);

    /// <summary>Sends the delayed events that are due, and closes the connections whose deadline has passed.</summary>
    public void Tick(Effects effects)
    {
        while (_delayedEvents.TryTake(Now.Instant, out var due))
            SendDelayedEvents(_slots[due]!, effects);
        while (_handshakes.TryTake(Now.Instant, out var slot))
        {
            if (_slots[slot]!.State == ConnectionState.ReadOnly)
            {
                Refuse(_slots[slot]!, "it sent nothing within its session timeout", effects);
                continue;
            }
            statistics.HandshakesExpired++;
            Refuse(_slots[slot]!, $"it did not request a session within {settings.HandshakeTimeout.TotalSeconds} s", effects);
        }
    }

    /// <summary>Registers the given connection as its session's current connection on this server.</summary>
    public void Bind(Connection connection)
    {
        _bySession[connection.Session] = connection;
        trace.SessionConnected(connection.Session, connection.Endpoint, connection.TimeoutMilliseconds);
    }

    /// <summary>Closes the given connection once its pending output, including delayed watch events, has been sent.</summary>
    public void Close(Connection connection, Effects effects)
    {
        if (connection.IsGone)
            return;
        SendDelayedEvents(connection, effects);
        effects.Close(connection.Id);
        Remove(connection);
    }

    /// <summary>Closes a connection because of a client error and logs the reason.</summary>
    public void Refuse(Connection connection, string fault, Effects effects)
    {
        if (connection.IsGone)
            return;
        Log(connection, $"Closed the connection from {Encoding.UTF8.GetString(connection.Endpoint)}: {fault}.");
        Close(connection, effects);
    }

    /// <summary>Logs a text about a connection.</summary>
    public void Log(Connection connection, string text) => trace.Log(LogSeverity.Information, connection.Id.Value, text);

    /// <summary>Logs the limit that a request exceeded, if any. Repeats on the same connection are not logged.</summary>
    public void LogLimit(Connection connection, ExceededLimit limit)
    {
        if (limit == default || !connection.TryMarkLogged(limit))
            return;
        trace.Log(LogSeverity.Warning, connection.Id.Value,
            $"A request from {Encoding.UTF8.GetString(connection.Endpoint)} exceeds {limit.Name} ({limit.Value}) and was rejected "
            + "in whole or in part (hosts/docs/reference/limits.md).");
    }

    /// <summary>Removes a connection that is closed, by the client or by the server.</summary>
    public void Closed(ConnectionId id)
    {
        if (_byId.Remove(id, out var connection) && !connection.IsGone)
            Remove(connection);
    }

    /// <summary>
    /// Updates the memory accounting for the given connection's buffers. If the total exceeds <see cref="BufferBytesMax"/>, trims all
    /// buffers and, if necessary, closes the connections that use the most.
    /// </summary>
    public void CountBuffers(Connection connection, Effects effects)
    {
        if (connection.IsGone)
            return;
        Recount(connection);
        if (BufferBytes > BufferBytesMax)
            ShrinkBuffers(effects);
    }

    /// <summary>Whether any closed connections still have watches to be removed.</summary>
    public bool HasUnusedWatches => _closedWithWatches.Count > 0;

    /// <summary>Begins a batch, and removes a portion of the watches of closed connections.</summary>
    public void BeginBatch() => _watchesToRemove = WatchesPerBatch - RemoveUnusedWatches(WatchesPerBatch);

    /// <summary>Removes at most <paramref name="max"/> watches that belong to closed connections.</summary>
    /// <returns>How many were removed.</returns>
    public int RemoveUnusedWatches(int max)
    {
        var removed = 0;
        while (removed < max && _closedWithWatches.TryPeek(out var slot))
        {
            removed += watches.RemoveAll(slot, max - removed);
            if (watches.CountOf(slot) == 0)
                _freeSlots.Add(_closedWithWatches.Dequeue());
        }
        return removed;
    }

    /// <summary>Closes every connection, in slot order.</summary>
    /// <param name="effects">Receives the effects.</param>
    /// <param name="exceptLeaderless">
    /// Whether to keep connections that need no leader: read-only connections, and new ones that may still send a four-letter word.
    /// </param>
    public void CloseAll(Effects effects, bool exceptLeaderless)
    {
        for (var slot = 0; slot < _slots.Count; slot++)
        {
            if (_slots[slot] is not { } connection)
                continue;
            var needsLeader = connection.State is not (ConnectionState.Fresh or ConnectionState.ReadOnly);
            if (needsLeader || !exceptLeaderless)
                Close(connection, effects);
        }
    }

    /// <summary>Adjusts the counts of unanswered requests and bytes. Pass negative values when requests are answered.</summary>
    public void CountUnanswered(Connection connection, int requests, int bytes)
    {
        connection.Traffic.CountUnanswered(requests, bytes);
        UnansweredBytes += bytes;
        if (!connection.Traffic.IsStalled)
            Unanswered += requests;
    }

    /// <summary>
    /// Records whether the given connection's client has stopped reading its replies. Its requests may then stay unanswered indefinitely,
    /// so they are excluded from <see cref="Unanswered"/>, where they would throttle other clients.
    /// </summary>
    public void SetStalled(Connection connection, bool stalled)
    {
        if (connection.Traffic.IsStalled == stalled || connection.IsGone)
            return;
        connection.Traffic.SetStalled(stalled);
        Unanswered += stalled ? -connection.Traffic.Unanswered : connection.Traffic.Unanswered;
    }

    /// <summary>Holds back a watch event until the given time, or until any other frame is sent on the connection.</summary>
    public void DelayEvent(Connection connection, byte[] frame, Instant until)
    {
        connection.DelayedEvents.Add(frame, until);
        _delayedEvents.Set(connection.Slot, connection.DelayedEvents.Due);
        DelayedEventBytes += frame.Length + DelayedEventOverhead;
    }

    /// <summary>
    /// Appends a frame to the given connection's output. Any delayed watch events are sent first, to preserve ordering, so all of a
    /// session's output must go through this method.
    /// </summary>
    public void Reply(Connection connection, Slice frame, Effects effects, CachedBody body = default)
    {
        SendDelayedEvents(connection, effects);
        connection.Traffic.Replied(effects.Reply(connection.Id, frame, connection.Traffic.LastReply, body));
        connection.Statistics.Sent++;
        statistics.PacketsSent++;
        statistics.BytesSent += frame.Length + body.Length;
        Work.Visit(frame.Length);
    }

    /// <summary>Appends the frame that starts at arena offset <paramref name="start"/> to a connection's output.</summary>
    public void Reply(Connection connection, int start, Effects effects) =>
        Reply(connection, new Slice(start, effects.Arena.Length - start), effects);

    /// <summary>Resets the statistics of every connection.</summary>
    public void ResetStatistics()
    {
        foreach (var connection in _slots)
            connection?.Statistics = ConnectionStatistics.Fresh;
    }

    public void CountReceived(Connection connection, int bytes)
    {
        connection.Statistics.Received++;
        statistics.PacketsReceived++;
        statistics.BytesReceived += bytes;
        Work.Visit(bytes);
    }

    /// <summary>Counts an answered request.</summary>
    public void CountServed(Connection connection, OpCode op, int xid, Zxid zxid, Instant received)
    {
        var latency = Now.Instant - received;
        connection.Statistics.Count(op, xid, zxid, Now.Instant, latency.Ticks / TimeSpan.TicksPerMillisecond);
        statistics.Requests.Add(latency);
    }

    /// <summary>Appends the delayed events of a connection to its output, if it has any.</summary>
    public void SendDelayedEvents(Connection connection, Effects effects)
    {
        if (TakeDelayedEvents(connection) is { } frames)
            foreach (var frame in frames)
                Reply(connection, effects.Arena.Append(frame), effects);
    }

    private List<byte[]>? TakeDelayedEvents(Connection connection)
    {
        if (connection.DelayedEvents.Take() is not { } frames)
            return null;
        _delayedEvents.Clear(connection.Slot);
        foreach (var frame in frames)
            DelayedEventBytes -= frame.Length + DelayedEventOverhead;
        return frames;
    }

    private void SetDeadline(Connection connection, Instant deadline)
    {
        connection.HandshakeDeadline = deadline;
        _handshakes.Set(connection.Slot, deadline);
    }

    private void Recount(Connection connection)
    {
        var bytes = connection.BufferBytes;
        BufferBytes += bytes - connection.Traffic.BufferBytes;
        connection.Traffic.CountBuffers(bytes);
    }

    // Shrinks the buffers to three quarters of the limit. The headroom avoids scanning all connections again on the next request.
    private void ShrinkBuffers(Effects effects)
    {
        var largest = 0L;
        for (var slot = 0; slot < _slots.Count; slot++)
            if (_slots[slot] is { } connection)
            {
                connection.Requests.Trim();
                Recount(connection);
                largest = Math.Max(largest, connection.Traffic.BufferBytes);
            }
        var wanted = BufferBytesMax / 4 * 3;
        for (var least = largest; BufferBytes > wanted; least /= 2)
            for (var slot = 0; slot < _slots.Count && BufferBytes > wanted; slot++)
                if (_slots[slot] is { } connection && connection.Traffic.BufferBytes >= least)
                    Refuse(connection, $"pending requests from all clients exceed {wanted} bytes, "
                        + "and this client has the most (quorate.maxClientBytes)", effects);
    }

    /// <summary>
    /// Logs a session's disconnect. The line repeats the client's address, because the line logged on connect may have been suppressed or
    /// rotated away.
    /// </summary>
    private void LogEnd(Connection connection)
    {
        var hasClosedSession = connection.Statistics.LastOp == OpCode.CloseSession;
        var ownClose = hasClosedSession ? 1UL : 0;   // closeSession takes a sequence number, but does not count as a write here
        var hasWritten = connection.Requests.LastSequence > ownClose;
        if (connection.Row != Sessions.None && (hasWritten || !hasClosedSession))
            trace.SessionDisconnected(connection.Session, connection.Endpoint, hasWritten);
    }

    private void Remove(Connection connection)
    {
        LogEnd(connection);
        Invariant.Holds(_slots[connection.Slot] == connection && BufferBytes >= connection.Traffic.BufferBytes);
        BufferBytes -= connection.Traffic.BufferBytes;
        connection.MarkGone();
        // Dropping the delayed watch events is safe: the client has not seen a later zxid, so its setWatches will trigger them again after
        // it reconnects.
        TakeDelayedEvents(connection);
        if (!connection.Traffic.IsStalled)
            Unanswered -= connection.Traffic.Unanswered;
        UnansweredBytes -= connection.Traffic.UnansweredBytes;
        _handshakes.Clear(connection.Slot);
        if (FindBySession(connection.Session) == connection)
            _bySession.Remove(connection.Session);
        _slots[connection.Slot] = null;
        if (watches.CountOf(connection.Slot) == 0)
        {
            _freeSlots.Add(connection.Slot);
            return;
        }
        _closedWithWatches.Enqueue(connection.Slot);
        _watchesToRemove -= RemoveUnusedWatches(_watchesToRemove);
    }
}
