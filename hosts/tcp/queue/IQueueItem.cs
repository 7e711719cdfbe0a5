namespace Quorate.Hosts.Tcp;

/// <summary>An item that occupies memory while it is queued.</summary>
internal interface IQueueItem
{
    /// <summary>The approximate number of bytes that the item occupies.</summary>
    int MemorySize { get; }
}
