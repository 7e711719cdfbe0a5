namespace Quorate.Kernel.Consensus;

/// <summary>Priorities: a leader hands over to a healthy voter with a higher one (docs/design.md#priorities).</summary>
internal sealed partial class Raft
{
    private const int ProbationTimeouts = 10, DoublingsMax = 7;

    private static readonly TimeSpan MoveHold = TimeSpan.FromMinutes(10);

    private Instant _moveHoldsUntil;
    private Term _moveTerm;   // the move does not hold if this member loses the leadership and is elected again

    /// <summary>Whether the server is about to stop. It neither asks for the leadership nor hands it over by priority.</summary>
    public bool IsStopping { get; set; }

    /// <summary>The shortest time for which a member must be healthy before it gets the leadership.</summary>
    private TimeSpan Probation => ProbationTimeouts * settings.ElectionTimeout;

    /// <summary>The priority in the frames of this member: 0 while it could not win an election.</summary>
    private int OfferedPriority => settings.Priority > 0 && !IsStopping && IsIntact && IsMajorityLinked ? settings.Priority : 0;

    private bool LacksVoters
    {
        get
        {
            var lacks = false;
            foreach (var peer in _peers)
                lacks |= !_linked[peer.Id.Value] && Membership.IsVoter(peer.Id);
            return lacks;
        }
    }

    /// <summary>Moves the leadership for an operator; default is any member. The move overrules priorities for a while.</summary>
    public void Move(ServerId to, ClockReading now, Effects effects)
    {
        if (to == Self)
            (_moveHoldsUntil, _moveTerm) = (now.Instant + MoveHold, Role == Role.Leader ? Term : Term.Next);
        else if (IsEstablishedLeader && TransferTo(to, now))
            Send(_transferTo, PeerKind.MoveLeadership, [_transferTo.Value], effects);
    }

    private void ReviewPriorities(ClockReading now)
    {
        Progress? best = null;
        foreach (var peer in _peers)
        {
            if (now.Instant - peer.HandedOver.At > (2 << DoublingsMax) * Probation)
                peer.HandedOver = default;
            peer.ProbationEnd = peer.Priority > 0 && IsHealthy(peer, now.Instant)
                ? Instant.Earlier(peer.ProbationEnd, now.Instant + (1 << peer.HandedOver.Count) * Probation) : Instant.Never;
            // A member that is almost ready is waited for, so that the leadership does not climb the priorities one by one.
            if (peer.ProbationEnd <= now.Instant + Probation / 2 && peer.Priority > (best?.Priority ?? settings.Priority))
                best = peer;
        }
        if (best is null || now.Instant < best.ProbationEnd)
            return;
        var isHeldByMove = now.Instant < _moveHoldsUntil && Term <= _moveTerm;
        var isBusy = IsTransferring || IsChanging || IsStopping;
        if (isHeldByMove || isBusy || !IsEstablishedLeader)
            return;
        if (!TransferTo(best.Id, now))
            return;
        (best.HandedOver, best.ProbationEnd) = ((Math.Min(best.HandedOver.Count + 1, DoublingsMax), now.Instant), Instant.Never);
        trace.Log(LogSeverity.Information, 0, $"Member {best.Id} has a higher priority: {best.Priority}, this member {settings.Priority}.");
        trace.HandsOver(best.Id);
    }

    private bool IsHealthy(Progress peer, Instant now) =>
        IsSynced(peer.Id, peer.Member.DiskId) && peer.SyncedAt != Instant.Never && now - peer.SyncedAt < 2 * settings.ElectionTimeout
        && Membership.KeepsVote(peer.Id) && !peer.IsUnreliable && !peer.CannotApply && (!peer.LacksVoters || LacksVoters);
}
