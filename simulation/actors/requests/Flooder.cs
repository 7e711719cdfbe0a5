namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that floods its server with writes during the fault injection phase, keeping as many outstanding as the per-connection limit
/// allows.
/// </summary>
internal sealed class Flooder(ClientPlan plan, IActorPorts ports, World world) : ProtocolClient(plan, ports)
{
    public const string Name = "flooder";

    private readonly Request _write =
        plan.WriteBytes == 0 ? new Request.Delete("/absent") : new Request.SetData("/absent", new byte[plan.WriteBytes]);
    private int _sent;

    protected override void Act()
    {
        Ping(_sent < Plan.Operations ? Plan.ThinkTime : Timeout / 3);
        for (; world.Phase == Phase.Storm && _sent < Plan.Operations && Unanswered < world.Scenario.Limits.RequestsPerConnection; _sent++)
            SendRequest(_write);
    }
}
