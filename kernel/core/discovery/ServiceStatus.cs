namespace Quorate;

/// <summary>Specifies the status that a service instance advertises.</summary>
public enum ServiceStatus
{
    /// <summary>The instance is accepting calls.</summary>
    Ready,
    /// <summary>The instance receives calls only when no ready instance can handle them.</summary>
    NotReady,
    /// <summary>The instance is shutting down gracefully. Callers drop it immediately.</summary>
    Draining,
}
