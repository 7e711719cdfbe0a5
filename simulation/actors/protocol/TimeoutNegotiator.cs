namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that reconnects often, and requests a different session timeout each time. Sometimes it disconnects around the time of the
/// server's response, so it may not learn the new timeout, and then stays away for most of the last timeout that it knows of. Its session
/// must survive (kernel/docs/design/sessions.md#shorter-timeouts).
/// </summary>
internal sealed class TimeoutNegotiator(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "renegotiator";

    private const int LongPauseMax = 1000, ShortPauseMax = 40;

    private bool _leavesEarly;

    protected override void Act()
    {
        if (Ports.Random.Below(8) == 0)
        {
            StayAway();
            return;
        }
        Ping(TimeSpan.FromMilliseconds(1 + Ports.Random.Below(LongPauseMax)));
        if (Ports.Random.Below(3) > 0)
            return;
        Ports.Close();
        _leavesEarly = Ports.Random.Below(2) == 0;
        Dial(Plan.SessionTimeout / (1 + (int)Ports.Random.Below(4)));
        if (_leavesEarly)
            Pause(TimeSpan.FromMilliseconds(Ports.Random.Below(ShortPauseMax)));
    }

    protected override void Reconnect()
    {
        if (!_leavesEarly)
        {
            base.Reconnect();
            return;
        }
        _leavesEarly = false;
        StayAway();
    }

    private void StayAway()
    {
        Ports.Close();
        Pause(Confirmed + Timeout * (50 + (int)Ports.Random.Below(45)) / 100 - Now);
    }
}
