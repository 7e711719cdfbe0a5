namespace Quorate.Kernel.Consensus;

/// <summary>Round trips between voters, and the handover of a leader with bad links (docs/design/consensus.md#degraded-links).</summary>
internal sealed partial class Raft
{
    private bool _hasKnownLeader;

    /// <summary>Sends the probes that are due. Call this before <see cref="EndBatch"/>, so that they share its packets.</summary>
    public void ProbeLinks(ClockReading now, Effects effects)
    {
        // Keep probing after losing the leader: this member may belong to the faster majority that justifies a handover.
        _hasKnownLeader |= Leader != default;
        if (Failure is not null || !_hasKnownLeader || _peers.IsAlone)
            return;
        var hasHeartbeat = Role == Role.Leader ? now.Instant >= _heartbeatAt : _isHeartbeatResponseDue;
        _links.ProbeIfDue(hasHeartbeat, Term, now.Instant, effects);
    }

    public void ProbeReceived(ServerId from, in PeerMessage message, ClockReading now) =>
        _peers.Find(from, message.Sender.DiskId)?.Link.Receive(LinkProbe.Read(message.Body), _links.Load.IsBusy, now.Instant);

    /// <summary>Records that a part of a snapshot was sent.</summary>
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
        _transfer!.Deadline = now.Instant + ElectionTimeout;   // the configured timeout may be too short for these links
        _trace.HandsOverForLinks(successor.Id);
    }
}
