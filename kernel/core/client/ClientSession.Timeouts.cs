namespace Quorate.Kernel.Clients;

// Requests whose callers no longer wait: they have timed out or were withdrawn. If they were not sent by then, they never are.
internal sealed partial class ClientSession
{
    private Instant _firstTimeout = Instant.Never;   // a lower bound: a reply to the first request does not move it
    private Instant _gapAt = new(long.MinValue);     // when the last unsent write or credential timed out

    private Instant NextTimeout => _phase == Phase.Connected ? _firstTimeout : Instant.Earlier(_firstTimeout, _credentials.FirstTimeout);

    /// <summary>Handles a request that may have waited in the host since its call.</summary>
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
    /// Completes the requests that have timed out. If an unsent write or a credential times out, all later unsent writes time out too, so
    /// that a pipeline has no gap. Requests without a timeout stay: they belong to recipes.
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
