namespace Quorate.Simulation.Drawing;

/// <summary>
/// The groups of messages that can be shown or hidden together in a diagram. The page's script refers to them by numeric value.
/// </summary>
internal enum Layer
{
    /// <summary>Vote requests, pre-votes and their replies.</summary>
    Elections,
    /// <summary>Log entries and their acknowledgements.</summary>
    Replication,
    /// <summary>Heartbeats of leaders and pings of clients, with their replies.</summary>
    Heartbeats,
    /// <summary>Chunks of snapshots.</summary>
    Snapshots,
    /// <summary>Requests that members forward to the leader for their clients.</summary>
    Forwarding,
    /// <summary>Touch reports and read index requests of members.</summary>
    TouchReports,
    /// <summary>Handshakes between members.</summary>
    Handshakes,
    /// <summary>Requests of clients and their replies.</summary>
    Clients,
    /// <summary>Watch events.</summary>
    Watches,
    /// <summary>Client connections that are opened or closed.</summary>
    Connections,
}
