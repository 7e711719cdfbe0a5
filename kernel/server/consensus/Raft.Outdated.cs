using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>Members whose disk is an older copy of itself, such as a restored snapshot of a virtual machine.</summary>
/// <remarks>
/// Such a member has forgotten entries that it had acknowledged, and perhaps votes. If it took part, it could help to elect a leader
/// without these entries. It is refused, as a member with an empty disk is.
/// <para>
/// Invariant: a committed entry that a member's disk held stays in its log, or in the snapshot that replaces the log. No later leader lacks
/// the entry, so none truncates it. "You held committed entry i" is therefore true in every later term, however late it arrives. A log that
/// ends before i proves that the disk is an older copy, and the member concludes that itself. A member that knows that its journal is
/// damaged (<see cref="RepairTarget"/>) is repaired instead, and a member that acknowledges before it flushes may lose entries.
/// </para>
/// <para>
/// The member trusts only its own proofs: each acknowledgement carries one that no other member can make (<see cref="AcknowledgedEntry"/>), and the
/// others return it with their notice. The proof does not show that the entry was committed. If it was not, a later leader may have
/// truncated it, and then the notice must have no effect. Two signs show that. The log continues with entries of a later term; or this
/// process has acknowledged the entry itself, and a disk is replaced only while no process uses it.
/// </para>
/// <para>
/// What members held is known from their answers to this member while it led, and from the heartbeats of leaders. It is not on the disk.
/// When all members that know it have been restarted, an older copy is not detected.
/// </para>
/// </remarks>
internal sealed partial class Raft
{
    private static readonly TimeSpan UnprovedNoticeInterval = TimeSpan.FromMinutes(1);

    private UInt128 _proofKey;
    private AcknowledgedEntry _proved;              // the newest proof, which most answers repeat
    private LogIndex _provedSinceStart;     // the highest index that this process has acknowledged
    private Instant _nextUnprovedNote;

    /// <summary>Whether this member's disk is an older copy. <see cref="Failure"/> says what to do.</summary>
    public bool IsOutdated { get; private set; }

    /// <summary>
    /// The end of the log, which is sent first on each link. The largest index if the log may lack entries that this member had
    /// acknowledged.
    /// </summary>
    public LogIndex AnnouncedEnd
    {
        get
        {
            Invariant.Holds(Log.Last >= Committed);
            return MayLackEntries ? LogIndex.Max : Log.Last;
        }
    }

    private bool MayLackEntries => !IsIntact || !settings.FlushBeforeReply;

    /// <summary>The end of the log, without the entries that this member has appended as a leader before it committed any.</summary>
    private LogPosition AgreedEnd => Role == Role.Leader && !IsEstablishedLeader ? Log.PositionAt(NoOpIndex.Previous) : Log.LastPosition;

    /// <summary>
    /// Handles the end of another member's log. It is the first message on a link, so an outdated member is detected before its votes and
    /// answers are counted.
    /// </summary>
    public void OnHello(ServerId from, in PeerMessage message, LogIndex end, Effects effects)
    {
        if (Failure is not null || !CheckEnsemble(from, message) || FindProgress(from, message) is not { } peer)
            return;
        SettleHeld();
        peer.IsOutdated = end < peer.Held.Index;
        if (!peer.IsOutdated)
            return;
        trace.Log(LogSeverity.Warning, 0, $"Member {from} had acknowledged entry {peer.Held.Index}, but its log ends at entry {end}: "
            + "its disk was reset to an older copy. Its votes and acknowledgements are ignored. "
            + $"Start it on an empty data folder, then accept it: quorate members replace {from}");
        Span<byte> body = stackalloc byte[OutdatedNotice.Bytes];
        new OutdatedNotice(message.Sender.DiskId, peer.Held).Write(body);
        Send(from, PeerKind.Outdated, body, effects);
    }

    private void OnOutdated(ServerId from, in PeerMessage message, ClockReading now)
    {
        var notice = OutdatedNotice.Read(message.Body);
        var (held, end) = (notice.Acknowledged, AgreedEnd);
        if (notice.DiskId != Identity.DiskId || MayLackEntries || held.Index <= end.Index)
            return;
        if (held.Term < end.Term || held.Index <= _provedSinceStart)
            return;   // a later leader truncated it
        if (!held.IsProvedBy(_proofKey))
        {
            NoteUnproved(from, held.Index, now);
            return;
        }
        IsOutdated = true;
        Failure = $"Member {from} knows that this member had acknowledged entry {held.Index}, but the log ends at entry {end.Index}. "
            + RecoveryText.Outdated;
    }

    private void NoteUnproved(ServerId from, LogIndex held, ClockReading now)
    {
        if (now.Instant < _nextUnprovedNote)
            return;
        _nextUnprovedNote = now.Instant + UnprovedNoticeInterval;
        trace.Log(LogSeverity.Warning, 0, $"Member {from} claims that this member had acknowledged entry {held}, which its log lacks, "
            + $"but has no proof. This member continues. Check member {from}: it is faulty, or another program uses its id.");
    }

    /// <summary>
    /// Proves that this member's disk holds the log up to an index. There is no proof if the entry's term is not in memory any more, or if
    /// the member acknowledges before it flushes: then even an orderly stop can lose acknowledged entries.
    /// </summary>
    private AcknowledgedEntry Prove(LogIndex index)
    {
        if (index == LogIndex.Zero || !settings.FlushBeforeReply || !Log.Knows(index))
            return new(index, default, 0);
        var term = Log.TermAt(index);
        if (_proved.Index != index || _proved.Term != term)
            _proved = AcknowledgedEntry.Prove(index, term, _proofKey);
        if (index > _provedSinceStart)
            _provedSinceStart = index;
        return _proved;
    }

    /// <summary>
    /// Updates which committed entries the other members hold. A leader knows them from the answers. A follower knows them from the
    /// heartbeats of its leader, which may be ahead, so only those up to the end of its own log are used.
    /// </summary>
    private void SettleHeld()
    {
        foreach (var peer in _peers)
            peer.Settle(Role == Role.Leader ? Committed : Log.Last);
    }

    private Progress? FindProgress(ServerId from, in PeerMessage message) =>
        _progress[from.Value] is { } peer && peer.Member.Matches(message.Sender.DiskId) ? peer : null;
}
