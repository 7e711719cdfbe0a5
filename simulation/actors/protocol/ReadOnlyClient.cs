namespace Quorate.Simulation.Actors;

/// <summary>A client that accepts read-only servers, so it keeps reading from a member that is partitioned from the majority.</summary>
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
