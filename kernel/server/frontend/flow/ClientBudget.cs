using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>How much of the client memory budget, <see cref="Limits.ClientBytes"/>, is in use, in bytes.</summary>
/// <param name="Used">All memory of clients, with the buffers of the host.</param>
/// <param name="Lasting">The memory of connections and watches. It moves to the other members if this member fails.</param>
/// <param name="Limit">The value of <paramref name="Lasting"/> at which clients are rejected. The rest is kept in reserve.</param>
internal readonly record struct ClientMemoryUsage(long Used, long Lasting, long Limit);

/// <summary>
/// Tracks a member's client memory, and decides who has priority when it runs low (docs/design/flow.md#the-budget-of-clients).
/// </summary>
/// <remarks>
/// Connections and watches stay for a long time, so they are admitted or refused here. Requests and replies are short-lived, and share the
/// memory that connections and watches leave.
/// </remarks>
internal sealed partial class ClientBudget(
    Settings settings, Limits limits, Connections connections, Authentication authentication, WatchTable watches, ReplyCache cache)
{
    public const string Key = "quorate.maxClientBytes";

    private const int WatchesAtOnce = 1024;

    /// <summary>A client with many watches can evict only a connection whose watches are this many times larger than its own.</summary>
    private const int DisplacementFactor = 8;

    /// <summary>
    /// Allocation priorities. Each value is the share of the budget, in 64ths, that connections and watches may fill at that priority.
    /// </summary>
    private enum Claim
    {
        /// <summary>
        /// A reconnecting session that was evicted because of its watch memory. It has the lowest limit, so that it is readmitted only with
        /// enough headroom that the next client does not evict it again.
        /// </summary>
        ClosedSession = 48,
        MoreWatches = 50,
        RestoredWatches = 52,
        NewSession = 53,
        FewWatches = 54,
        /// <summary>Keeps an existing client working: a reconnect with few watches, or a watch that replaces one that has fired.</summary>
        Continuation = 55,
        /// <summary>
        /// The highest limit, which also covers connections that have not requested a session yet and unused slots in the watch table.
        /// </summary>
        Overhead = 56,
    }

    // The sessions that were recently evicted because of their watch memory, each with the free memory that it needs to be readmitted.
    private readonly Dictionary<SessionId, long> _closed = [];
    private readonly Queue<(SessionId Session, Instant Until)> _closedInOrder = new();
    // The largest watch memory of any connection, cached for this batch so that not every rejection has to scan all connections.
    private long _mostWatchBytes = long.MaxValue;
    private long _answeredBytes;                    // reply bytes produced in this batch, which the host's last report does not include

    /// <summary>The buffer sizes that the host last reported.</summary>
    public HostBuffers Host { get; set; }

    public ClientMemoryUsage Usage => new(ServerBytes + Host.Total, connections.LastingBytes, LimitFor(Claim.MoreWatches));

    /// <summary>The part of the client memory budget that remains for the host's network buffers, in bytes.</summary>
    public long HostRoom => limits.ClientBytes - ServerBytes;

    /// <summary>The unused part of the budget, in bytes.</summary>
    public long Free => HostRoom - Host.Total - _answeredBytes;

    /// <summary>The bytes of the replies that clients may not have read.</summary>
    public long UnreadBytes => Host.Replies + _answeredBytes;

    /// <summary>The connection limit for the host, including connections that it has not passed to the server yet.</summary>
    public long ConnectionsMax =>
        connections.Count + (LimitFor(Claim.Overhead) - connections.LastingBytes) / Math.Max(1, limits.ConnectionBytes);

    /// <summary>Whether the watch table's free slots take enough memory to be worth releasing for requests and replies.</summary>
    public bool HasSlotsToRelease => watches.CanShrink && watches.FreeBytes > limits.ClientBytes / 64;

    public ExceededLimit Limit => new(Key, limits.ClientBytes);

    /// <summary>The size up to which a connection counts as having few watches: enough for locks, elections and a small cache.</summary>
    private long FewWatchesBytes => Math.Min(32 << 10, limits.ClientBytes / 128);

    private long ServerBytes => connections.LastingBytes + watches.FreeBytes + connections.DelayedEventBytes + cache.RetainedBytes
        + HostBuffers.RequestWeight * connections.BufferBytes;

    /// <summary>Begins a batch. If the watch table has many unused slots, releases some of them.</summary>
    public void BeginBatch()
    {
        _mostWatchBytes = long.MaxValue;
        _answeredBytes = 0;
        if (HasSlotsToRelease)
            watches.Shrink();
        ForgetClosedSessions();
    }

    /// <summary>Counts a read's reply against the budget until the host reports how much of it is still buffered.</summary>
    public void Answered(int bytes) => _answeredBytes += bytes;

    /// <summary>
    /// Admits a connection's session, evicting other connections if necessary. If memory is still short, closes the connection and returns
    /// false.
    /// </summary>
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

    /// <summary>Admits a request's watch, evicting other connections if necessary. Returns false if memory is still short.</summary>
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

    /// <summary>Admits a watch from a setWatches. If memory is short, closes the connection and returns false.</summary>
    /// <remarks>An error reply is not enough: clients ignore setWatches errors, and would wait for events that never come.</remarks>
    public bool TryAdmitRestoredWatch(Connection connection, ReadOnlySpan<byte> path, Effects effects)
    {
        var bytes = watches.BytesOf(connection.Slot) + WatchTable.BytesFor(path.Length);
        var claim = Claim.Continuation;
        if (bytes > FewWatchesBytes)
            claim = _closed.ContainsKey(connection.Session) ? Claim.ClosedSession : Claim.RestoredWatches;
        if (TryMakeRoomForWatch(connection, path, claim, effects))
            return true;
        var added = Math.Min(bytes, connection.Watches.AddedBytes + WatchTable.BytesFor(path.Length));
        RememberClosed(connection.Session, needed: added + added / 4);   // add 25%, because path allocations are rounded up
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
                return false;   // an evicted session may not evict others, or sessions would evict each other forever
            if (FindLargestWatcher(above: DisplacesAbove(asking, bytes)) is not { } largest)
                return false;
            RememberClosed(largest.Session, needed: 0);
            connections.Refuse(largest, $"client memory is full, and this client has the most watches ({Key})", effects);
        }
        while (watches.CanShrink && !Fits(Claim.Overhead, bytes + watches.FreeBytes))
            watches.Shrink();
        return true;
    }

    /// <summary>
    /// Returns how many bytes of watches another connection must exceed to be evicted in favor of <paramref name="asking"/>.
    /// </summary>
    private long DisplacesAbove(Connection asking, long bytes)
    {
        // Sessions are created before authentication, so this client may be an attacker. Use a high threshold, so that it can evict a
        // client that is leaking watches, but not one that just watches an ordinary cache.
        if (!authentication.HasLoggedIn(asking))
            return limits.ClientBytes / 64;
        var wanted = watches.BytesOf(asking.Slot) + bytes;
        return wanted <= FewWatchesBytes ? FewWatchesBytes : DisplacementFactor * wanted;
    }

    /// <summary>Finds the connection with the most watch memory; null if none exceeds <paramref name="above"/> bytes.</summary>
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
