namespace Quorate.Simulation;

/// <summary>The phases of a run.</summary>
internal enum Phase
{
    /// <summary>No faults yet. A leader is elected and clients connect.</summary>
    WarmUp,
    /// <summary>The faults of the scenario occur. Safety is checked.</summary>
    Storm,
    /// <summary>A majority, the core, has no more faults. The other members may stay impaired. Progress is checked.</summary>
    Calm,
    /// <summary>No server has a fault any more, and the clients work again. The availability of each member is checked.</summary>
    Healed,
}
