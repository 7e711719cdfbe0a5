namespace Quorate.Kernel.Members;

/// <summary>Tracks the server's next tick deadline, and detects when the host misses it (docs/design/sessions.md#late-hosts).</summary>
internal sealed class HostDeadline(ServerContext context, UnansweredReports unanswered)
{
    private Instant _publishedAt;

    /// <summary>How late a tick may be and still count as normal timer jitter rather than a process pause.</summary>
    private TimeSpan Tolerance => context.Settings.HeartbeatInterval / 10;

    /// <summary>When the server needs a tick if no other input comes before.</summary>
    public Instant Next { get; private set; } = Instant.Never;

    /// <summary>
    /// Sets the next tick deadline. A deadline in the past is moved to now, so that it is not mistaken for a process pause.
    /// </summary>
    public void Publish(Instant next)
    {
        _publishedAt = context.Now.Instant;
        Next = next == Instant.Never ? next : Instant.Later(next, _publishedAt);
    }

    /// <summary>
    /// Returns an extra tick deadline shortly before a session may expire, to detect process pauses. Without it, a pause that ends right at
    /// the expiry time would go unnoticed, and the session would expire with its ping still unread.
    /// </summary>
    /// <remarks>
    /// Once that moment has passed, ticks are requested at short intervals, because the expiry may be delayed while it waits for log space.
    /// </remarks>
    public Instant PauseCheckBefore(Instant expiry)
    {
        if (expiry == Instant.Never)
            return Instant.Never;
        var check = expiry + -2 * Tolerance;
        var now = context.Now.Instant;
        return check > now ? check : now + 2 * Tolerance;
    }

    /// <summary>
    /// Treats a missed tick deadline as a process pause. Pings may then be queued unread in the host, so session expiry must wait until
    /// they are processed. Even a short delay counts, because a standalone server ticks rarely, and a long pause may end just after its
    /// deadline.
    /// </summary>
    public void CheckLateness()
    {
        var lateness = Next == Instant.Never ? TimeSpan.Zero : context.Now.Instant - Next;
        if (lateness <= Tolerance)
            return;
        context.Raft.RecordHostPause(lateness, _publishedAt, context.Now);
        context.Front.Expiry.RecordHostPause(lateness, _publishedAt, context.Now);
        unanswered.RecordHostPause(lateness, _publishedAt);
        Next = Instant.Never;   // clear the deadline, so that later inputs in this batch do not record the same pause again
    }
}
