namespace Quorate.Hosts.Tcp;

/// <summary>
/// Lets a producer process items on its own thread while the consumer of a <see cref="Mailbox{T}"/> is waiting, which saves waking the
/// consumer.
/// </summary>
internal interface IInlineConsumer<T>
{
    /// <summary>Processes items on the thread of their producer. Must not throw.</summary>
    /// <returns>Whether the consumer may go on waiting.</returns>
    bool Process(ReadOnlySpan<T> items);
}
