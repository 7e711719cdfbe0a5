namespace Quorate.Simulation.Actors;

/// <summary>
/// Simulates an application that polls a znode with ZooKeeper's Java client. If it polls often, it never pings, so only the server that it
/// is connected to can notice that the session is about to expire. If it polls rarely, it does ping, and sometimes sends a read, write or
/// sync while the ping is unanswered.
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
