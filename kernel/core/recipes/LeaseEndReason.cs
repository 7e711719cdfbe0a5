namespace Quorate;

/// <summary>Specifies why a lease, or an attempt to acquire one, ended.</summary>
public enum LeaseEndReason : byte
{
    /// <summary>The lease has not ended.</summary>
    None,
    /// <summary>The owner released the lease.</summary>
    Released,
    /// <summary>The lease was not acquired before the timeout.</summary>
    TimedOut,
    /// <summary>The lease deadline passed. The session may have expired, and another contender may have acquired the lock.</summary>
    Fenced,
    /// <summary>Another client deleted the contender's znode.</summary>
    Deleted,
    /// <summary>The session has expired or been closed.</summary>
    SessionOver,
    /// <summary>The service rejected a required request. The error code indicates why.</summary>
    Rejected,
}
