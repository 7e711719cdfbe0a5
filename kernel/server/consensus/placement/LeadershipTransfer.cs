namespace Quorate.Kernel.Consensus;

/// <summary>What a leader does if its successor has not won an election in time.</summary>
internal enum TransferFallback : byte
{
    /// <summary>The leader abandons the transfer and remains the leader.</summary>
    KeepLeading,
    /// <summary>The leader steps down if its disk is still stuck.</summary>
    StepDownIfDiskIsStuck,
    /// <summary>The leader starts an election itself, because its term must end.</summary>
    Campaign,
}

/// <summary>A transfer of leadership that is under way (thesis §3.10).</summary>
/// <param name="successor">The member that is to lead.</param>
/// <param name="deadline">The time at which the leader gives the transfer up.</param>
internal sealed class LeadershipTransfer(ServerId successor, Instant deadline)
{
    public ServerId Successor => successor;

    public Instant Deadline { get; set; } = deadline;

    public TransferFallback Fallback { get; set; }

    /// <summary>Whether the successor has the whole log, and was told to start its election.</summary>
    public bool IsTimeoutNowSent { get; set; }
}
