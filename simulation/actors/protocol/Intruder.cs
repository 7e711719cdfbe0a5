namespace Quorate.Simulation.Actors;

/// <summary>A client that opens a session, and then keeps reconnecting to it with a wrong password until it expires.</summary>
internal sealed class Intruder(ClientPlan plan, IActorPorts ports, SessionExpiry expiry) : IActor
{
    public const string Name = "intruder";

    private readonly ProtocolSession _session = new(ports, plan);
    private readonly StreamBuffer _frames = new();

    public Instant NextDeadline { get; private set; }

    public bool IsFinished => true;

    public void Start() => Tick();

    public void Closed() { }

    public void Finish() { }

    public void Tick()
    {
        _frames.Clear();
        _session.Ask(seen: 0);
        NextDeadline = _session.Id == 0 || expiry.IsOpen(new(_session.Id)) ? ports.Now.Instant + plan.SessionTimeout / 4 : Instant.Never;
    }

    public void Received(ReadOnlySpan<byte> bytes)
    {
        _frames.Add(bytes);
        if (_session.Id == 0 && _frames.TryTakeFrame(out var frame) && _session.IsGranted(frame))
            _session.ForgetPassword();
    }
}
