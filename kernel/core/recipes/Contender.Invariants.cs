namespace Quorate.Kernel.Recipes;

internal sealed partial class Contender
{
    /// <summary>Checks the state between two steps (docs/design/invariants.md).</summary>
    /// <remarks>
    /// The checks ensure that a contender cannot get stuck: unless it is backing off, it has a pending request, a watch or a timer that
    /// will wake it.
    /// </remarks>
    public void CheckInvariants()
    {
        if (IsOver)
            return;

        // A create may be in flight only if the contender is known to have no znode. With two znodes in the queue, it would wait for
        // itself.
        if (_creating != 0)
            Invariant.Holds(_ownName is null && !_isCreateUnknown && _searching == 0);
        if (_ownName is not null)
            Invariant.Holds(Name.StartsWith(_prefix) && !_isCreateUnknown);
        if (_deleting != 0)
            Invariant.Holds(_leftover is not null || (_phase == Phase.Releasing && _ownName is not null));
        if (_leftover is not null)
            Invariant.Holds(_ownName is null && _creating == 0 && !_isCreateUnknown);
        Invariant.Holds(_twinName is not null == (HasTwin && _ownName is not null));
        if (_isOverloaded)
            Invariant.Holds(DueAt(Instant.Never) <= _pausesUntil);

        if (_phase == Phase.Joining)
            CheckJoining();
        else if (_phase == Phase.Releasing)
            Invariant.Holds(_isOverloaded || _creating != 0 || _searching != 0 || _deleting != 0);
        else
            CheckQueued();
    }

    private void CheckJoining()
    {
        Invariant.Holds(_ownName is null && !_isWatched && !_isListed && !_wasFenced && _isQueueStale);
        Invariant.Holds(_verifying == 0 && _listing == 0 && _predecessors.Count == 0);
        Invariant.Holds(_isOverloaded || _creating != 0 || _searching != 0 || _deleting != 0);
        Invariant.Holds(DueAt(Instant.Never) <= GivesUpAt);
    }

    private void CheckQueued()
    {
        Invariant.Holds(_ownName is not null && _predecessors.Find(_ownName) < 0);
        Invariant.Holds(_isOverloaded || _isWatched || _verifying != 0);
        Invariant.Holds(IsHolder == (Guard is not null));
        if (IsHolder)
            Invariant.Holds(_isListed && !_wasFenced);
        else if (!_isOverloaded)
            CheckWaiting();
    }

    private void CheckWaiting()
    {
        Invariant.Holds(DueAt(Instant.Never) <= GivesUpAt);
        if (_listing != 0 || _verifying != 0)
            return;
        Invariant.Holds(_isListed && !_isQueueStale);
        if (_predecessors.IsOwnTurn)
        {
            Invariant.Holds(_wasFenced && DueAt(Instant.Never) <= _pausesUntil);
            return;
        }
        for (var i = 0; i < _predecessors.Count; i++)
            Invariant.Holds(_predecessors[i].IsWatched || _predecessors[i].ReadTicket != 0);
    }
}
