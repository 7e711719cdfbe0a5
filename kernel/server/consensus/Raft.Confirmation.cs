namespace Quorate.Kernel.Consensus;

/// <summary>
/// Confirmation rounds: the proof that this member still led after a read index was requested. Syncs and touch reports share the rounds
/// (docs/design.md#confirmation-rounds). A round is confirmed when a quorum has answered it, and never before the no-op entry is applied.
/// </summary>
/// <remarks>
/// The number of a round is the last read index that was requested before it began. Every frame to followers carries it. An answer covers
/// all earlier rounds. Answers from another term are ignored, so a number means one round of one leader
/// (simulation/docs/incidents.md#s-35-reused-request-number).
/// </remarks>
internal sealed partial class Raft
{
    private ulong _registered, _round, _answered;
    private Instant _nextRoundAt;

    private Instant RoundDeadline => _registered == _round ? Instant.Never : _nextRoundAt;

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

    /// <summary>Returns whether a member or non-member with this disk id has answered a round, and counts towards quorums.</summary>
    public bool HasResponded(Member server, ulong round) =>
        IsSelf(server) || (_progress[server.Id.Value] is { Counts: true } peer && peer.Member.DiskId == server.DiskId && peer.Round >= round);

    /// <summary>Begins the next round if the present one is answered, or takes long. So no request waits for two rounds.</summary>
    private void BeginRound(ClockReading now)
    {
        if (_registered == _round || (_answered < _round && now.Instant < _nextRoundAt))
            return;
        (_round, _nextRoundAt) = (_registered, now.Instant + settings.PipelineInterval);
        CountRound();
    }

    private void CountRound() => _answered = Math.Max(_answered, ReachedByMajority(VoterValue.Round, own: _round));
}
