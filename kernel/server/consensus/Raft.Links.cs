namespace Quorate.Kernel.Consensus;

/// <summary>
/// Measures round-trip times between voters, and transfers leadership away from a leader whose network links are degraded
/// (docs/design/consensus.md#degraded-links).
/// </summary>
internal sealed partial class Raft
{
    private bool _hasKnownLeader;

    /// <summary>
    /// Sends the round-trip probes that are due. Call this before <see cref="EndBatch"/>, so that the probes travel in the same packets as
    /// the batch's other frames.
    /// </summary>
    public void ProbeLinks(ClockReading now, Effects effects)
    {
        // Keep probing even after losing contact with the leader. A leader with degraded links hands over only if another voter reaches a
        // majority faster, and this member may be part of that majority.
        _hasKnownLeader |= Leader != default;
        if (Failure is not null || !_hasKnownLeader || _peers.IsAlone)
            return;
        var hasHeartbeat = Role == Role.Leader ? now.Instant >= _heartbeatAt : _isHeartbeatResponseDue;
        _links.ProbeIfDue(hasHeartbeat, Term, now.Instant, effects);
    }

    public void ProbeReceived(ServerId from, in PeerMessage message, ClockReading now) =>
        _peers.Find(from, message.Sender.DiskId)?.Link.Receive(LinkProbe.Read(message.Body), _links.Load.IsBusy, now.Instant);

    /// <summary>Adds the bytes of a sent snapshot chunk to the measured load on this member's links.</summary>
    public void RecordSnapshotBytes(int bytes) => _links.Load.RecordCatchUp(bytes);

    /// <summary>Returns this member's degraded links to connected voters.</summary>
    public List<DegradedLink> FindDegradedLinks()
    {
        var degraded = new List<DegradedLink>();
        foreach (var peer in _peers)
        {
            var link = peer.Link;
            var isProbed = Membership.KeepsVote(Self) && Membership.KeepsVote(peer.Id) && _peers.Links.IsUp(peer.Id);
            if (!isProbed || link.Condition != LinkCondition.Degraded || link.Best == LinkProbe.Unknown)
                continue;
            var roundTrip = link.IsMeasured ? link.RoundTrip : link.Smoothed;
            degraded.Add(new(peer.Id.Value, roundTrip, link.Best));
        }
        return degraded;
    }

    private void TransferForLinks(ClockReading now)
    {
        if (IsTransferring || IsChanging || !IsEstablishedLeader)
            return;
        if (_placement.FindQuickerLeader(now.Instant) is not { } successor)
            return;
        _placement.PostponeLinkTransfer(now.Instant);
        _links.RecordHandover(now.Instant);
        _trace.Log(LogSeverity.Warning, 0,
            "This member's links to the other voters are degraded. Transferring leadership. "
            + "Check this host's network for packet loss and congestion.");
        BeginTransfer(successor, now);
        // Use the adaptive election timeout, because the configured one may be too short for a transfer over degraded links.
        _transfer!.Deadline = now.Instant + ElectionTimeout;
        _trace.HandsOverForLinks(successor.Id);
    }
}
