using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The use of <see cref="Limits.ClientBytes"/>, in bytes.</summary>
/// <param name="Used">All memory of clients, with the buffers of the host.</param>
/// <param name="Lasting">The memory of connections and watches. It moves to the other members if this member fails.</param>
/// <param name="Limit">The value of <paramref name="Lasting"/> from which clients are refused. The rest is kept in reserve.</param>
internal readonly record struct ClientMemoryUsage(long Used, long Lasting, long Limit);

/// <summary>The memory of a member's clients, and who gets the last of it (docs/design/flow.md#the-budget-of-clients).</summary>
/// <remarks>
/// Connections and watches stay for a long time, so they are admitted or refused here. Requests and replies are short-lived, and share the
/// memory that connections and watches leave.
/// </remarks>
internal sealed partial class ClientBudget(
    Settings settings, Limits limits, Connections connections, Authentication authentication, WatchTable watches, ReplyCache cache)
{
    public const string Key = "quorate.maxClientBytes";

    private const int WatchesAtOnce = 1024;

    /// <summary>A connection is closed for a client with many watches only if it has this many times as many watches.</summary>
    private const int DisplacementFactor = 8;

    /// <summary>The purposes of memory, each with the 64ths of the budget up to which connections and watches may grow for it.</summary>
    private enum Claim
    {
        /// <summary>The watches of a session that was closed for them. It must leave room, or the next client closes it again.</summary>
        ClosedSession = 48,
        MoreWatches = 50,
        RestoredWatches = 52,
        NewSession = 53,
        FewWatches = 54,
        /// <summary>What keeps a client working: a reconnect with few watches, and a watch in place of one that has fired.</summary>
        Continuation = 55,
        /// <summary>Connections that have not asked for a session yet, and the free slots of watches.</summary>
        Overhead = 56,
    }

    // The sessions that were closed for their watches, with the room that each needs to be admitted again.
    private readonly Dictionary<SessionId, long> _closed = [];
    private readonly Queue<(SessionId Session, Instant Until)> _closedInOrder = new();
    private long _mostWatchBytes = long.MaxValue;   // of any connection in this batch; saves a search for each refusal
    private long _answeredBytes;                    // in this batch; the host has not reported them yet

    /// <summary>What the host has last reported.</summary>
    public HostBuffers Host { get; set; }

    public ClientMemoryUsage Usage => new(ServerBytes + Host.Total, connections.LastingBytes, LimitFor(Claim.MoreWatches));

    /// <summary>The bytes that the server leaves for the buffers of the host.</summary>
    public long HostRoom => limits.ClientBytes - ServerBytes;

    /// <summary>The bytes that nothing uses.</summary>
    public long Free => HostRoom - Host.Total - _answeredBytes;

    /// <summary>The bytes of the replies that clients may not have read.</summary>
    public long UnreadBytes => Host.Replies + _answeredBytes;

    /// <summary>The number of connections that the host may have, with those that the server does not know yet.</summary>
    public long ConnectionsMax =>
        connections.Count + (LimitFor(Claim.Overhead) - connections.LastingBytes) / Math.Max(1, limits.ConnectionBytes);

    /// <summary>Whether free slots of watches take memory that requests and replies could miss.</summary>
    public bool HasSlotsToRelease => watches.CanShrink && watches.FreeBytes > limits.ClientBytes / 64;

    public ExceededLimit Limit => new(Key, limits.ClientBytes);

    /// <summary>The bytes of watches up to which a connection has few. They are enough for locks, elections and a small cache.</summary>
    private long FewWatchesBytes => Math.Min(32 << 10, limits.ClientBytes / 128);

    private long ServerBytes => connections.LastingBytes + watches.FreeBytes + connections.DelayedEventBytes + cache.RetainedBytes
        + HostBuffers.RequestWeight * connections.BufferBytes;

    /// <summary>Begins a batch, and releases a portion of the free slots.</summary>
    public void BeginBatch()
    {
        _mostWatchBytes = long.MaxValue;
        _answeredBytes = 0;
        if (HasSlotsToRelease)
            watches.Shrink();
        ForgetClosedSessions();
    }

    /// <summary>Counts the reply to a read, until the host reports what is left of it.</summary>
    public void Answered(int bytes) => _answeredBytes += bytes;

    /// <summary>Makes room for the session that a connection asks for. If there is none, closes the connection and returns false.</summary>
    public bool TryAdmitSession(Connection connection, Effects effects)
    {
        ForgetClosedSessions();
        var isNew = connection.Session == SessionId.None && !new Identities(connection.Identities).IsLocalOperator;
        var claim = isNew ? Claim.NewSession : Claim.Continuation;
        var needed = _closed.GetValueOrDefault(connection.Session);
        if (needed > 0)
            claim = Claim.ClosedSession;
        if (TryMakeRoom(connection, claim, needed, effects))
            return true;
        connections.Refuse(connection, $"client memory is full ({Key})", effects);
        return false;
    }

    /// <summary>Makes room for the watch of a request, which can close other connections. Returns false if there is none.</summary>
    public bool TryAdmitWatch(Connection connection, ReadOnlySpan<byte> path, Effects effects)
    {
        var bytes = watches.BytesOf(connection.Slot) + WatchTable.BytesFor(path.Length);
        var claim = Claim.Continuation;
        if (bytes > connection.Watches.MostBytes)
            claim = bytes > FewWatchesBytes ? Claim.MoreWatches : Claim.FewWatches;
        if (TryMakeRoomForWatch(connection, path, claim, effects))
            return true;
        connections.LogLimit(connection, Limit);
        return false;
    }

    /// <summary>Makes room for a watch of a setWatches. If there is none, closes the connection and returns false.</summary>
    /// <remarks>Clients ignore an error of that request, and would wait for events that never come.</remarks>
    public bool TryAdmitRestoredWatch(Connection connection, ReadOnlySpan<byte> path, Effects effects)
    {
        var bytes = watches.BytesOf(connection.Slot) + WatchTable.BytesFor(path.Length);
        var claim = Claim.Continuation;
        if (bytes > FewWatchesBytes)
            claim = _closed.ContainsKey(connection.Session) ? Claim.ClosedSession : Claim.RestoredWatches;
        if (TryMakeRoomForWatch(connection, path, claim, effects))
            return true;
        var added = Math.Min(bytes, connection.Watches.AddedBytes + WatchTable.BytesFor(path.Length));
        RememberClosed(connection.Session, needed: added + added / 4);   // with the rounding of the blocks for paths
        connections.Refuse(connection, $"there is not enough client memory for its watches ({Key})", effects);
        return false;
    }

    private long LimitFor(Claim claim) => limits.ClientBytes / 64 * (int)claim;

    private bool Fits(Claim claim, long bytes) => connections.LastingBytes + bytes <= LimitFor(claim);

    private bool TryMakeRoomForWatch(Connection connection, ReadOnlySpan<byte> path, Claim claim, Effects effects)
    {
        var bytes = WatchTable.BytesFor(path.Length);
        var isWatchedAlready = !Fits(claim, bytes) && watches.KindsOf(connection.Slot, path) != WatchKinds.None;
        return isWatchedAlready || TryMakeRoom(connection, claim, bytes, effects);
    }

    private bool TryMakeRoom(Connection asking, Claim claim, long bytes, Effects effects)
    {
        while (!Fits(claim, bytes))
        {
            if (connections.RemoveUnusedWatches(WatchesAtOnce) > 0)
                continue;
            if (_closed.ContainsKey(asking.Session))
                return false;   // otherwise sessions would close each other for ever
            if (FindLargestWatcher(above: DisplacesAbove(asking, bytes)) is not { } largest)
                return false;
            RememberClosed(largest.Session, needed: 0);
            connections.Refuse(largest, $"client memory is full, and this client has the most watches ({Key})", effects);
        }
        while (watches.CanShrink && !Fits(Claim.Overhead, bytes + watches.FreeBytes))
            watches.Shrink();
        return true;
    }

    /// <summary>Returns the bytes of watches above which another connection is closed to make room for the asking connection.</summary>
    private long DisplacesAbove(Connection asking, long bytes)
    {
        // A client gets its session before it logs in. It may be a stranger, so it may displace a leak of watches, but no ordinary cache.
        if (!authentication.HasLoggedIn(asking))
            return limits.ClientBytes / 64;
        var wanted = watches.BytesOf(asking.Slot) + bytes;
        return wanted <= FewWatchesBytes ? FewWatchesBytes : DisplacementFactor * wanted;
    }

    /// <summary>Finds the connection with the most watches; null if none has more than so many bytes of them.</summary>
    private Connection? FindLargestWatcher(long above)
    {
        if (_mostWatchBytes <= above)
            return null;
        Connection? largest = null;
        var most = 0L;
        for (var slot = 0; slot < connections.Slots; slot++)
        {
            watches.Work.Visit();
            if (watches.BytesOf(slot) > most && connections[slot] is { } connection)
                (largest, most) = (connection, watches.BytesOf(slot));
        }
        _mostWatchBytes = most;
        return most > above ? largest : null;
    }

    private void RememberClosed(SessionId session, long needed)
    {
        if (session == SessionId.None)
            return;
        if (!_closed.ContainsKey(session))
            _closedInOrder.Enqueue((session, connections.Now.Instant + settings.FlowControlTimeout));
        _closed[session] = needed;
    }

    private void ForgetClosedSessions()
    {
        while (_closedInOrder.TryPeek(out var oldest) && oldest.Until <= connections.Now.Instant)
            _closed.Remove(_closedInOrder.Dequeue().Session);
    }
}
