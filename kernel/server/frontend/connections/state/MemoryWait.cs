namespace Quorate.Kernel.Frontend;

/// <summary>The state of a connection among the <see cref="ReadsWaitingForMemory"/>.</summary>
internal struct MemoryWait
{
    /// <summary>Whether the connection's next read is in a queue.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>Whether the connection's next read has waited, and its turn has come.</summary>
    public bool HasTurn { get; private set; }

    public void Begin() => IsWaiting = true;

    public void GiveTurn()
    {
        IsWaiting = false;
        HasTurn = true;
    }

    public void EndTurn() => HasTurn = false;
}
