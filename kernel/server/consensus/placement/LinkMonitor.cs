namespace Quorate.Kernel.Consensus;

/// <summary>Exchanges probes with the other voters, and evaluates link quality (docs/design/consensus.md#degraded-links).</summary>
/// <remarks>
/// The monitor needs no timer of its own, because probes are sent along with heartbeats and heartbeat responses. Elections and commits do
/// not depend on it.
/// </remarks>
internal sealed class LinkMonitor(Settings settings, PeerTracker peers)
{
    private const int WindowProbes = 10, BackoffTimeouts = 120, DoublingsMax = 7;

    private Instant _probeAt, _backoffEnd;
    private int _probes, _doublings;
    private TimeSpan _lateness, _windowLateness;

    public ReplicationLoad Load { get; } = new(settings.ElectionTimeout);

    /// <summary>
    /// Whether this member has a degraded link to a voter, and cannot reach a majority over healthy links alone. Links without measurements
    /// do not count as healthy.
    /// </summary>
    public bool IsDegraded => HasDegradedLink() && !HasMajority(static link => link.IsMeasured && link.Condition < LinkCondition.Degraded);

    private TimeSpan ShortestBackoff => BackoffTimeouts * settings.ElectionTimeout;

    public void RecordHostPause(TimeSpan lateness) => _lateness += lateness;

    /// <summary>
    /// Records that this member is giving up leadership because of degraded links, and marks it unfit to lead for a backoff period that
    /// doubles each time. Some links degrade only under a leader's load, so they look healthy again after the transfer.
    /// </summary>
    public void RecordHandover(Instant now)
    {
        if (now < _backoffEnd)
            return;   // a handover during the backoff does not extend the backoff
        if (now - _backoffEnd > (1 << DoublingsMax) * ShortestBackoff)
            _doublings = 0;
        _backoffEnd = now + (1 << _doublings) * ShortestBackoff;
        _doublings = Math.Min(_doublings + 1, DoublingsMax);
    }

    /// <summary>
    /// Returns whether the given peer's round trip to a majority is much shorter than this member's. The peer's majority must use healthy
    /// links and exclude this member.
    /// </summary>
    public bool IsMuchQuicker(Peer peer) =>
        peer.Link.LastProbe is { IsUnfit: false } probe
        && LinkQuality.IsMuchSlower(MajorityRoundTrip(static _ => true), probe.MajorityRoundTrip);

    /// <summary>Sends a probe to each voter, about once per election timeout.</summary>
    public void ProbeIfDue(bool hasHeartbeat, Term term, Instant now, Effects effects)
    {
        var dueAt = hasHeartbeat ? _probeAt : _probeAt + settings.HeartbeatInterval;
        if (now < dueAt)
            return;
        // Make the next probe due halfway between two heartbeats, so that it is sent with the second one despite jitter.
        _probeAt = now + (settings.ElectionTimeout - settings.HeartbeatInterval / 2);
        _windowLateness += _lateness;
        Load.EndInterval(HasMajority(static link => link.IsQuick));
        if (++_probes == WindowProbes)
            EndWindow();
        if (peers.Membership.KeepsVote(settings.Id))
            SendProbes(term, now, effects);
        _lateness = TimeSpan.Zero;
    }

    private void EndWindow()
    {
        foreach (var peer in peers)
            peer.Link.EndWindow(_windowLateness);
        _windowLateness = TimeSpan.Zero;
        _probes = 0;
    }

    private void SendProbes(Term term, Instant now, Effects effects)
    {
        Span<byte> body = stackalloc byte[LinkProbe.Bytes];
        var isUnfit = now < _backoffEnd || !HasMajority(static link => link.Condition == LinkCondition.Good);
        foreach (var peer in peers)
        {
            if (!peers.Links.IsUp(peer.Id) || !peers.Membership.KeepsVote(peer.Id))
                continue;
            var probe = peer.Link.NextProbe(now) with
            {
                Lateness = _lateness,
                MajorityRoundTrip = MajorityRoundTrip(static link => link is { IsSteady: true, LastProbe.IsUnfit: false }, without: peer),
                IsBusy = Load.IsBusy,
                IsUnfit = isUnfit,
            };
            probe.Write(body);
            effects.Send(peer.Id, PeerCodec.Write(effects, PeerKind.LinkProbe, peers.Identity, term, body));
        }
    }

    private bool HasDegradedLink()
    {
        foreach (var peer in peers)
            if (peer.Link.Condition == LinkCondition.Degraded && peers.Membership.KeepsVote(peer.Id))
                return true;
        return false;
    }

    private bool HasMajority(Predicate<LinkQuality> counts)
    {
        var voters = peers.Membership.VoterSpan;
        var count = 0;
        foreach (var voter in voters)
            if (peers[voter.Id] is not { } peer || counts(peer.Link))
                count++;
        return count >= Quorum.Majority(voters.Length);
    }

    private TimeSpan MajorityRoundTrip(Predicate<LinkQuality> counts, Peer? without = null)
    {
        var voters = peers.Membership.VoterSpan;
        Span<long> ticks = stackalloc long[voters.Length];
        for (var i = 0; i < voters.Length; i++)
            ticks[i] = peers[voters[i].Id] switch
            {
                null => 0,   // this member
                { } peer when peer != without && counts(peer.Link) => peer.Link.RoundTrip.Ticks,
                _ => LinkProbe.Unknown.Ticks,
            };
        ticks.Sort();
        return new(ticks[Quorum.Majority(voters.Length) - 1]);
    }
}
