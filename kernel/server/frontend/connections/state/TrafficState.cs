namespace Quorate.Kernel.Frontend;

/// <summary>A connection's share of the totals that <see cref="Connections"/> keeps, and the position of its last reply.</summary>
internal struct TrafficState
{
    /// <summary>The value of <see cref="Connection.BufferBytes"/> when it was last counted.</summary>
    public long BufferBytes { get; private set; }

    /// <summary>The number of unanswered frames of all kinds.</summary>
    public int Unanswered { get; private set; }

    public int UnansweredBytes { get; private set; }

    /// <summary>The position of the connection's last reply among the effects of the batch.</summary>
    public int LastReply { get; private set; }

    /// <summary>Whether the client does not read its replies.</summary>
    public bool IsStalled { get; private set; }

    public void CountBuffers(long bytes) => BufferBytes = bytes;

    /// <summary>Adds to the unanswered requests and their bytes. Negative numbers are for answered requests.</summary>
    public void CountUnanswered(int requests, int bytes)
    {
        Unanswered += requests;
        UnansweredBytes += bytes;
    }

    public void Replied(int position) => LastReply = position;

    public void SetStalled(bool isStalled) => IsStalled = isStalled;
}
