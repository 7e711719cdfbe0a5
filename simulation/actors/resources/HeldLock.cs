namespace Quorate.Simulation.Resources;

/// <summary>How a lock can be shared.</summary>
internal enum LockSharing
{
    /// <summary>Only one holder: a leader, a lock owner or a writer.</summary>
    Exclusive,
    /// <summary>Any number of readers, but no writer.</summary>
    Shared,
    /// <summary>A fixed number of holders.</summary>
    Counted,
}

/// <summary>A lock, a semaphore permit or leadership that a client holds.</summary>
/// <param name="Queue">The path of the queue.</param>
/// <param name="Owner">The name of the client.</param>
/// <param name="Znode">The client's znode in the queue.</param>
/// <param name="Token">The fencing token.</param>
/// <param name="Sharing">How the lock can be shared.</param>
/// <param name="Places">The number of permits.</param>
internal sealed record HeldLock(string Queue, string Owner, string Znode, Zxid Token, LockSharing Sharing, int Places)
{
    /// <summary>
    /// Returns whether the holder, judging by its own clock, would consider its lease valid at the given global simulator time.
    /// </summary>
    public required Func<TrueTime, bool> MayAct { get; init; }

    /// <summary>
    /// Returns the global simulator time at which the holder's lease will expire unless it is renewed. It is used to draw diagrams.
    /// </summary>
    public Func<TrueTime> Fence { get; init; } = static () => TrueTime.Never;

    public override string ToString() => $"{Owner} with token {Token} of {Queue}";
}
