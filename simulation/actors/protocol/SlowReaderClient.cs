namespace Quorate.Simulation.Actors;

/// <summary>
/// Exceeds the server's limit on outstanding requests, and reads the replies slowly, for longer than its session timeout. Backpressure then
/// stops the server from reading its pings, but the session must survive (kernel/docs/design/flow.md#throttled-connections).
/// </summary>
internal sealed class SlowReaderClient : ProtocolClient
{
    public const string Name = "slowreader";

    /// <summary>
    /// The maximum number of requests that this client keeps outstanding, and the size in bytes of an exists reply. The client tries to
    /// exceed the server's limit on outstanding requests, at which the server stops reading the connection until half of them are answered.
    /// </summary>
    private const int UnansweredMax = 120, AnswerBytes = 88;

    private readonly int _ahead;
    private readonly TimeSpan _pace;

    /// <param name="plan">The plan of the client.</param>
    /// <param name="ports">The program's access to the simulated network and clock.</param>
    /// <param name="requests">The server's limit of unanswered requests per connection.</param>
    public SlowReaderClient(ClientPlan plan, IActorPorts ports, int requests)
        : base(plan, ports)
    {
        _ahead = Math.Min(2 * requests, UnansweredMax);
        // Choose a pace at which reading this many bytes takes one to three session timeouts, so that the connection stays throttled for
        // that long. The 1 KiB minimum is half of what the host buffers before the server notices a slow reader.
        var bytes = Math.Max(AnswerBytes * _ahead / 4, 1 << 10);
        _pace = plan.SessionTimeout * (100 + (int)ports.Random.Below(200)) / bytes;
    }

    public override TimeSpan Pace => IsFinishing ? TimeSpan.Zero : _pace;

    protected override void Act()
    {
        while (Unanswered < _ahead)
            SendExists();
        Ping(Timeout / 6);
    }
}
