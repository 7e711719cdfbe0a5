namespace Quorate.Kernel.Consensus;

/// <summary>
/// Confirmation rounds: the proof that this member still led after a read index was requested. Syncs and touch reports share the rounds
/// (docs/design.md#confirmation-rounds). A round is confirmed when a quorum has answered it, and never before the opening entry is applied.
/// </summary>
/// <remarks>
/// The number of a round is the last read index that was requested before it began. Every frame to followers carries it. Only one round is
/// under way at a time. Answers from another term are ignored, so a number means one round of one leader
/// (simulation/docs/incidents.md#s-35-reused-request-number).
/// </remarks>
internal sealed partial class Raft
{
    private ulong _registered, _round, _answered;

    /// <summary>Requests a read index. Returns the number of the confirmation round that covers it.</summary>
    public ulong RequestReadIndex() => ++_registered;

    /// <summary>The newest round that a quorum has answered. A single member is the quorum itself and needs no messages.</summary>
    public ulong ConfirmedRound
    {
        get
        {
            if (IsEstablishedLeader)
                _confirmed = _isAlone ? _registered : Math.Max(_confirmed, _answered);
            return _confirmed;
        }
    }

    private ulong _confirmed;

    /// <summary>Returns whether a member or non-member with this birth id has answered a round, and counts towards quorums.</summary>
    public bool HasAnswered(Member server, ulong round) =>
        IsSelf(server) || (_progress[server.Id.Value] is { Counts: true } peer && peer.Member.Birth == server.Birth && peer.Round >= round);

    /// <summary>
    /// Begins the next round if the present one is answered. A heartbeat always begins it, since frames of the present one may be lost.
    /// </summary>
    private void BeginRound(bool hasHeartbeats)
    {
        Invariant.Holds(_answered <= _round && _round <= _registered);
        if (_registered == _round || (_answered < _round && !hasHeartbeats))
            return;
        _round = _registered;
        CountRound();
    }

    private void CountRound() => _answered = Math.Max(_answered, ReachedByMajority(VoterValue.Round, own: _round));
}
