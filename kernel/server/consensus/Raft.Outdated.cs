using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Sends and handles the messages that detect a disk that was rolled back to an older copy (<see cref="OutdatedDiskCheck"/>).
/// </summary>
internal sealed partial class Raft
{
    /// <summary>
    /// Whether this member's disk was rolled back to an older copy. If so, <see cref="Failure"/> tells the operator how to recover.
    /// </summary>
    public bool IsOutdated => _outdatedDisks.IsOutdated;

    /// <summary>
    /// The last log index, as announced in this member's hello message so that peers can detect a disk rollback. If the log may lack
    /// acknowledged entries for a known reason (it is under repair, or replies do not wait for flushes), this is <c>LogIndex.Max</c>, which
    /// always passes that check.
    /// </summary>
    public LogIndex AnnouncedEnd
    {
        get
        {
            Invariant.Holds(Log.Last >= Committed);
            return MayLackEntries ? LogIndex.Max : Log.Last;
        }
    }

    private bool MayLackEntries => !IsIntact || !_settings.FlushBeforeReply;

    /// <summary>
    /// The log end to use when checking for a disk rollback. It excludes the entries of this leader's own term until its no-op entry has
    /// been applied.
    /// </summary>
    private LogPosition AgreedEnd => Role == Role.Leader && !IsEstablishedLeader ? Log.PositionAt(NoOpIndex.Previous) : Log.LastPosition;

    /// <summary>
    /// Checks the last log index in another member's hello message, and notifies that member if its disk was rolled back. The hello is the
    /// first message on a link, so a rollback is detected before the member's votes and responses are counted.
    /// </summary>
    public void OnHello(ServerId from, in PeerMessage message, LogIndex end, Effects effects)
    {
        if (Failure is not null || !AdmitOrWarnOfStranger(from, message) || _peers.Find(from, message.Sender.DiskId) is not { } peer)
            return;
        UpdateAcknowledgedEntries();
        if (!_outdatedDisks.CheckPeer(peer, end))
            return;
        Span<byte> body = stackalloc byte[OutdatedNotice.Bytes];
        new OutdatedNotice(message.Sender.DiskId, peer.Acknowledged.LastCommitted).Write(body);
        Send(from, PeerKind.Outdated, body, effects);
    }

    private void OnOutdated(ServerId from, in PeerMessage message, ClockReading now)
    {
        var notice = OutdatedNotice.Read(message.Body);
        var end = AgreedEnd;
        if (notice.DiskId != Identity.DiskId || MayLackEntries)
            return;
        if (_outdatedDisks.CheckNotice(from, notice.Acknowledged, end, now.Instant))
            Failure = $"Member {from} reports that this member had acknowledged entry {notice.Acknowledged.Index}, "
                + $"but the log ends at entry {end.Index}. {RecoveryText.Outdated}";
    }

    /// <summary>
    /// Updates the last committed entry that each peer is known to have flushed, which is used to detect disk rollbacks. A leader learns
    /// this from append responses. A follower learns it only about its leader, from heartbeats, and uses only entries up to the end of its
    /// own log.
    /// </summary>
    private void UpdateAcknowledgedEntries()
    {
        var committed = Role == Role.Leader ? Committed : Log.Last;
        foreach (var peer in _peers)
            peer.Acknowledged.CommitThrough(committed);
    }
}
