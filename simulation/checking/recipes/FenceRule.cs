namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of the client's fence. The shipped client relies on its session for at most the present timeout after it sent a request that
/// a leader has confirmed, less the drift of two clocks. It does not rely on it after it has sent a close.
/// </summary>
internal sealed class FenceRule(HistoryCheckerSettings rules) : HistoryChecker
{
    private static readonly TimeSpan Rounding = TimeSpan.FromMicroseconds(1);

    private readonly Dictionary<SessionId, (TrueTime Sent, TimeSpan Timeout)> _confirmed = [];

    /// <summary>Checks the time from now to a client's fence, by the client's clock.</summary>
    public void Relies(SessionId session, TimeSpan remaining, DriftingClock clock, int assumedDrift)
    {
        if (remaining <= TimeSpan.Zero)
            return;
        if (!_confirmed.TryGetValue(session, out var confirmed))
            Report($"A client relies on session {session}, which it has closed.");
        else if (remaining + clock.AdvanceAtLeast(rules.Now() - confirmed.Sent) - Rounding
            > confirmed.Timeout * (1e6 - assumedDrift) / (1e6 + assumedDrift))
            Report($"A client relies on session {session} for another {ScenarioValueText.Span(remaining)}. Its timeout is "
                + $"{ScenarioValueText.Span(confirmed.Timeout)}, and its last confirmed request was sent at {confirmed.Sent}.");
    }

    /// <inheritdoc/>
    public override void Observed(ObservedSession seen)
    {
        if (seen.What == SessionChange.Connected)
            _confirmed[seen.Session] = (seen.Asked, seen.Timeout);
    }

    /// <inheritdoc/>
    public override void Sent(Operation operation)
    {
        if (operation.Request.Op == OpCode.CloseSession)
            _confirmed.Remove(operation.Session);
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (operation.Answer is not null && (operation.Request.IsWrite || operation.Request.Op is OpCode.Sync or OpCode.Ping)
            && _confirmed.TryGetValue(operation.Session, out var confirmed) && operation.Sent > confirmed.Sent)
            _confirmed[operation.Session] = (operation.Sent, confirmed.Timeout);
    }
}
