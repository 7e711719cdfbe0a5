namespace Quorate.Simulation.Actors;

/// <summary>
/// Exceeds the server's limit on outstanding requests, and reads the replies slowly, for longer than its session timeout. Backpressure then
/// stops the server from reading its pings, but the session must survive (kernel/docs/design/flow.md#throttled-connections).
/// </summary>
internal sealed class SlowReaderClient : ProtocolClient
{
    public const string Name = "slowreader";

    /// <summary>
    /// The most requests that this client keeps outstanding, and the size of an exists reply. A server stops reading at its own limit of
    /// outstanding requests, and resumes when half of them are answered.
    /// </summary>
    private const int UnansweredMax = 120, AnswerBytes = 88;

    private readonly int _ahead;
    private readonly TimeSpan _pace;

    /// <param name="plan">The plan of the client.</param>
    /// <param name="ports">The ports of the program.</param>
    /// <param name="requests">The server's limit of unanswered requests per connection.</param>
    public SlowReaderClient(ClientPlan plan, IActorPorts ports, int requests)
        : base(plan, ports)
    {
        _ahead = Math.Min(2 * requests, UnansweredMax);
        // The client needs one to three session timeouts to read half of the replies. The lower bound is half of the data that the host
        // buffers before the server notices the slow reader.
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
