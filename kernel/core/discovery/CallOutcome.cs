namespace Quorate;

/// <summary>What a call says about the instance that got it.</summary>
public enum CallOutcome
{
    /// <summary>The instance answered, even if it refused the request. If it was ejected from load balancing, it returns.</summary>
    Succeeded,
    /// <summary>The instance reported an error of its own, or the connection broke. Three in a row eject it.</summary>
    Failed,
    /// <summary>
    /// The caller could not connect, or the call timed out. This ejects the instance at once. It counts as <see cref="Failed"/> if the
    /// instance has recently answered a call that began after this call.
    /// </summary>
    Unreachable,
}
