namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that stays connected but pings only when its session is at risk: after half of the timeout, when the leader logs the session as
/// silent, or around the expiry. Its session may expire, but an answered ping must keep it alive.
/// </summary>
internal sealed class LatePinger(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "latePinger";

    protected override TimeSpan ServerTimeout => IsFinishing ? base.ServerTimeout : Timeout * 3 / 2;

    protected override void Act()
    {
        if (Ports.Random.Below(4) == 0)
            SendRequest(new Request.Delete("/absent"));   // a write clears the silent state without a housekeeping entry
        // Race with the entry that marks the session as silent or expired, which takes about 0.2 ms to 100 ms to commit.
        var near = TimeSpan.FromMicroseconds(200 << (int)Ports.Random.Below(10));
        Ping(Ports.Random.Below(4) switch
        {
            0 => Timeout / 2 + Ports.Random.Between(TimeSpan.Zero, near),
            1 => Ports.Random.Between(Timeout / 2, Timeout),
            2 => Timeout - Ports.Random.Between(TimeSpan.Zero, near),
            _ => Timeout + Ports.Random.Between(TimeSpan.Zero, near),
        });
    }
}
