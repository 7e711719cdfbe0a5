namespace Quorate.Simulation.Actors;

/// <summary>A client without a session that sends four-letter words to random members, whatever state those members are in.</summary>
/// <remarks>
/// It ignores the replies. The checkers detect whether producing a reply throws an exception, takes too much work, or disturbs other
/// clients.
/// </remarks>
internal sealed class MonitoringClient(ClientPlan plan, IActorPorts ports) : IActor
{
    public const string Name = "monitoring";

    public Instant NextDeadline { get; private set; }

    public bool IsFinished => NextDeadline == Instant.Never;

    public void Start() => Tick();

    public void Received(ReadOnlySpan<byte> bytes) { }

    public void Closed() { }

    public void Tick()
    {
        if (ports.Now.Instant < NextDeadline)
            return;
        NextDeadline = ports.Now.Instant + ports.Random.Between(plan.ThinkTime, 5 * plan.ThinkTime);
        ports.Connect(RequestGenerator.Any<ServerId>(ports.Random, [.. ports.Members]));
        ports.Send(Encoding.ASCII.GetBytes(RequestGenerator.Any(ports.Random, FourLetterWords.Words)));
    }

    public void Finish()
    {
        ports.Close();
        NextDeadline = Instant.Never;
    }
}
