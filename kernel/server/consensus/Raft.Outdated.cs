using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>Sends and handles the messages for <see cref="OutdatedDiskCheck"/>.</summary>
internal sealed partial class Raft
{
    /// <summary>Whether this member's disk is an older copy. <see cref="Failure"/> says what to do.</summary>
    public bool IsOutdated => _outdatedDisks.IsOutdated;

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

    private bool MayLackEntries => !IsIntact || !_settings.FlushBeforeReply;

    /// <summary>The end of the log, without the entries that this member has appended as a leader before it committed any.</summary>
    private LogPosition AgreedEnd => Role == Role.Leader && !IsEstablishedLeader ? Log.PositionAt(NoOpIndex.Previous) : Log.LastPosition;

    /// <summary>
    /// Handles the end of another member's log. It is the first message on a link, so an outdated member is detected before its votes and
    /// responses are counted.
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
    /// Updates which committed entries the other members have acknowledged. A leader knows them from the responses. A follower knows them
    /// from the heartbeats of its leader, which may be ahead, so only those up to the end of its own log are used.
    /// </summary>
    private void UpdateAcknowledgedEntries()
    {
        var committed = Role == Role.Leader ? Committed : Log.Last;
        foreach (var peer in _peers)
            peer.Acknowledged.CommitThrough(committed);
    }
}
