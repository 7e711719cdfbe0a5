namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that stays connected and pings only when its session is in danger: after half of the timeout, when its silence is in the log,
/// or at the very end. Its session may expire, but not after the ping was answered.
/// </summary>
internal sealed class LatePinger(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "latePinger";

    protected override TimeSpan ServerTimeout => IsFinishing ? base.ServerTimeout : Timeout * 3 / 2;

    protected override void Act()
    {
        if (Ports.Random.Below(4) == 0)
            SendRequest(new Request.Delete("/absent"));   // a write ends a silence without an entry of the leader
        // The entry of a silence or an expiry needs between a fraction of a millisecond and a tenth of a second to be committed.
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
