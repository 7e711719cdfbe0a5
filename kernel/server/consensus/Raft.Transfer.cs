namespace Quorate.Kernel.Consensus;

/// <summary>
/// Transfer of leadership (thesis §3.10): on an operator's request, when a term runs out of zxids (docs/design.md#counter-rollover), when
/// the leader's disk is stuck (S-34), the leader cannot apply or pauses repeatedly, and when the leader was removed.
/// </summary>
/// <remarks>
/// The leader accepts no more proposals, sends the rest of its log to the most up-to-date voter, and tells it to start an election at once.
/// If no member takes over within an election timeout, the leader continues as before. If the term has to end, it steps down and starts an
/// election itself; if its disk is still stuck, it steps down.
/// </remarks>
internal sealed partial class Raft
{
    private ServerId _transferTo;
    private Instant _transferUntil = Instant.Never;
    private bool _isTimeoutNowSent, _mustEnd, _isForDisk;
    private bool _isTimeoutNowPending;   // received while a committed membership was not applied yet

    /// <summary>Whether leadership is being transferred. Proposals wait until the transfer ends.</summary>
    public bool IsTransferring => _transferTo != default;

    private bool IsTimeoutNowDue => _isTimeoutNowPending && !HasMembershipToApply;

    /// <summary>Begins to transfer leadership to the best successor. Returns false if there is none.</summary>
    /// <param name="now">The time.</param>
    /// <param name="isEligible">Which voters may take over; null for all.</param>
    public bool Transfer(ClockReading now, Predicate<ServerId>? isEligible = null)
    {
        Invariant.Holds(Role == Role.Leader);
        if (IsTransferring)
            return true;
        if (Successor(isEligible) is not { } successor)
            return false;
        _transferTo = successor.Id;
        _transferUntil = now.Instant + settings.ElectionTimeout;
        _isTimeoutNowSent = false;
        trace.Log(LogSeverity.Information, 0, $"Transferring the leadership of term {Term} to member {_transferTo}.");
        Failpoints?.Pass(Failpoint.TransferBegun);
        return true;
    }

    /// <summary>Begins to transfer leadership to a voter; default is any. Returns false if it cannot take over.</summary>
    private bool TransferTo(ServerId to, ClockReading now) => Transfer(now, voter => to == default || voter == to);

    /// <summary>Ends this term: another member takes over, or this one starts another election.</summary>
    /// <param name="now">The time.</param>
    /// <param name="after">In an ensemble of one, the next term is later than this one too.</param>
    public void EndTerm(ClockReading now, Term after)
    {
        Invariant.Holds(Role == Role.Leader);
        _mustEnd = true;
        if (_isAlone && after > Term)
            Term = after;
        if (!Transfer(now))
            CampaignAgain(now);
    }

    private void CampaignAgain(ClockReading now)
    {
        Invariant.Holds(Role == Role.Leader && _mustEnd);
        if (!_isAlone)
            StepDown("the term must end", now);
        ForgetTransfer();
        Campaign(now, forced: true);
    }

    private void AbandonTransfer(ClockReading now)
    {
        Invariant.Holds(IsTransferring);
        if (_mustEnd)
        {
            CampaignAgain(now);
            return;
        }
        if (_isForDisk && now.Instant >= DeadlineOfWait(_unflushedSince))
        {
            StepDown("its disk does not respond", now);
            return;
        }
        trace.Log(LogSeverity.Information, 0,
            $"Member {_transferTo} did not take over within an election timeout. This member keeps leading term {Term}.");
        ForgetTransfer();
    }

    private void ForgetTransfer()
    {
        (_transferTo, _transferUntil) = (default, Instant.Never);
        _isTimeoutNowSent = _mustEnd = _isForDisk = false;
    }

    private void ContinueTransfer(ClockReading now, Effects effects)
    {
        if (!IsTransferring || _isTimeoutNowSent || _progress[_transferTo.Value] is not { } successor || successor.Match < Log.Last)
            return;
        Invariant.Holds(successor.Match == Log.Last);
        _isTimeoutNowSent = true;
        Send(_transferTo, PeerKind.TimeoutNow, [], effects);
    }

    private void OnTimeoutNow(ClockReading now)
    {
        // A leader that was removed sends this directly after the commit of its removal, and only once.
        _isTimeoutNowPending = HasMembershipToApply;
        if (!MayCampaign || IsDiskStuck(now))
            return;
        trace.Log(LogSeverity.Information, 0, $"Leader {Leader} transfers leadership to this member.");
        Campaign(now, forced: true);
    }

    /// <summary>
    /// Steps down once this leader's own removal is applied, and tells another member to start an election (thesis §4.2.2).
    /// </summary>
    private void StepDownIfRemoved(ClockReading now, Effects effects)
    {
        if (IsChanging || IsVoter)
            return;
        if (Successor() is { } successor)
            Send(successor.Id, PeerKind.TimeoutNow, [], effects);
        StepDown("it is no longer a voter", now);
    }

    /// <summary>
    /// Finds the healthy voter with the highest priority, else the most up-to-date one, and of several the one that was heard last. A voter
    /// that loses its vote with the present change could not take over afterwards, and the transfer would never end. No change begins
    /// during a transfer (<see cref="HasRoom"/>).
    /// </summary>
    /// <param name="isEligible">Which voters to consider; null for all.</param>
    private Progress? Successor(Predicate<ServerId>? isEligible = null)
    {
        Progress? best = null;
        foreach (var peer in _peers)
        {
            var canTakeOver = Membership.KeepsVote(peer.Id) && peer.Counts && peer.Match > LogIndex.Zero && !peer.CannotApply;
            if (!canTakeOver || isEligible?.Invoke(peer.Id) == false)
                continue;
            if (best is null || Rank(peer).CompareTo(Rank(best)) > 0)
                best = peer;
        }
        return best;

        static (int, ulong, long) Rank(Progress peer) =>
            (peer.ProbationEnd == Instant.Never ? 0 : peer.Priority, peer.Match.Value, peer.HeardAt.Ticks);
    }
}
