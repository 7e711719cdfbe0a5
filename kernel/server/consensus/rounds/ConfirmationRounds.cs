namespace Quorate.Kernel.Consensus;

/// <summary>
/// Runs the ReadIndex rounds that prove that this member was still the leader after a read index was requested. Sync requests and session
/// activity reports share the same rounds (docs/design.md#confirmation-rounds).
/// </summary>
/// <remarks>
/// A request may be confirmed only by a round that began after the request arrived. If it could join a round in flight:
/// 1. Leader A begins a round. B responds, but the response is delayed.
/// 2. B and C elect C, which commits a write and acknowledges it to a client.
/// 3. A receives a sync, and then B's old response. It answers the sync, and the next read misses the write.
/// A round is therefore numbered with the last request made before it began, and later requests get higher numbers. Appends and heartbeats
/// carry the round number, and a response covers all earlier rounds. Responses from other terms are ignored, so a number identifies one
/// round of one leader (simulation/docs/incidents.md#s-35-reused-request-number).
/// <para>
/// The read index must also cover every acknowledged write. So it is the commit index, not the applied index, and a new leader, whose
/// commit index may lag behind its predecessor's, confirms nothing until it has applied its no-op entry.
/// Planted bugs: EarlierRoundConfirms, ReadIndexFromApplied, ConfirmsBeforeNoOp.
/// </para>
/// </remarks>
internal sealed class ConfirmationRounds(Settings settings, PeerTracker peers)
{
    private Instant _nextRoundAt;

    /// <summary>
    /// The sequence number of the latest ReadIndex request. A round with this number or a higher one covers that request.
    /// </summary>
    public ulong Requested { get; private set; }

    /// <summary>The number of the most recently started confirmation round.</summary>
    public ulong Current { get; private set; }

    /// <summary>The newest round to which a quorum has responded.</summary>
    public ulong QuorumRound { get; private set; }

    /// <summary>
    /// The newest round whose ReadIndex requests may be answered. The leader advances it with <see cref="Confirm"/> once it has applied its
    /// no-op entry.
    /// </summary>
    public ulong Confirmed { get; private set; }

    /// <summary>
    /// The latest time at which the next round starts, or <c>Instant.Never</c> if no ReadIndex request is waiting for a new round.
    /// </summary>
    public Instant Deadline => Requested == Current ? Instant.Never : _nextRoundAt;

    /// <summary>
    /// Registers a ReadIndex request, and returns the round number that must be confirmed before the request is answered.
    /// </summary>
    public ulong Request() => ++Requested;

    /// <summary>
    /// Starts a round when this member becomes the leader, so that the responses to its first frames confirm all pending ReadIndex
    /// requests.
    /// </summary>
    public void BeginTerm() => Current = Requested;

    /// <summary>
    /// Starts a new round if ReadIndex requests are waiting, and the current round has completed or is older than the pipeline interval.
    /// Overlapping slow rounds keeps a request from waiting for two full round trips.
    /// </summary>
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
