namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the fence that Quorate's client computes: the deadline until which it may rely on its session. The fence may be at most one
/// session timeout after the client sent its last request that a leader confirmed, minus an allowance for the drift of both clocks. After
/// sending closeSession, the client must not rely on the session at all.
/// </summary>
internal sealed class FenceRule(HistoryCheckerSettings rules) : HistoryChecker
{
    private static readonly TimeSpan Rounding = TimeSpan.FromMicroseconds(1);

    private readonly Dictionary<SessionId, (TrueTime Sent, TimeSpan Timeout)> _confirmed = [];

    /// <summary>
    /// Checks that a client may rely on the given session for the time <paramref name="remaining"/>, measured on the client's clock.
    /// </summary>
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
