namespace Quorate.Kernel.Storage;

/// <summary>Receives the content of a snapshot while it is being taken.</summary>
internal interface ISnapshotSink
{
    /// <summary>Returns the buffer for a content record of <paramref name="length"/> bytes. Fill it before the next call.</summary>
    Span<byte> Record(int length);

    /// <summary>Whether the write backlog has reached its limit, so that the producer should pause if it can.</summary>
    bool IsFull { get; }
}
