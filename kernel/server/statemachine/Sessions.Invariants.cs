namespace Quorate.Kernel.StateMachine;

internal sealed partial class Sessions
{
    /// <summary>
    /// Returns the session in the given row without incrementing <c>Visits</c>, so that invariant checks do not count as work.
    /// </summary>
    public ref readonly Session Peek(int row) => ref _rows[row];

    public void CheckInvariants()
    {
        var open = 0;
        for (var row = 0; row < _used; row++)
        {
            ref readonly var session = ref _rows[row];
            if (session.Id == SessionId.None)
                continue;
            open++;
            Invariant.Holds(Find(session.Id) == row);
            Invariant.Holds(session.OwnerTimeoutMilliseconds >= session.TimeoutMilliseconds);
            Invariant.Holds(session.Postponements == 0 || session.SilentMilliseconds > 0);
        }
        Invariant.Holds(open == Count && open == _index.Length - _index.AsSpan().Count(0));
        foreach (var row in _free.AsSpan(0, _freeCount))
            Invariant.Holds(_rows[row].Id == SessionId.None);
    }

    public void CheckDigest()
    {
        var digest = Digest.Empty;
        var guessable = 0;
        foreach (ref readonly var session in _rows.AsSpan(0, _used))
        {
            if (session.Id == SessionId.None)
                continue;
            digest += Contribution(session);
            guessable += session.HasZooKeeperPassword ? 1 : 0;
        }
        Invariant.Holds(digest == Digest && guessable == Guessable);
    }
}
