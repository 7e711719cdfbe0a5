namespace Quorate;

/// <summary>What an instance of a service says about itself.</summary>
public enum ServiceStatus
{
    /// <summary>The instance takes calls.</summary>
    Ready,
    /// <summary>The instance gets calls only while no ready instance can take them.</summary>
    NotReady,
    /// <summary>The instance stops in order. Callers forget it at once.</summary>
    Draining,
}
