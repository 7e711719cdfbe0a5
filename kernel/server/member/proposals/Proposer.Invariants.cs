namespace Quorate.Kernel.Members;

internal sealed partial class Proposer
{
    public void CheckInvariants()
    {
        _queue.CheckInvariants();
        Invariant.Holds(_limitsTerm <= _noOpTerm && _noOpTerm <= _raft.Term);
        Invariant.Holds(!_raft.IsEstablishedLeader || _noOpTerm == _raft.Term);
        Invariant.Holds(context.Leader.Id == _settings.Id || _queue.Forwarded == 0);
        Invariant.Holds(!reconfig.StopsProposals || reconfig.Command is not null);
    }

    public void CheckBaseline()
    {
        Invariant.Holds(_queue.Forwarded == 0 && forwarder.Count == 0);
        Invariant.Holds(reconfig.Command is null && !reconfig.StopsProposals);
        Invariant.Holds(Deadline == Instant.Never && forwarder.Deadline == Instant.Never);
    }
}
