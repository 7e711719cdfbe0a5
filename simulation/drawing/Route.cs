namespace Quorate.Simulation.Drawing;

/// <summary>A message from one computer to another. Only its <see cref="Route"/> changes it.</summary>
/// <param name="From">The node of the sender.</param>
/// <param name="To">The node of the receiver.</param>
/// <param name="Sent">When the message was sent.</param>
/// <param name="Frames">The content.</param>
/// <param name="Description">The description of a message without content, or a marker that the content begins with a handshake.</param>
/// <param name="Connection">The number of the client connection, or 0 between members.</param>
internal sealed record RecordedMessage(int From, int To, TrueTime Sent, byte[] Frames, string? Description, ulong Connection)
{
    /// <summary>When the message arrives, or would have arrived.</summary>
    public TrueTime Arrives { get; set; } = TrueTime.Never;

    /// <summary>When the message was lost.</summary>
    public TrueTime LostAt { get; set; } = TrueTime.Never;

    /// <summary>The reason for the loss, or null.</summary>
    public string? Loss { get; set; }

    /// <summary>Whether this message is a duplicate created by the network.</summary>
    public bool IsCopy { get; init; }
}

/// <summary>
/// Tracks the queued and in-flight messages in one direction of a link, for the diagram. The link reports only that some message has left,
/// arrived or was lost, and this class works out which one.
/// </summary>
internal sealed class Route(DiagramData diagramData, int from, int to, ulong connection = 0)
{
    private readonly Queue<RecordedMessage> _waiting = new();
    private readonly List<RecordedMessage> _inFlight = [];

    /// <summary>Records a new message, which stays queued at the sender until <see cref="Left"/> is called.</summary>
    public void Sent(ReadOnlySpan<byte> frames, string? word = null)
    {
        var flight = new RecordedMessage(from, to, diagramData.Now, frames.ToArray(), word, connection);
        _waiting.Enqueue(flight);
        diagramData.Add(flight);
    }

    /// <summary>
    /// Marks the oldest queued message as in flight. If the queue is empty, the network has duplicated the previous message, so a copy is
    /// recorded.
    /// </summary>
    public void Left(TrueTime arrives)
    {
        if (!_waiting.TryDequeue(out var flight))
        {
            flight = _inFlight[^1] with { IsCopy = true };
            diagramData.Add(flight);
        }
        flight.Arrives = arrives;
        _inFlight.Add(flight);
    }

    /// <summary>Marks the oldest waiting message as lost.</summary>
    public void Lost(string how)
    {
        if (_waiting.TryDequeue(out var flight))
            Lose(flight, how);
    }

    /// <summary>Marks the message that is due now as arrived.</summary>
    /// <param name="failure">Why the message was not accepted, or null if it was.</param>
    public void Arrived(string? failure)
    {
        var place = _inFlight.FindIndex(flight => flight.Arrives == diagramData.Now);
        if (place < 0)
            return;
        if (failure is not null)
            Lose(_inFlight[place], failure);
        _inFlight.RemoveAt(place);
    }

    /// <summary>Marks all waiting messages as lost.</summary>
    public void Abandoned(string how)
    {
        while (_waiting.Count > 0)
            Lost(how);
    }

    /// <summary>Marks all messages that wait or are in transit as lost.</summary>
    public void Broke(string how)
    {
        Abandoned(how);
        foreach (var flight in _inFlight)
            Lose(flight, how);
        _inFlight.Clear();
    }

    private void Lose(RecordedMessage flight, string how) => (flight.LostAt, flight.Loss) = (diagramData.Now, how);
}
