namespace Quorate;

// The state that the queues of one session share.
public sealed partial class QuorateSession
{
    /// <summary>The consumers of the queues that were used recently, by the path of the items' parent.</summary>
    internal ConcurrentDictionary<string, QueueConsumer> QueueConsumers =>
        LazyInitializer.EnsureInitialized(ref field, static () => new());

    /// <summary>Whether the servers have rejected a batch of reads. ZooKeeper 3.5 does, and then closes the connection.</summary>
    internal bool RejectsQueueProbes { get; set; }
}
