namespace Quorate.Kernel.Members;

internal sealed partial class ReadIndex
{
    public void CheckInvariants()
    {
        Invariant.Holds(Confirmed <= _requested && Reported <= _requested && _sentToQuorum <= _requested);
        Invariant.Holds(context.Leader.Id == _settings.Id || Pending == 0);
        Invariant.Holds(_toApply.Count == 0 || _toApply.Peek(0).Index > _raft.Applied);
        var previous = default(LeaderRequest);
        foreach (var request in _requests.Uncounted)
        {
            Invariant.Holds(previous.Local < request.Local && request.Local <= _sentToQuorum);
            Invariant.Holds(previous.Round < request.Round && request.Index <= _raft.Committed);
            previous = request;
        }
        if (context.Front.Touches.HasUnrecorded)
            Invariant.Holds(RetryDeadline <= context.Now.Instant + _settings.HeartbeatInterval);

        var reports = context.Front.TouchReports;
        if (!context.Leader.IsAnother)
            Invariant.Holds(reports.Outstanding == 0);
        else if (reports.Outstanding > 0 || reports.HasHeard || _requested > Reported)
            Invariant.Holds(Deadline != Instant.Never);
    }

    public void CheckBaseline()
    {
        Invariant.Holds(Pending == 0 && _toApply.Count == 0);
        Invariant.Holds(!unanswered.IsWaiting && !unanswered.RejectsNewClients);
        Invariant.Holds(Deadline == Instant.Never && RetryDeadline == Instant.Never);
    }
}
