using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>Detects that a member's disk was rolled back to an older copy, for example by restoring a virtual machine snapshot.</summary>
/// <remarks>
/// Its member has forgotten entries that it had acknowledged, and perhaps votes. If it took part, it could help to elect a leader
/// without these entries. It is refused, as a member with an empty disk is.
/// <para>
/// Invariant: a committed entry that a member's disk had stays in its log, or in the snapshot that replaces the log. No later leader lacks
/// the entry, so none truncates it. "You had committed entry i" is therefore true in every later term, however late it arrives. A log that
/// ends before i proves that the disk is an older copy, and the member concludes that itself. A member that knows that its journal is
/// corrupt (<see cref="RepairTarget"/>) is repaired instead, and a member that acknowledges before it flushes may lose entries.
/// </para>
/// <para>
/// The member trusts only its own proofs: each acknowledgement carries one that no other member can make (<see cref="AcknowledgedEntry"/>),
/// and the others return it with their notice. The proof does not show that the entry was committed. If it was not, a later leader may have
/// truncated it, and then the notice must have no effect. Two signs show a truncation. The log continues with entries of a later term; or
/// this process has acknowledged the entry itself, and a disk is replaced only while no process uses it.
/// </para>
/// <para>
/// What members have acknowledged is known from their responses to this member while it led, and from the heartbeats of leaders. It is not
/// on the disk. When all members that know it have been restarted, an older copy is not detected.
/// </para>
/// </remarks>
internal sealed class OutdatedDiskCheck(Settings settings, EntryLog log, ITrace trace)
{
    private static readonly TimeSpan UnprovedWarningInterval = TimeSpan.FromMinutes(1);

    private AcknowledgementKey _key = new(0);
    private AcknowledgedEntry _newestProof;   // cached, because most responses acknowledge the same entry again
    private LogIndex _provedSinceStart;       // the highest index that this process has acknowledged
    private Instant _nextUnprovedWarningAt;

    /// <summary>Whether this member's disk was found to have been rolled back to an older copy.</summary>
    public bool IsOutdated { get; private set; }

    public void Restore(UInt128 proofKey) => _key = new(proofKey);

    /// <summary>
    /// Returns an acknowledgement of the log up to the given index, with an HMAC tag that can later prove a disk rollback. The tag is
    /// omitted if the entry's term is no longer in memory. It is also omitted if this member acknowledges before flushing, because an
    /// ordinary crash could then look like a rollback.
    /// </summary>
    public AcknowledgedEntry Prove(LogIndex index)
    {
        if (index == LogIndex.Zero || !settings.FlushBeforeReply || !log.Knows(index))
            return new(index, default, 0);
        var term = log.TermAt(index);
        if (_newestProof.Index != index || _newestProof.Term != term)
            _newestProof = _key.Prove(index, term);
        if (index > _provedSinceStart)
            _provedSinceStart = index;
        return _newestProof;
    }

    /// <summary>
    /// Returns true, and logs a warning, if the given peer's log ends before a committed entry that it had acknowledged, which means that
    /// its disk was rolled back.
    /// </summary>
    public bool CheckPeer(Peer peer, LogIndex end)
    {
        peer.Acknowledged.RecordLogEnd(end);
        if (!peer.Acknowledged.IsDiskOutdated)
            return false;
        trace.Log(LogSeverity.Warning, 0,
            $"Member {peer.Id} had acknowledged entry {peer.Acknowledged.LastCommitted.Index}, but its log ends at entry {end}: "
            + "its disk was rolled back to an older copy. Its votes and acknowledgements are ignored. "
            + $"Start it with an empty data directory, then readmit it: quorate members replace {peer.Id}");
        return true;
    }

    /// <summary>
    /// Checks another member's claim that this member once acknowledged <paramref name="entry"/>, although its log now ends at
    /// <paramref name="end"/>. Returns true, and sets <see cref="IsOutdated"/>, if the claim proves that this member's disk was rolled
    /// back.
    /// </summary>
    public bool CheckNotice(ServerId from, in AcknowledgedEntry entry, in LogPosition end, Instant now)
    {
        if (entry.Index <= end.Index)
            return false;
        var wasTruncated = entry.Term < end.Term || entry.Index <= _provedSinceStart;
        if (wasTruncated)
            return false;
        if (!_key.HasProved(entry))
        {
            WarnOfUnprovedNotice(from, entry.Index, now);
            return false;
        }
        IsOutdated = true;
        return true;
    }

    private void WarnOfUnprovedNotice(ServerId from, LogIndex index, Instant now)
    {
        if (now < _nextUnprovedWarningAt)
            return;
        _nextUnprovedWarningAt = now + UnprovedWarningInterval;
        trace.Log(LogSeverity.Warning, 0, $"Member {from} claims that this member had acknowledged entry {index}, which is not in its log, "
            + $"but offers no proof. Continuing. Check member {from}: it is faulty, or another process is using its id.");
    }
}
