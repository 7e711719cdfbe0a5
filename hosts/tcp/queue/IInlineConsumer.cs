namespace Quorate.Hosts.Tcp;

/// <summary>The work of the consumer of a <see cref="Mailbox{T}"/>, which a producer may do while the consumer waits.</summary>
internal interface IInlineConsumer<T>
{
    /// <summary>Processes items on the thread of their producer. Must not throw.</summary>
    /// <returns>Whether the consumer may go on waiting.</returns>
    bool Process(ReadOnlySpan<T> items);
}
