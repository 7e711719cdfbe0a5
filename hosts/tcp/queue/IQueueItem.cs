namespace Quorate.Hosts.Tcp;

/// <summary>An item that occupies memory while it is queued.</summary>
internal interface IQueueItem
{
    /// <summary>The approximate number of bytes that the item occupies.</summary>
    int MemorySize { get; }

    /// <summary>Whether the item passes those without priority, and does not wait for the room that they take.</summary>
    bool HasPriority { get; }
}
