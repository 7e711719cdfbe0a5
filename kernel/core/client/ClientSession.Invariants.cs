namespace Quorate.Kernel.Clients;

internal sealed partial class ClientSession
{
    /// <summary>Checks the state between two steps (docs/design/invariants.md).</summary>
    public void CheckInvariants()
    {
        var isConnected = _phase == Phase.Connected;
        var isOver = State is SessionState.Expired or SessionState.Closed or SessionState.AuthFailed;
        Invariant.Holds(isConnected == (State == SessionState.Connected));
        Invariant.Holds(isOver == (_phase == Phase.Ended));
        Invariant.Holds(_eventsSeenThrough <= LastZxidSeen);
        _requests.CheckInvariants(isConnected);
        _watches.CheckInvariants();
        CheckTimeouts();
        if (isOver)
            CheckEnded();
        else if (isConnected)
            CheckConnected();
        else
            Invariant.Holds(_setWatchesPending == 0 && !_isClosing && NextDeadline != Instant.Never);
    }

    private void CheckTimeouts()
    {
        var nextDeadline = NextDeadline;
        foreach (ref readonly var request in _requests.Uncounted)
            if (CanTimeOut(request))
                Invariant.Holds(nextDeadline <= request.TimesOutAt);
    }

    private void CheckConnected()
    {
        Invariant.Holds(Session != SessionId.None && _sessionCheck == SessionCheck.None && _setWatchesPending >= 0);
        Invariant.Holds(NextDeadline <= _timers.DisconnectAt && _timers.DisconnectAt <= _now + Timeout * 2 / 3);
        Invariant.Holds(_timers.FenceAt <= _now + Timeout);
        if (_isClosing)
            Invariant.Holds(_timers.FenceAt == Instant.Origin);
    }

    private void CheckEnded()
    {
        Invariant.Holds(_requests.Count == 0 && _credentials.Count == 0);
        Invariant.Holds(_timers.FenceAt == Instant.Origin && NextDeadline == Instant.Never);
    }
}
