using Quorate.Kernel.Storage;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The part of the state machine that writes and loads snapshots. Counters, member records and sessions are written all at once, and the
/// tree is then written incrementally.
/// </summary>
/// <remarks>Every record begins with a tag byte. Tags of 0x10 and above are tree records. All integers are little-endian.</remarks>
internal sealed partial class Machine
{
    private const byte CountersTag = 1, MemberTag = 2, SessionTag = 3, MembershipTag = 4, WritesStoppedTag = 5, TreeTags = 0x10;
    private const int CountersLength = 1 + 8 + 4 + 8 + 8 + ReplicatedLimits.Length;
    private const int SessionLength = 1 + 8 + 4 + 4 + 8 + 16 + 4 + 4;

    /// <summary>Begins a snapshot of the current state; <c>Tree.Advance</c> continues it until it is complete.</summary>
    public void BeginSnapshot(ISnapshotSink sink, int overflowBytes = TreeCursor.OverflowBytes)
    {
        WriteCounters(sink);
        if (WritesAreStopped)
            sink.Record(1)[0] = WritesStoppedTag;
        var member = 0;
        for (var left = _members.Count; left > 0; left--)
        {
            var record = sink.Record(1 + ProposalSequences.RecordLength);
            record[0] = MemberTag;
            member = _members.WriteNext(member, record[1..]);
        }
        if (_membership.Length > 0)
            WriteMembership(sink.Record(MembershipHeader + _membership.Length));
        for (var row = 0; row < Sessions.Rows; row++)
            if (Sessions[row].Id != SessionId.None)
                WriteSession(sink, Sessions[row]);
        Tree.BeginSnapshot(sink, overflowBytes);
    }

    /// <summary>Loads the next snapshot record. The state machine must be empty before the first record.</summary>
    /// <exception cref="InvalidContentException">The record is invalid.</exception>
    public void Load(ReadOnlySpan<byte> record)
    {
        InvalidContentException.ThrowUnless(!record.IsEmpty, "a record is empty");
        if (record.Length < LeastLengthOf(record[0]))
            throw new InvalidContentException($"a record with the tag {record[0]} has only {record.Length} bytes");
        switch (record[0])
        {
            case CountersTag:
                ReadCounters(record[1..]);
                break;
            case MemberTag:
                _members.Load(record[1..]);
                break;
            case MembershipTag:
                ReadMembership(record);
                break;
            case SessionTag:
                LoadSession(ReadSession(record[1..]));
                break;
            case WritesStoppedTag:
                WritesAreStopped = true;
                break;
            case >= TreeTags:
                Tree.Load(record);
                break;
            default:
                throw new InvalidContentException($"a record has the unknown tag {record[0]}");
        }
    }

    /// <summary>
    /// Sets the applied log position and the last zxid directly, for a state that was not built by applying log entries, such as one
    /// imported from ZooKeeper.
    /// </summary>
    public void MoveTo(in EntryStamp at, Zxid zxid)
    {
        Invariant.Holds(at.Index > AppliedIndex && zxid >= Zxid);
        AppliedIndex = at.Index;
        AppliedTerm = at.Term;
        AppliedTime = at.Time;
        Zxid = zxid;
    }

    /// <summary>
    /// Prepares this state to be the initial state of a new cluster. Removes the old cluster's members and their proposal sequence numbers.
    /// </summary>
    /// <param name="term">The term of the state in the new log.</param>
    /// <param name="continues">
    /// Returns true for a session that stays open, with its timeout restarted. All other sessions are closed, and their ephemeral znodes
    /// are deleted.
    /// </param>
    public EndedSessions ResetForNewEnsemble(Term term, Predicate<Session> continues)
    {
        Invariant.Holds(term > AppliedTerm && term > Zxid.Epoch);
        // Move to the new term first, so that the ephemerals below are deleted at a zxid that no client has seen. Otherwise the child
        // watches of surviving sessions would not fire when their clients reconnect.
        AppliedTerm = term;
        AppliedTime = new(0);
        Zxid = new(term, 0);
        _members = new();
        WritesAreStopped = false;
        AppliedSettings = null;
        ForgetMembership();
        var sessions = Sessions.Count;
        var ephemerals = Tree.EphemeralCount;
        var longest = 0;
        var changes = new Changes();   // discarded, because there are no watches to trigger yet
        for (var row = 0; row < Sessions.Rows; row++)
        {
            var session = Sessions[row];
            if (session.Id == SessionId.None)
                continue;
            if (continues(session))
            {
                Sessions.Silence(row, 0);
                continue;
            }
            longest = Math.Max(longest, Math.Max(session.TimeoutMilliseconds, session.OwnerTimeoutMilliseconds));
            changes.Clear();
            EndSession(row, Zxid, changes);
        }
        return new(sessions - Sessions.Count, ephemerals - Tree.EphemeralCount, longest);
    }

