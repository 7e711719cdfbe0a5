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
    /// <summary>The connection has a proposal, and consensus accepts none at present.</summary>
    CannotPropose = 4,
    /// <summary>Too many requests or bytes of this connection whose replies the client has not read.</summary>
    UnreadReplies = 8,
}

/// <summary>The state of a connection in the <see cref="Throttle"/>.</summary>
internal struct ThrottleState
{
    /// <summary>When the server stopped reading from the connection, or the client last read its replies.</summary>
    public Instant Since { get; private set; }

    /// <summary>While the client is stalled: the last time at which it stalled, read a part of its replies, or was throttled.</summary>
    public Instant ProgressAt { get; private set; }

    /// <summary>The bytes of the <see cref="UnreadRequests"/>.</summary>
    public long UnreadBytes { get; private set; }

    /// <summary>While the client is stalled: the requests that were unanswered when it stalled, or have arrived since.</summary>
    public int UnreadRequests { get; private set; }

    private ThrottleReasons _reasons;

    /// <summary>Whether the connection is in the throttle's list. It stays there for a while after its last reason has ended.</summary>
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
