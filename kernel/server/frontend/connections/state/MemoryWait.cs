namespace Quorate.Kernel.Frontend;

/// <summary>The state of a connection among the <see cref="ReadsWaitingForMemory"/>.</summary>
internal struct MemoryWait
{
    /// <summary>Whether the connection's next read is queued until there is memory for its reply.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>
    /// Whether the connection's next read has just left the queue for memory, and so takes precedence over the reads still in it.
    /// </summary>
    public bool HasTurn { get; private set; }

    public void Begin() => IsWaiting = true;

    public void GiveTurn()
    {
        IsWaiting = false;
        HasTurn = true;
    }

    public void EndTurn() => HasTurn = false;
}
