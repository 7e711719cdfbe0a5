namespace Quorate.Simulation.Checking;

/// <summary>Checks that the writes of a session take effect in the order of sending, each at most once and without gaps.</summary>
/// <remarks>
/// The log identifies a write by its attachment (the numbered binding of a session to a connection) and sequence number, whereas a client
/// knows only its connections and the order of its requests. Attachments map to the session's connections in order. The first acknowledged
/// write on a connection reveals its attachment, and each acknowledged write's position is compared with its entry's sequence number.
/// Attachments without an acknowledged write are checked at the end of the run: their entries must be a prefix of some connection's writes.
/// <para>
/// A connection that the client abandoned before its ConnectResponse may be attached out of order, because its handshake may arrive after
/// that of a later connection (kernel/docs/design.md#attachments).
/// </para>
/// </remarks>
internal sealed class SessionOrder(CommittedHistory history) : CommittedHistoryChecker(history)
{
    private sealed class Connection(int ordinal)
    {
        public int Ordinal => ordinal;
        public List<Operation> Writes { get; } = [];
        public uint Attachment { get; set; }   // 0 until an acknowledged write reveals the connection's attachment number
    }

    private sealed class SessionHistory(SessionId session)
    {
        public SessionId Session => session;
        public List<Connection> Connections { get; } = [];
        public SortedList<uint, List<CommittedEntry>> Effects { get; } = [];
    }

    private readonly Dictionary<SessionId, SessionHistory> _histories = [];
    private readonly List<SessionHistory> _inOrder = [];
    private readonly HashSet<(int Client, int Connection)> _granted = [];

    /// <inheritdoc/>
    public override void Observed(ObservedSession seen)
    {
        if (seen.What == SessionChange.Connected)
            _granted.Add((seen.Client, seen.Connection));
    }

    /// <inheritdoc/>
    public override void Sent(Operation operation)
    {
        if (!operation.Request.IsWrite)
            return;
        var connections = HistoryOf(operation.Session).Connections;
        if (connections.Count == 0 || connections[^1].Ordinal != operation.Connection)
            connections.Add(new(operation.Connection));
        connections[^1].Writes.Add(operation);
    }

    internal override void EntryCommitted(CommittedEntry entry)
    {
        if (!entry.TookEffect)
            return;
        var effects = HistoryOf(entry.Session).Effects;
        if (!effects.TryGetValue(entry.Attachment, out var ofAttachment))
            effects[entry.Attachment] = ofAttachment = [];
        if (effects.Keys[^1] != entry.Attachment)
            Report($"{entry} was applied on attachment {entry.Attachment} after the session had written on attachment {effects.Keys[^1]}.");
        else if (entry.Sequence != (ulong)ofAttachment.Count + 1)
            Report($"{entry} was applied as number {entry.Sequence} of its attachment, after {ofAttachment.Count} others.");
        ofAttachment.Add(entry);
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (!operation.Request.IsWrite || operation.IsLocal || operation.Answer is not { } answer)
            return;
        var track = HistoryOf(operation.Session);
        var connection = track.Connections.FindLast(candidate => candidate.Ordinal == operation.Connection)!;
        if (operation.Request is Request.Reconfig && answer.Error == ErrorCode.ReconfigDisabled)
            connection.Writes.Remove(operation);   // rejected before it was assigned a sequence number
        else if (CommittedHistory.Find(answer.Zxid) is { TookEffect: true } entry && entry.Session == operation.Session)
            Match(track, connection, operation, entry);
    }

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        foreach (var track in _inOrder)
            CheckUnacknowledged(track);
    }

    private SessionHistory HistoryOf(SessionId session)
    {
        if (_histories.TryGetValue(session, out var track))
            return track;
        track = _histories[session] = new(session);
        _inOrder.Add(track);
        return track;
    }

    private void Match(SessionHistory track, Connection connection, Operation operation, CommittedEntry entry)
    {
        if (connection.Attachment == 0)
            Bind(track, connection, entry);
        if (connection.Attachment != entry.Attachment)
            Report($"{operation} was applied as {entry} on attachment {entry.Attachment}; "
                + $"its connection is attachment {connection.Attachment}.");
        else if (entry.Sequence > (ulong)connection.Writes.Count || connection.Writes[(int)entry.Sequence - 1] != operation)
            Report($"{operation} was write {connection.Writes.IndexOf(operation) + 1} of its connection but was applied as number " +
                $"{entry.Sequence}: {entry}.");
    }

    private void Bind(SessionHistory track, Connection connection, CommittedEntry entry)
    {
        connection.Attachment = entry.Attachment;
        foreach (var other in track.Connections)
            if (other != connection && other.Attachment != 0
                && other.Ordinal.CompareTo(connection.Ordinal) != other.Attachment.CompareTo(connection.Attachment))
                Report($"{entry} belongs to connection {connection.Ordinal} as attachment {connection.Attachment}, and connection " +
                    $"{other.Ordinal} is attachment {other.Attachment}.");
    }

    /// <summary>
    /// Matches each attachment that has no acknowledged write with the earliest connection that could have sent its writes, and reports a
    /// violation if there is none. This greedy choice never rules out a valid match for a later attachment.
    /// </summary>
    private void CheckUnacknowledged(SessionHistory track)
    {
        var next = 0;
        foreach (var (attachment, effects) in track.Effects)
        {
            var bound = track.Connections.FindIndex(connection => connection.Attachment == attachment);
            var last = bound >= 0 ? bound : track.Connections.Count - 1;
            var found = bound >= 0 ? bound : next;
            while (found <= last && !(Fits(track.Connections[found], attachment) && Begins(track.Connections[found], effects)))
                found++;
            if (found <= last)
                (track.Connections[found].Attachment, next) = (attachment, found + 1);
            else if (bound < 0 && track.Connections.Find(connection => MayBeLate(connection) && Begins(connection, effects)) is { } late)
                late.Attachment = attachment;
            else
                Report($"Of session {track.Session}, attachment {attachment} applied " +
                    $"[{string.Join("; ", effects.Select(e => e.Request))}], which matches the start of none of its connections.");
        }
    }

    private bool MayBeLate(Connection connection) =>
        connection is { Attachment: 0, Writes: [var first, ..] } && !_granted.Contains((first.Client, first.Connection));

    private static bool Fits(Connection connection, uint attachment) => connection.Attachment == 0 || connection.Attachment == attachment;

    private static bool Begins(Connection connection, List<CommittedEntry> effects)
    {
        if (effects.Count > connection.Writes.Count)
            return false;
        for (var i = 0; i < effects.Count; i++)
            if (!effects[i].Request!.IsSame(connection.Writes[i].Request))
                return false;
        return true;
    }
}
