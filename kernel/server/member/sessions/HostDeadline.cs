namespace Quorate.Kernel.Members;

/// <summary>Tracks the server's next tick deadline, and detects when the host misses it (docs/design/sessions.md#late-hosts).</summary>
internal sealed class HostDeadline(ServerContext context, UnansweredReports unanswered)
{
    private Instant _publishedAt;

    /// <summary>The lateness of an ordinary timer, which does not count as a pause.</summary>
    private TimeSpan Tolerance => context.Settings.HeartbeatInterval / 10;

    /// <summary>When the server needs a tick if no other input comes before.</summary>
    public Instant Next { get; private set; } = Instant.Never;

    /// <summary>Sets the next deadline. An overdue deadline is due now, and the host is not late for it.</summary>
    public void Publish(Instant next)
    {
        _publishedAt = context.Now.Instant;
        Next = next == Instant.Never ? next : Instant.Later(next, _publishedAt);
    }

    /// <summary>
    /// Returns an additional deadline shortly before a session may expire. Without it, a pause that ends at the session's deadline would
    /// look like a punctual call, and the session would expire with its ping unread.
    /// </summary>
    /// <remarks>An expiry that is waiting for log space has no deadline, so the check is repeated.</remarks>
    public Instant PauseCheckBefore(Instant expiry)
    {
        if (expiry == Instant.Never)
            return Instant.Never;
        var check = expiry + -2 * Tolerance;
        var now = context.Now.Instant;
        return check > now ? check : now + 2 * Tolerance;
    }

    /// <summary>
    /// Detects that the host calls later than the deadline. Touches may still wait in the host's queue, so sessions are expired only after
    /// they have been processed. A single member may have been paused for long and still be only a little late for its next deadline.
    /// </summary>
    public void CheckLateness()
    {
        var lateness = Next == Instant.Never ? TimeSpan.Zero : context.Now.Instant - Next;
        if (lateness <= Tolerance)
            return;
        context.Raft.RecordHostPause(lateness, _publishedAt, context.Now);
        context.Front.Expiry.RecordHostPause(lateness, _publishedAt, context.Now);
        unanswered.RecordHostPause(lateness, _publishedAt);
        Next = Instant.Never;   // recorded once, however many inputs the batch holds
    }
}
