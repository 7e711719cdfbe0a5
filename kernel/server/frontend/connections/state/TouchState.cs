namespace Quorate.Kernel.Frontend;

/// <summary>The per-connection state of <see cref="Touches"/> and <see cref="TouchReports"/>.</summary>
internal struct TouchState()
{
    /// <summary>
    /// The number of the first touch report to the leader that included this connection, or <c>ulong.MaxValue</c> if none has.
    /// </summary>
    public ulong FirstReport { get; private set; } = ulong.MaxValue;

    /// <summary>
    /// Whether the client has resumed its session on this connection but has sent no request yet. Until it does, it may not have received
    /// the newly negotiated session timeout (docs/design/sessions.md#shorter-timeouts).
    /// </summary>
    public bool AwaitsFirstRequest { get; private set; }

    /// <summary>
    /// Whether the leader still has to be told that this connection's first request has arrived, which proves that the client knows its new
    /// session timeout.
    /// </summary>
    public bool ReportsFirstRequest { get; private set; }

    /// <summary>Whether the session has activity that has not been reported to the leader yet.</summary>
    public bool HasTouchToReport { get; private set; }

    /// <summary>
    /// Whether the leader rejected the session's keep-alive while the client's closeSession was in flight. The connection stays open to
    /// deliver the replies up to that closeSession, but its pings are no longer answered.
    /// </summary>
    public bool IsRefused { get; private set; }

    /// <summary>
    /// A lower bound on the time at which a leader last renewed the session's expiry timer. Valid once the session is established.
    /// </summary>
    public Instant ConfirmedAt { get; private set; }

    public void Confirm(Instant touchedAt) => ConfirmedAt = touchedAt;

    public void AwaitFirstRequest() => AwaitsFirstRequest = true;

    /// <summary>
    /// Records that a request arrived while this member is the leader. The session's timer is renewed locally, so no report is needed.
    /// </summary>
    public void RequestRecorded() => AwaitsFirstRequest = false;

    /// <summary>
    /// Records that a request arrived while this member is not the leader. If it is the first since the session was resumed, the next touch
    /// report tells the leader so.
    /// </summary>
    public void RequestToReport()
    {
        ReportsFirstRequest |= AwaitsFirstRequest;
        AwaitsFirstRequest = false;
    }

    public void QueueForReport() => HasTouchToReport = true;

    public void CancelReport() => HasTouchToReport = false;

    /// <summary>Records that the session's activity was included in the touch report with the given number.</summary>
    public void Reported(ulong number)
    {
        HasTouchToReport = false;
        FirstReport = Math.Min(FirstReport, number);
    }

    /// <summary>
    /// Records that the leader has fully processed a touch report that included this connection, so its first request need not be reported
    /// again.
    /// </summary>
    public void ReportRecorded() => ReportsFirstRequest = false;

    public void Refuse() => IsRefused = true;
}
