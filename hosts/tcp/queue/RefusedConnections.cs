namespace Quorate.Hosts.Tcp;

/// <summary>
/// Counts the connections that the host has rejected because of a limit, until the kernel collects the count. Thread-safe.
/// </summary>
/// <remarks>
/// At most one input is queued for all of them, so that a flood of connections does not fill the queue of the kernel thread.
/// </remarks>
internal sealed class RefusedConnections(Mailbox<QueuedInput> mailbox)
{
    private long _count;

    public void Add()
    {
        if (Interlocked.Increment(ref _count) == 1)
            mailbox.PutUrgent(QueuedInput.WakeUp with { Kind = InputKind.ClientsRefused });
    }

    /// <summary>Returns the number of connections rejected since the last call.</summary>
    public ulong Take() => (ulong)Interlocked.Exchange(ref _count, 0);
}
