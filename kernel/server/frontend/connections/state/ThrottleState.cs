namespace Quorate.Kernel.Frontend;

/// <summary>The reasons not to read from a connection.</summary>
[Flags]
internal enum ThrottleReasons : byte
{
    None = 0,
    /// <summary>Too many unanswered requests or bytes of this connection.</summary>
    OwnUnanswered = 1,
    /// <summary>Too many unanswered requests on all connections.</summary>
    TotalUnanswered = 2,
    /// <summary>The connection is waiting to propose a request, because proposals cannot be accepted right now.</summary>
    CannotPropose = 4,
    /// <summary>
    /// The client has stopped reading its replies, and has reached the limit on requests or bytes whose replies are unread.
    /// </summary>
    UnreadReplies = 8,
}

/// <summary>The state of a connection in the <see cref="Throttle"/>.</summary>
internal struct ThrottleState
{
    /// <summary>When the server stopped reading from the connection, or the client last read its replies.</summary>
    public Instant Since { get; private set; }

    /// <summary>
    /// The time from which a stalled client's inactivity is measured. It is reset when the client stalls, reads some of its replies, or
    /// becomes throttled.
    /// </summary>
    public Instant ProgressAt { get; private set; }

    /// <summary>The bytes of the <see cref="UnreadRequests"/>.</summary>
    public long UnreadBytes { get; private set; }

    /// <summary>
    /// For a client that has stopped reading its replies: the number of requests that were unanswered when it stopped, plus those received
    /// since.
    /// </summary>
    public int UnreadRequests { get; private set; }

    private ThrottleReasons _reasons;

    /// <summary>
    /// Whether the connection is in the list of throttled connections. Removal is lazy, so it may still be listed after throttling has
    /// ended.
    /// </summary>
    public bool IsListed { get; private set; }

    public readonly bool IsThrottled => _reasons != ThrottleReasons.None;

    public readonly bool Has(ThrottleReasons reason) => (_reasons & reason) != 0;

    public void Add(ThrottleReasons reason) => _reasons |= reason;

    public void Remove(ThrottleReasons reason) => _reasons &= ~reason;

    public void RemoveAll() => _reasons = ThrottleReasons.None;

    public void RestartClock(Instant now) => Since = ProgressAt = now;

    public void RecordProgress(Instant now) => ProgressAt = now;

    public void EnterList() => IsListed = true;

    public void LeaveList() => IsListed = false;

    /// <summary>Begins to count the requests whose replies the client has not read.</summary>
    public void BeginUnread(int requests, long bytes)
    {
        UnreadRequests = requests;
        UnreadBytes = bytes;
    }

    public void CountUnread(int bytes)
    {
        UnreadRequests++;
        UnreadBytes += bytes;
    }
}
