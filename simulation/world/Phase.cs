namespace Quorate.Simulation;

/// <summary>The phases of a run.</summary>
internal enum Phase
{
    /// <summary>No faults yet. A leader is elected and clients connect.</summary>
    WarmUp,
    /// <summary>The faults of the scenario occur. Safety is checked.</summary>
    Storm,
    /// <summary>
    /// Faults have ended for a majority of the members (the core), while the others may stay down or partitioned. Liveness is checked.
    /// </summary>
    Calm,
    /// <summary>All servers are healthy, and the clients resume sending requests. The availability of each member is checked.</summary>
    Healed,
}
