namespace Quorate.Kernel.Clients;

// This part handles requests that time out, or that the caller cancels or withdraws. If such a request has not been sent yet, it is never
// sent.
internal sealed partial class ClientSession
{
    // A lower bound on the earliest request timeout. It is not updated when a request is answered, so it may be too early.
    private Instant _firstTimeout = Instant.Never;
    // When an unsent write or auth request last timed out. Writes that the caller made before this instant, but that reach the session only
    // after it, must fail too, or they would execute without their predecessor.
    private Instant _gapAt = new(long.MinValue);

    private Instant NextTimeout => _phase == Phase.Connected ? _firstTimeout : Instant.Earlier(_firstTimeout, _credentials.FirstTimeout);

    /// <summary>
    /// Handles a new request from the caller. It may have been queued in the host for so long that it has already timed out.
    /// </summary>
    private void HandleCall(in ClientInput input, ClientEffects effects)
    {
        var calledAt = input.CalledAt ?? Instant.Never;
        var timesOutAt = calledAt + _settings.RequestTimeout;
        var isWrite = Operations.Changes(input.Op);
        var isLate = timesOutAt <= _now;
        var isBehindGap = isWrite && calledAt < _gapAt;
        if (isLate && (isWrite || input.Op == OpCode.Auth))
            _gapAt = _now;
        if (isLate || isBehindGap)
        {
            effects.Complete(input.Subject, input.Op, RequestOutcome.NotExecuted, ErrorCode.OperationTimeout);
            return;
        }
        _firstTimeout = Instant.Earlier(_firstTimeout, timesOutAt);
        HandleRequest(input.Subject, input.Op, input.Bytes, timesOutAt, effects);
    }

    /// <summary>
    /// Completes the requests that have timed out. If an unsent write or auth request times out, all later unsent writes time out too, so
    /// that no pipelined write executes without its predecessors. Requests without a timeout, which recipes such as locks make, stay
    /// queued.
    /// </summary>
    private void TimeOutRequests(ClientEffects effects)
    {
        if (_now < NextTimeout)
            return;
        var hasGap = _phase != Phase.Connected && _credentials.TimeOut(_now, effects);
        _firstTimeout = Instant.Never;
        for (var i = 0; i < _requests.Count; i++)
        {
            var request = _requests[i];
            if (!CanTimeOut(request))
                continue;
            var isUnsentWrite = !request.IsSent && Operations.Changes(request.Op);
            var isBehindGap = isUnsentWrite && hasGap;
            if (_now < request.TimesOutAt && !isBehindGap)
            {
                _firstTimeout = Instant.Earlier(_firstTimeout, request.TimesOutAt);
                continue;
            }
            hasGap |= isUnsentWrite;
            Abandon(i, ErrorCode.OperationTimeout, effects);
        }
        _requests.RemoveAbandoned();
        if (hasGap)
            _gapAt = _now;
    }

    /// <summary>
    /// Whether a request can time out. A removeWatches that has been sent cannot, because the host must learn whether the watches still
    /// exist. It completes when its reply arrives or its connection is lost.
    /// </summary>
    private static bool CanTimeOut(in Request request) =>
        request.Ticket != Requests.NoTicket && request.TimesOutAt != Instant.Never
        && request is not { IsSent: true, Op: OpCode.RemoveWatches };

    private void Cancel(ulong ticket, ClientEffects effects)
    {
        for (var i = 0; i < _requests.Count; i++)
            if (_requests[i].Ticket == ticket)
                Abandon(i, ErrorCode.OperationTimeout, effects);
        _requests.RemoveAbandoned();
    }

    private void WithdrawUnsent(ReadOnlySpan<ulong> tickets, ClientEffects effects)
    {
        if (_phase == Phase.Connected)
            return;
        _credentials.Withdraw(tickets, effects);
        for (var i = 0; i < _requests.Count; i++)
            if (tickets.BinarySearch(_requests[i].Ticket) >= 0)
                Abandon(i, ErrorCode.ConnectionLoss, effects);
        _requests.RemoveAbandoned();
    }

    private void Abandon(int position, ErrorCode error, ClientEffects effects)
    {
        ref readonly var request = ref _requests[position];
        effects.Complete(request.Ticket, request.Op, OutcomeOf(request), error);
        _requests.Abandon(position);
    }
}
