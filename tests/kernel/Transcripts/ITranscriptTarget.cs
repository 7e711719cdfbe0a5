namespace Quorate.Tests.Transcripts;

/// <summary>
/// A server against which recorded transcripts are replayed: either a real one reached over a socket, or an in-process one in virtual time.
/// </summary>
internal interface ITranscriptTarget
{
    /// <summary>The server's wall clock, which determines the ctime and mtime of znodes.</summary>
    DateTimeOffset Clock { get; }

    ITranscriptConnection Open();

    /// <summary>Lets time pass without input from the clients.</summary>
    void Sleep(TimeSpan time);
}

/// <summary>A client connection to the server under test. Its methods do not throw if the server has closed the connection.</summary>
internal interface ITranscriptConnection : IDisposable
{
    /// <summary>Sends bytes. They are lost if the server has closed the connection.</summary>
    void Send(ReadOnlySpan<byte> bytes);

    /// <summary>Receives the next complete frame, with its length prefix.</summary>
    Arrival ReceiveFrame(TimeSpan timeout, out byte[] frame);

    /// <summary>
    /// Receives everything until the server closes the connection. Returns <see cref="Arrival.Silence"/> if it does not close it in time.
    /// </summary>
    Arrival ReceiveUntilClosed(TimeSpan timeout, out byte[] bytes);
}

internal enum Arrival
{
    Frame,
    Closed,
    Silence,
}
