namespace Quorate.Kernel.Members;

internal sealed partial class ProposalForwarder
{
    /// <summary>
    /// Checks that proposals stay unsent only during the backoff after a rejection by the leader, and that a resend timer or a loss
    /// check is running for those in flight.
    /// </summary>
    public void CheckInvariants()
    {
        var now = context.Now.Instant;
        _proposals.CheckInvariants(now);
        if (!context.Leader.IsAnother)
            return;
        if (HasUnsent)
            Invariant.Holds(now < _sendAt && _sendAt <= now + context.Settings.HeartbeatInterval && Deadline == _sendAt);
        else if (IsChecking)
            Invariant.Holds(readIndex.Confirmed < _check.Sync);
        else if (_proposals.IsUnderWay)
            Invariant.Holds(Deadline <= now + _raft.ElectionTimeout);
    }
}
