namespace Quorate;

/// <summary>The reasons for which a lock, a leadership or the wait for it has ended.</summary>
public enum LeaseEndReason : byte
{
    /// <summary>Not ended.</summary>
    None,
    /// <summary>The owner released it.</summary>
    Released,
    /// <summary>It was not acquired before the timeout.</summary>
    TimedOut,
    /// <summary>The fence was reached: the session may have expired, and another contender may have acquired the lock.</summary>
    Fenced,
    /// <summary>Another client deleted the contender's znode.</summary>
    Deleted,
    /// <summary>The session has ended.</summary>
    SessionOver,
    /// <summary>The service refused a required request. The error code has the reason.</summary>
    Refused,
}
