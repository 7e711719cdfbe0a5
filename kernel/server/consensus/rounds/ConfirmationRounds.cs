namespace Quorate.Kernel.Consensus;

/// <summary>
/// The rounds of ReadIndex: the proof that this member still led after a read index was requested. Syncs and touch reports share the rounds
/// (docs/design.md#confirmation-rounds).
/// </summary>
/// <remarks>
/// The number of a round is the last read index that was requested before it began. Every frame to followers carries that number. A
/// response covers all earlier rounds. Responses from another term are ignored, so a number means one round of one leader
/// (simulation/docs/incidents.md#s-35-reused-request-number).
/// </remarks>
internal sealed class ConfirmationRounds(Settings settings, PeerTracker peers)
{
    private Instant _nextRoundAt;

    /// <summary>The number of the newest request.</summary>
    public ulong Requested { get; private set; }

    /// <summary>The round that has begun last.</summary>
    public ulong Current { get; private set; }

    /// <summary>The newest round to which a quorum has responded.</summary>
    public ulong QuorumRound { get; private set; }

    /// <summary>The newest round that an established leader has confirmed with <see cref="Confirm"/>.</summary>
    public ulong Confirmed { get; private set; }

    /// <summary>The time at which the next round begins at the latest; never if no request waits for one.</summary>
    public Instant Deadline => Requested == Current ? Instant.Never : _nextRoundAt;

    /// <summary>Requests a round, and returns its number.</summary>
    public ulong Request() => ++Requested;

    /// <summary>Lets the first frames of a new term cover all earlier requests.</summary>
    public void BeginTerm() => Current = Requested;

    /// <summary>Begins the next round if the current one is complete, or takes long. So no request waits for two rounds.</summary>
    public void BeginIfDue(Instant now)
    {
        if (Requested == Current)
            return;
        var awaitsQuorum = QuorumRound < Current;
        if (awaitsQuorum && now < _nextRoundAt)
            return;
        Current = Requested;
        _nextRoundAt = now + settings.PipelineInterval;
        CountResponses();
    }

    public void RecordResponse(Peer peer, ulong round)
    {
        if (round <= peer.Round)
            return;
        peer.Round = round;
        CountResponses();
    }

    /// <summary>Confirms the rounds to which a quorum has responded. A single member is the quorum itself and needs no messages.</summary>
    public void Confirm() => Confirmed = peers.IsAlone ? Requested : Math.Max(Confirmed, QuorumRound);

    private void CountResponses() => QuorumRound = Math.Max(QuorumRound, peers.ReachedByMajority(VoterValue.Round, own: Current));
}
