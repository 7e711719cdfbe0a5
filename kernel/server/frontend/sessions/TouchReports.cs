using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>Tells the leader that a member has heard from a session's client, so that the leader renews the session.</summary>
/// <param name="Session">The session.</param>
/// <param name="Attachment">
/// The number that identifies the session's connection. The leader rejects the report if the client has reconnected since.
/// </param>
/// <param name="IsFirst">
/// Whether this reports the connection's first request, which proves that the client knows its new session timeout.
/// </param>
internal readonly record struct TouchReport(SessionId Session, uint Attachment, bool IsFirst);

/// <summary>
/// Builds and tracks the reports that a follower sends to the leader. Each lists the sessions that the follower has heard from, and asks
/// for the leadership confirmation that its pending pings and syncs need (docs/design.md#confirmed-pongs).
/// </summary>
/// <remarks>
/// Several reports can be outstanding. Each has a number that no other incarnation of this member uses. Only a response to the oldest one
/// counts, since the round of a report also covers the touches of all reports before it (docs/design/sessions.md#numbered-touch-reports). A
/// report without a response is repeated. This is safe, because a late touch only lengthens a session's life.
/// <para>
/// The format of a report, little-endian: number (8 bytes), count (4), then for each touch the session (8), the attachment (4), and 1 if it
/// is the first (1). The format of a response: number (8), the index that must be applied first (8), the count of refused sessions (4),
/// their ids (8 each), and up to its end the ids of the sessions whose touches do not count yet (8 each).
/// </para>
/// </remarks>
/// <param name="incarnation">This member's current incarnation.</param>
/// <param name="isReplaced">
/// Whether a connection's session has a newer connection to this member. Such a connection is not reported: the leader would refuse its
/// attachment, and the refusal names only the session.
/// </param>
internal sealed partial class TouchReports(Incarnation incarnation, Predicate<Connection> isReplaced)
{
    public const int HeaderLength = 12, ReportLength = 13, ResponseLength = 20;

    private readonly List<Connection> _heard = [];
    private readonly List<Connection> _underWay = [];   // the connections in all unanswered reports, oldest report first
    private readonly Ring<(ulong Number, ulong Round, int Count, Instant FirstSentAt, Instant SentAt)> _outstanding = new(int.MaxValue);
    // Derive the first report number from the start count and disk id, so that a late response from before a restart or disk wipe cannot
    // match a new report.
    private ulong _lastNumber = ((ulong)incarnation.Starts << 40) + (uint)incarnation.DiskId;

    public int Outstanding => _outstanding.Count;

    /// <summary>The sequence number of the oldest report that the leader has not answered, or 0 if there is none.</summary>
    public ulong Number => Outstanding == 0 ? 0 : _outstanding[0].Number;

    /// <summary>The confirmation round that completes when the leader answers the oldest outstanding report.</summary>
    public ulong Round => _outstanding[0].Round;

    /// <summary>The time at which the oldest outstanding report was last sent.</summary>
    public Instant SentAt => _outstanding[0].SentAt;

    public bool HasHeard => _heard.Count > 0;

    /// <summary>Records that a frame arrived on the given connection, so that the next report renews its session.</summary>
    public void Heard(Connection connection)
    {
        connection.Touch.RequestToReport();
        KeepAlive(connection);
    }

    /// <summary>
    /// Adds the given connection's session to the next report without requiring a request from it, for example while it is throttled.
    /// </summary>
    public void KeepAlive(Connection connection)
    {
        if (connection.Touch.HasTouchToReport)
            return;
        connection.Touch.QueueForReport();
        _heard.Add(connection);
    }

    /// <summary>
    /// Writes the next report, with at most <paramref name="atMost"/> sessions; any others wait for the following report. Returns true if
    /// all sessions fit, in which case the leader's response confirms the rounds up to <paramref name="round"/>.
    /// </summary>
    public bool Write(Arena to, ulong round, int atMost, Instant now)
    {
        Invariant.Holds(Outstanding > 0 || _underWay.Count == 0);
        _heard.RemoveAll(isReplaced);
        var count = Math.Min(_heard.Count, atMost);
        // If some sessions did not fit, this report must not confirm the round. That would also answer their pings, before the leader has
        // renewed them.
        var confirmedRound = count == _heard.Count ? round : 0;
        _outstanding.Enqueue((++_lastNumber, confirmedRound, count, now, now));
        for (var i = 0; i < count; i++)
        {
            Invariant.Holds(_heard[i].Touch.HasTouchToReport);
            _heard[i].Touch.Reported(_lastNumber);
            _underWay.Add(_heard[i]);
        }
        _heard.RemoveRange(0, count);
        Encode(to, _underWay.Count - count, count);
        return !HasHeard;
    }

    /// <summary>
    /// Writes the only outstanding report again, with the same number, so that a response to any copy counts. Sessions heard from since
    /// then are appended, to keep them alive. Their pongs still wait for the next report.
    /// </summary>
    public void Repeat(Arena to, int atMost, Instant now)
    {
        Invariant.Holds(Outstanding == 1);
        RemoveClosed(_underWay);
        _heard.RemoveAll(isReplaced);
        _outstanding[0] = (Number, Round, _underWay.Count, _outstanding[0].FirstSentAt, now);
        Encode(to, 0, Math.Min(_underWay.Count + _heard.Count, atMost));
        RemoveClosed(_heard);
    }

