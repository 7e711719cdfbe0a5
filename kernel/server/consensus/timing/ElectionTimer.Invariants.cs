namespace Quorate.Kernel.Consensus;

internal sealed partial class ElectionTimer
{
    public void CheckInvariants(bool isCandidate, ServerId leader, Term term, Instant now)
    {
        Invariant.Holds(FollowerTimeout >= timeout.Value && FollowerTimeout >= _leadersTimeout);
        Invariant.Holds(Deadline >= _electionAt && _lastHeardAt <= now);
        if (_isLeaderGone)
            Invariant.Holds(Deadline <= now + settings.HeartbeatInterval);

        // Once a leader is known, no election may still be marked as pending. It would later count as failed, and raise the timeout.
        if (leader != default)
            Invariant.Holds(_electionBeganAt == Instant.Never);
        if (isCandidate)
            Invariant.Holds(_electionBeganAt <= now);
        if (leader != default && leader != settings.Id)
            Invariant.Holds(_lastHeard == (leader, term));
    }
}