    /// <summary>Completes loading: resolves the references between records.</summary>
    /// <exception cref="InvalidContentException">The znodes do not form a tree, or lack a system znode.</exception>
    public void FinishLoad()
    {
        Tree.FinishLoad();
        InvalidContentException.ThrowUnless(SystemNodes.AreIn(Tree), "a system znode is missing, or is not persistent");
    }

    private static int LeastLengthOf(byte tag) => tag switch
    {
        CountersTag => CountersLength,
        MemberTag => 1 + ProposalSequences.RecordLength,
        MembershipTag => MembershipHeader,
        SessionTag => SessionLength,
        _ => 1,
    };

    /// <remarks>The last field, the applied settings, is optional. A release that does not know it ignores it.</remarks>
    private void WriteCounters(ISnapshotSink sink)
    {
        var record = sink.Record(AppliedSettings is null ? CountersLength : CountersLength + sizeof(ushort));
        record[0] = CountersTag;
        BinaryPrimitives.WriteUInt64LittleEndian(record[1..], AppliedIndex.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(record[9..], AppliedTerm.Value);
        BinaryPrimitives.WriteInt64LittleEndian(record[13..], AppliedTime.Milliseconds);
        BinaryPrimitives.WriteInt64LittleEndian(record[21..], Zxid.Value);
        _limits.Write(record[29..]);
        if (AppliedSettings is { } settings)
            BinaryPrimitives.WriteUInt16LittleEndian(record[CountersLength..], (ushort)settings);
    }

    private void ReadCounters(ReadOnlySpan<byte> record)
    {
        AppliedIndex = new(BinaryPrimitives.ReadUInt64LittleEndian(record));
        AppliedTerm = new(BinaryPrimitives.ReadUInt32LittleEndian(record[8..]));
        AppliedTime = new(BinaryPrimitives.ReadInt64LittleEndian(record[12..]));
        Zxid = new(BinaryPrimitives.ReadInt64LittleEndian(record[20..]));
        StoreLimits(ReplicatedLimits.Read(record[28..]));
        if (BinaryPrimitives.TryReadUInt16LittleEndian(record[(28 + ReplicatedLimits.Length)..], out var settings))
            AppliedSettings = (ReplicatedSettings)settings;
    }

    /// <remarks>
    /// The final byte, the postponement count, is written only if it is not zero. Backups use this layout too, so future versions must
    /// still be able to read it.
    /// </remarks>
    private static void WriteSession(ISnapshotSink sink, in Session session)
    {
        var isPostponed = session.Postponements > 0;
        var record = sink.Record(isPostponed ? SessionLength + 1 : SessionLength);
        record[0] = SessionTag;
        BinaryPrimitives.WriteInt64LittleEndian(record[1..], session.Id.Value);
        BinaryPrimitives.WriteInt32LittleEndian(record[9..], session.TimeoutMilliseconds);
        BinaryPrimitives.WriteUInt32LittleEndian(record[13..], session.Attachment);
        BinaryPrimitives.WriteUInt64LittleEndian(record[17..], session.NextSequence);
        BinaryPrimitives.WriteUInt128LittleEndian(record[25..], session.Password);
        BinaryPrimitives.WriteInt32LittleEndian(record[41..], session.OwnerTimeoutMilliseconds);
        BinaryPrimitives.WriteInt32LittleEndian(record[45..], session.SilentMilliseconds);
        if (isPostponed)
            record[49] = session.Postponements;
    }

    private void LoadSession(in Session session)
    {
        InvalidContentException.ThrowUnless(session.Id != SessionId.None, "a session has the id 0");
        InvalidContentException.ThrowUnless(Sessions.Find(session.Id) == Sessions.None, "two sessions have the same id");
        Sessions.Open(session);
    }

    private static Session ReadSession(ReadOnlySpan<byte> record) => new()
    {
        Id = new(BinaryPrimitives.ReadInt64LittleEndian(record)),
        TimeoutMilliseconds = BinaryPrimitives.ReadInt32LittleEndian(record[8..]),
        Attachment = BinaryPrimitives.ReadUInt32LittleEndian(record[12..]),
        NextSequence = BinaryPrimitives.ReadUInt64LittleEndian(record[16..]),
        Password = BinaryPrimitives.ReadUInt128LittleEndian(record[24..]),
        OwnerTimeoutMilliseconds = BinaryPrimitives.ReadInt32LittleEndian(record[40..]),
        SilentMilliseconds = BinaryPrimitives.ReadInt32LittleEndian(record[44..]),
        Postponements = record.Length > 48 ? record[48] : default,
    };
}
