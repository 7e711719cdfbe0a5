using System.Buffers.Binary;
using Quorate.Kernel.Machines;

namespace Quorate.Kernel.Fronts;

/// <summary>A touch of a session that a member reports to the leader.</summary>
/// <param name="Session">The session.</param>
/// <param name="Attachment">
/// The session's attachment to that member. A report for an older attachment than the current one is refused.
/// </param>
/// <param name="IsFirst">Whether the first request of this attachment was received: then the client knows its timeout.</param>
internal readonly record struct TouchReport(SessionId Session, uint Attachment, bool IsFirst);

/// <summary>
/// The touch reports of a member that does not lead: the sessions that it heard from, and a confirmation round for its pongs and syncs
/// (docs/design.md#confirmed-pongs).
/// </summary>
/// <remarks>
/// One report is outstanding at a time. Touches that arrive before its answer go into the next one, so the size of a report follows the
/// round-trip time. Each report has a number that no other start of this member uses, and only an answer with the number of the outstanding
/// report counts (docs/design.md#numbered-touch-reports). A report without an answer is repeated. This is safe, because a
/// late touch only lengthens a session's life.
/// <para>
/// The format of a report, little-endian: number (8 bytes), count (4), then for each touch the session (8), the attachment (4), and 1 if it
/// is the first (1). The format of an answer: number (8), the index that must be applied first (8), the count of refused sessions (4),
/// their ids (8 each).
/// </para>
/// </remarks>
internal sealed class TouchReports(Incarnation incarnation)
{
    public const int HeaderLength = 12, ReportLength = 13, AnswerLength = 20;

    private readonly List<Connection> _heard = [];
    private readonly List<Connection> _underWay = [];
    // The number differs from those of all other starts of this member, also with a disk that was wiped.
    private ulong _lastNumber = ((ulong)incarnation.Starts << 40) + (uint)incarnation.Birth;

    /// <summary>The number of the outstanding report; 0 if there is none.</summary>
    public ulong Number { get; private set; }

    /// <summary>The round that the outstanding report confirms.</summary>
    public ulong Round { get; private set; }

    /// <summary>The time at which the outstanding report was last sent.</summary>
    public Instant SentAt { get; private set; }

    /// <summary>Whether there are touches to report.</summary>
    public bool HasHeard => _heard.Count > 0;

    /// <summary>Records a touch of an established session.</summary>
    public void Heard(Connection connection)
    {
        connection.ReportsFirstRequest |= connection.AwaitsFirstRequest;
        connection.AwaitsFirstRequest = false;
        KeepAlive(connection);
    }

    /// <summary>Records a touch of a session whose connection is not being read.</summary>
    public void KeepAlive(Connection connection)
    {
        if (connection.HasTouchToReport)
            return;
        connection.HasTouchToReport = true;
        _heard.Add(connection);
    }

    /// <summary>
    /// Writes the next report, for rounds up to <paramref name="round"/>. Sessions beyond <paramref name="atMost"/> go into the following
    /// report.
    /// </summary>
    public void Write(Arena to, ulong round, int atMost, Instant now)
    {
        Invariant.Holds(Number == 0);
        Invariant.Holds(_underWay.Count == 0);
        Number = ++_lastNumber;
        SentAt = now;
        RemoveClosed(_heard);
        var count = Math.Min(_heard.Count, atMost);
        // Rounds of sessions that wait for the next report cannot be separated from the others. So this report confirms no round.
        Round = count == _heard.Count ? round : 0;
        for (var i = 0; i < count; i++)
        {
            Invariant.Holds(_heard[i].HasTouchToReport);
            (_heard[i].HasTouchToReport, _heard[i].IsReported) = (false, true);
            _underWay.Add(_heard[i]);
        }
        _heard.RemoveRange(0, count);
        Encode(to, count);
    }

    /// <summary>
    /// Writes the outstanding report again, with the same number, so that an answer to any copy counts. Sessions that were heard since
    /// follow its own, to keep them alive. Their pongs still wait for the next report.
    /// </summary>
    public void Repeat(Arena to, int atMost, Instant now)
    {
        Invariant.Holds(Number != 0);
        SentAt = now;
        RemoveClosed(_underWay);
        RemoveClosed(_heard);
        Encode(to, Math.Min(_underWay.Count + _heard.Count, atMost));
    }

    // The session may be attached to another connection now. Then the leader would refuse the former attachment, and with it the session.
    private static void RemoveClosed(List<Connection> connections) => connections.RemoveAll(static connection => connection.IsGone);

    private void Encode(Arena to, int count)
    {
        Invariant.Holds(count >= _underWay.Count);
        var header = to[to.Reserve(HeaderLength)];
        BinaryPrimitives.WriteUInt64LittleEndian(header, Number);
        BinaryPrimitives.WriteInt32LittleEndian(header[8..], count);
        for (var i = 0; i < count; i++)
        {
            var connection = i < _underWay.Count ? _underWay[i] : _heard[i - _underWay.Count];
            var report = to[to.Reserve(ReportLength)];
            BinaryPrimitives.WriteInt64LittleEndian(report, connection.Session.Value);
            BinaryPrimitives.WriteUInt32LittleEndian(report[8..], connection.Attachment);
            report[12] = connection.ReportsFirstRequest ? (byte)1 : (byte)0;
        }
    }

    /// <summary>Ends the outstanding report, which was answered.</summary>
    public void Answered()
    {
        Invariant.Holds(Number != 0);
        foreach (var connection in _underWay)
            (connection.ReportsFirstRequest, connection.IsReported) = (false, false);
        _underWay.Clear();
        Number = 0;
    }

    /// <summary>Ends the outstanding report, which will not be answered. Its sessions go into the next report.</summary>
    public void GiveUp()
    {
        Number = 0;
        foreach (var connection in _underWay)
        {
            connection.IsReported = false;
            if (!connection.IsGone)
                KeepAlive(connection);
        }
        _underWay.Clear();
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

    /// <summary>Writes a leader's answer.</summary>
    public static void WriteAnswer(Arena to, ulong number, LogIndex applied, ReadOnlySpan<SessionId> refused)
    {
        var bytes = to[to.Reserve(AnswerLength + refused.Length * sizeof(long))];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, number);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], applied.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[16..], refused.Length);
        for (var i = 0; i < refused.Length; i++)
            BinaryPrimitives.WriteInt64LittleEndian(bytes[(AnswerLength + i * sizeof(long))..], refused[i].Value);
    }

    /// <summary>Decodes a leader's answer; returns false if it is malformed.</summary>
    public static bool TryReadAnswer(ReadOnlySpan<byte> bytes, out ulong number, out LogIndex applied, List<SessionId> refused)
    {
        (number, applied) = (0, LogIndex.Zero);
        refused.Clear();
        if (bytes.Length < AnswerLength)
            return false;
        number = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        applied = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]));
        var count = BinaryPrimitives.ReadInt32LittleEndian(bytes[16..]);
        bytes = bytes[AnswerLength..];
        if (count < 0 || bytes.Length != (long)count * sizeof(long))
            return false;
        for (; !bytes.IsEmpty; bytes = bytes[sizeof(long)..])
            refused.Add(new(BinaryPrimitives.ReadInt64LittleEndian(bytes)));
        return true;
    }
}
