namespace Quorate.Hosts.Tcp;

/// <summary>An item that occupies memory while it is queued.</summary>
internal interface IQueueItem
{
    /// <summary>The approximate number of bytes that the item occupies.</summary>
    int MemorySize { get; }

    /// <summary>Whether the item overtakes normal items, and is not blocked when they fill the queue.</summary>
    bool HasPriority { get; }
}
