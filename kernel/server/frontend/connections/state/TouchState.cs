namespace Quorate.Kernel.Frontend;

/// <summary>The per-connection state of <see cref="Touches"/> and <see cref="TouchReports"/>.</summary>
internal struct TouchState()
{
    /// <summary>The number of the first touch report with the connection's session; the largest number until there is one.</summary>
    public ulong FirstReport { get; private set; } = ulong.MaxValue;

    /// <summary>
    /// Whether nothing has been received since the attach was granted. Until then the client may not know its timeout
    /// (docs/design/sessions.md#shorter-timeouts).
    /// </summary>
    public bool AwaitsFirstRequest { get; private set; }

    /// <summary>Whether touch reports must also say that the client knows the timeout granted to its newest attachment.</summary>
    public bool ReportsFirstRequest { get; private set; }

    /// <summary>Whether a touch of the session is still to be reported to the leader.</summary>
    public bool HasTouchToReport { get; private set; }

    /// <summary>
    /// Whether the leader has refused a touch. The connection stays open for the replies up to its closeSession, and gets no pong.
    /// </summary>
    public bool IsRefused { get; private set; }

    /// <summary>A lower bound on the time at which a leader last touched the session. Valid once the session is established.</summary>
    public Instant ConfirmedAt { get; private set; }

    public void Confirm(Instant touchedAt) => ConfirmedAt = touchedAt;

    public void AwaitFirstRequest() => AwaitsFirstRequest = true;

    /// <summary>Records a request whose touch this member, as the leader, has recorded itself.</summary>
    public void RequestRecorded() => AwaitsFirstRequest = false;

    /// <summary>Records a request whose touch must be reported to the leader.</summary>
    public void RequestToReport()
    {
        ReportsFirstRequest |= AwaitsFirstRequest;
        AwaitsFirstRequest = false;
    }

    public void QueueForReport() => HasTouchToReport = true;

    public void CancelReport() => HasTouchToReport = false;

    /// <summary>Records that the touch is in the report with this number.</summary>
    public void Reported(ulong number)
    {
        HasTouchToReport = false;
        FirstReport = Math.Min(FirstReport, number);
    }

    /// <summary>Records that the leader has recorded all touches of a report with this connection.</summary>
    public void ReportRecorded() => ReportsFirstRequest = false;

    public void Refuse() => IsRefused = true;
}