    // Drops closed connections, so that their last activity is reported at most once. Repeating or delaying that report would keep a dead
    // client's session alive.
    private static void RemoveClosed(List<Connection> connections) => connections.RemoveAll(static connection => connection.IsGone);

    private void Encode(Arena to, int from, int count)
    {
        Invariant.Holds(from + count >= _underWay.Count);
        var header = to[to.Reserve(HeaderLength)];
        BinaryPrimitives.WriteUInt64LittleEndian(header, _lastNumber);
        BinaryPrimitives.WriteInt32LittleEndian(header[8..], count);
        for (var i = from; i < from + count; i++)
        {
            var connection = i < _underWay.Count ? _underWay[i] : _heard[i - _underWay.Count];
            var report = to[to.Reserve(ReportLength)];
            BinaryPrimitives.WriteInt64LittleEndian(report, connection.Session.Value);
            BinaryPrimitives.WriteUInt32LittleEndian(report[8..], connection.Attachment);
            report[12] = connection.Touch.ReportsFirstRequest ? (byte)1 : (byte)0;
        }
    }

    /// <summary>
    /// Returns whether the given connection was included in the oldest outstanding report or an earlier one. If not, a rejection of its
    /// session in the leader's response refers to the session's previous connection.
    /// </summary>
    public bool IsReported(Connection connection) => connection.Touch.FirstReport <= Number;

    /// <summary>Completes the oldest outstanding report after the leader has answered it.</summary>
    /// <param name="isComplete">
    /// Whether the leader recorded all of the report's touches. If not, their <c>IsFirst</c> flags are sent again in a later report.
    /// </param>
    public void Answered(bool isComplete)
    {
        var (_, _, count, firstSentAt, _) = _outstanding.Dequeue();
        for (var i = 0; i < count; i++)
            _underWay[i].Touch.Confirm(firstSentAt);   // use the first send time: the response may predate any retransmission
        for (var i = 0; i < count; i++)
            if (isComplete)
                _underWay[i].Touch.ReportRecorded();
        _underWay.RemoveRange(0, count);
    }

    /// <summary>
    /// Abandons all outstanding reports, so that late responses to them are ignored. Their sessions are included in the next report.
    /// </summary>
    public void GiveUp()
    {
        _outstanding.Clear();
        foreach (var connection in _underWay)
            if (!connection.IsGone)
                KeepAlive(connection);
        _underWay.Clear();
        RemoveClosed(_heard);
    }

    /// <summary>
    /// Discards the unreported session activity when this member becomes the leader. A leader sends no reports, so the list would otherwise
    /// keep those connection objects in memory for the whole term.
    /// </summary>
    public void DropUnreported()
    {
        foreach (var connection in _heard)
            connection.Touch.CancelReport();
        _heard.Clear();
    }

    /// <summary>Decodes a report; returns false if it is malformed. Clears <paramref name="into"/> first.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out ulong number, List<TouchReport> into)
    {
        number = 0;
        into.Clear();
        if (bytes.Length < HeaderLength)
            return false;
        number = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        var count = BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]);
        bytes = bytes[HeaderLength..];
        if (count < 0 || bytes.Length != (long)count * ReportLength)
            return false;
        for (; !bytes.IsEmpty; bytes = bytes[ReportLength..])
            into.Add(new(
                new(BinaryPrimitives.ReadInt64LittleEndian(bytes)), BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]), bytes[12] == 1));
        return true;
    }

    /// <summary>Writes a leader's response.</summary>
    public static void WriteResponse(
        Arena to, ulong number, LogIndex applied, ReadOnlySpan<SessionId> refused, ReadOnlySpan<SessionId> deferred)
    {
        var bytes = to[to.Reserve(ResponseLength)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, number);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], applied.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[16..], refused.Length);
        foreach (var session in refused)
            BinaryPrimitives.WriteInt64LittleEndian(to[to.Reserve(sizeof(long))], session.Value);
        foreach (var session in deferred)
            BinaryPrimitives.WriteInt64LittleEndian(to[to.Reserve(sizeof(long))], session.Value);
    }

    /// <summary>Decodes a leader's response; returns false if it is malformed.</summary>
    public static bool TryReadResponse(
        ReadOnlySpan<byte> bytes, out ulong number, out LogIndex applied, List<SessionId> refused, List<SessionId> deferred)
    {
        (number, applied) = (0, LogIndex.Zero);
        refused.Clear();
        deferred.Clear();
        if (bytes.Length < ResponseLength)
            return false;
        number = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        applied = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]));
        var count = BinaryPrimitives.ReadInt32LittleEndian(bytes[16..]);
        bytes = bytes[ResponseLength..];
        if (count < 0 || count > bytes.Length / sizeof(long) || bytes.Length % sizeof(long) != 0)
            return false;
        for (; !bytes.IsEmpty; bytes = bytes[sizeof(long)..])
        {
            var sessions = refused.Count < count ? refused : deferred;
            sessions.Add(new(BinaryPrimitives.ReadInt64LittleEndian(bytes)));
        }
        return true;
    }
}
