namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that stays connected but delays its pings, so that they race with the leader's session timers: at half the timeout, when the
/// leader logs the session as silent, and at expiry. The session may expire, but a ping that is answered must keep it alive.
/// </summary>
internal sealed class LatePinger(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "latePinger";

    protected override TimeSpan ServerTimeout => IsFinishing ? base.ServerTimeout : Timeout * 3 / 2;

    protected override void Act()
    {
        if (Ports.Random.Below(4) == 0)
            // Sometimes write as well. The write's own log entry clears the session's silent mark, without a separate entry from the
            // leader.
            SendRequest(new Request.Delete("/absent"));
        // Time the next ping to race with the log entry that marks the session as silent or expired. That entry takes about 0.2 ms to 100
        // ms to commit.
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
