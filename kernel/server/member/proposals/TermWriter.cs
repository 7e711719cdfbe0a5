using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Writes Raft's term and vote to the superblock, and notifies Raft once they are durable.</summary>
internal sealed class TermWriter(Raft raft, HardState hardState, InputClock clock, Lifecycle lifecycle)
{
    /// <summary>
    /// Persists the term and vote before the member acts in that term. Also clears the repair target once the repair is complete.
    /// </summary>
    public void WriteIfChanged(Effects effects)
    {
        var endsRepair = !hardState.State.RepairTarget.IsNone && raft.IsIntact && lifecycle.IsInEnsemble;
        if (!raft.HardStateChanged && !endsRepair)
            return;
        raft.HardStateSubmitted();
        hardState.WriteTerm(raft.Term, raft.VotedFor, endsRepair, effects);
    }

    /// <summary>Processes a completed write of the superblock.</summary>
    public void SuperblockDurable(Effects effects)
    {
        if (raft.Identity.Ensemble != 0 && hardState.IsDurable(HardStateChange.Term))
            raft.HardStateDurable(hardState.State.Term, hardState.State.VotedFor, clock.Now, effects);
    }

    /// <summary>
    /// Fails the server if Raft has hit a fatal error. If the cause is a disk that was rolled back to an older copy, that is first recorded
    /// in the superblock, because the members that can detect the rollback may be down when this server restarts.
    /// </summary>
    public void FailIfConsensusHasFailed(Effects effects)
    {
        if (raft.Failure is not { } failure)
            return;
        if (raft.IsOutdated)
        {
            hardState.MarkOutdated(effects);
            if (!hardState.IsDurable(HardStateChange.Outdated))
                return;
        }
        lifecycle.Fail(failure, effects);
    }
}
