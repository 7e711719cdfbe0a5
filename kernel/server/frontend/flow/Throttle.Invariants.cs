namespace Quorate.Kernel.Frontend;

internal sealed partial class Throttle
{
    public void CheckInvariants()
    {
        var listed = 0;
        var forTotal = 0;
        foreach (var connection in _throttled)
        {
            Invariant.Holds(connection.Throttle.IsListed);
            listed += connection.IsGone ? 0 : 1;
            forTotal += connection.Throttle.Has(ThrottleReasons.TotalUnanswered) ? 1 : 0;
        }
        Invariant.Holds(listed == connections.CountWhere(static it => it.Throttle.IsListed) && forTotal == _throttledForTotal);
        var now = connections.Now.Instant;
        if (_throttled.Count > 0)
            Invariant.Holds(now <= _touchAt && _touchAt <= now + settings.MinSessionTimeout / 3);
        for (var slot = 0; slot < connections.Slots; slot++)
            if (connections[slot] is { } connection)
                CheckReasons(connection);
    }

    /// <summary>
    /// Checks that the given connection is throttled if it has reached its request limits, and that each recorded reason for throttling
    /// still applies.
    /// </summary>
    private void CheckReasons(Connection connection)
    {
        var throttle = connection.Throttle;
        var requests = connection.Traffic.Unanswered;
        var bytes = connection.Traffic.UnansweredBytes;
        Invariant.Holds(!throttle.IsThrottled || throttle.IsListed);
        if (throttle.Has(ThrottleReasons.OwnUnanswered))
            Invariant.Holds(requests > limits.RequestsPerConnection / 2 || bytes > limits.RequestBytesPerConnection / 2);
        else
            Invariant.Holds(requests < limits.RequestsPerConnection && bytes < limits.RequestBytesPerConnection);
        if (throttle.Has(ThrottleReasons.TotalUnanswered))
            Invariant.Holds(connections.Unanswered > limits.RequestsOutstanding / 2);
        if (throttle.Has(ThrottleReasons.CannotPropose))
            Invariant.Holds(connection.ProposalWait.IsWaiting);
        if (throttle.Has(ThrottleReasons.UnreadReplies))
            Invariant.Holds(connection.Traffic.IsStalled);
        if (connection.Traffic.IsStalled && connection.IsAttached)
            Invariant.Holds(throttle.UnreadRequests >= requests && throttle.UnreadBytes >= bytes);
    }
}
