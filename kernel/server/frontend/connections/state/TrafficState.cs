namespace Quorate.Kernel.Frontend;

/// <summary>
/// Per-connection accounting for <see cref="Connections"/>: buffer memory, unanswered requests, and the position of the last reply.
/// </summary>
internal struct TrafficState
{
    /// <summary>The value of <see cref="Connection.BufferBytes"/> when it was last counted.</summary>
    public long BufferBytes { get; private set; }

    /// <summary>The number of unanswered frames of all kinds.</summary>
    public int Unanswered { get; private set; }

    public int UnansweredBytes { get; private set; }

    /// <summary>The index of the connection's last reply in the batch's list of effects.</summary>
    public int LastReply { get; private set; }

    /// <summary>Whether the client has stopped reading its replies.</summary>
    public bool IsStalled { get; private set; }

    public void CountBuffers(long bytes) => BufferBytes = bytes;

    /// <summary>Adjusts the counts of unanswered requests and bytes. Pass negative values when requests are answered.</summary>
    public void CountUnanswered(int requests, int bytes)
    {
        Unanswered += requests;
        UnansweredBytes += bytes;
    }

    public void Replied(int position) => LastReply = position;

    public void SetStalled(bool isStalled) => IsStalled = isStalled;
}
