namespace Quorate.Simulation.Actors;

/// <summary>
/// An application on the Java client that polls a znode. With a short think time it never pings, so only its member can notice that its
/// session is in danger. With a long one, it sometimes sends a read, a write or a sync while a pong is outstanding.
/// </summary>
internal sealed class JavaPoller(ClientPlan plan, IActorPorts ports) : JavaClient(plan, ports)
{
    public const string Name = "javaPoller";

    private Instant _pollAt = Instant.Origin;

    protected override void Act()
    {
        if (Now >= _pollAt)
            Poll();
        else
            PingAndRace();
        Sleep(Instant.Earlier(_pollAt, Now + PingInterval) - Now);
    }

    private void Poll()
    {
        SendExists();
        _pollAt = Now + Ports.Random.Between(Plan.ThinkTime / 2, Plan.ThinkTime * 3 / 2);
    }

    private void PingAndRace()
    {
        Ping(PingInterval);
        switch (Ports.Random.Below(6))
        {
            case 0:
                SendExists();
                break;
            case 1:
                SendRequest(new Request.Delete("/absent"));
                break;
            case 2:
                SendRequest(new Request.Sync("/"));
                break;
        }
    }
}
