namespace Quorate;

/// <summary>Specifies what a call's outcome indicates about the health of the instance.</summary>
public enum CallOutcome
{
    /// <summary>The instance responded, even if it rejected the request. An ejected instance is restored to load balancing.</summary>
    Succeeded,
    /// <summary>
    /// The instance reported an internal error, or the connection was dropped. Three consecutive failures eject the instance.
    /// </summary>
    Failed,
    /// <summary>
    /// The caller could not connect, or the call timed out. This ejects the instance immediately. However, it is treated as
    /// <see cref="Failed"/> if the instance recently responded to a call that started after this one.
    /// </summary>
    Unreachable,
}
