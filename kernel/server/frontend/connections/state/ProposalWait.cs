namespace Quorate.Kernel.Frontend;

/// <summary>The state of a connection among the <see cref="ConnectionsWaitingToPropose"/>.</summary>
internal struct ProposalWait
{
    /// <summary>Whether the connection waits for its turn to propose.</summary>
    public bool IsWaiting { get; private set; }

    public void Begin() => IsWaiting = true;

    public void End() => IsWaiting = false;
}
