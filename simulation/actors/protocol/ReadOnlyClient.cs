namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that accepts a read-only server. It continues to read from a member that is cut off, and moves to another member if that one
/// has a leader.
/// </summary>
internal sealed class ReadOnlyClient(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "readonly";

    protected override bool AcceptsReadOnly => true;

    protected override void Act()
    {
        SendExists();
        Ping(Plan.ThinkTime);
    }
}
