namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that sends three writes in quick succession, and then waits for all replies. This tests recovery from losing the last write of
/// a batch in transit, when there is no later write to reveal the gap.
/// </summary>
internal sealed class BatchWriter(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "batcher";

    private int _sent;

    protected override void Act()
    {
        if (Unanswered > 0 && _sent % 3 == 0)
            Ping(4 * Plan.ThinkTime);
        else
        {
            _sent++;
            SendRequest(new Request.Delete("/absent"));
            Sleep(Ports.Random.Between(TimeSpan.Zero, 2 * Plan.ThinkTime));
        }
    }
}
