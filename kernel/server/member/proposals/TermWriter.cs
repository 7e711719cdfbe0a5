using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Writes the durable state of consensus to the superblock, and tells consensus when it is durable.</summary>
internal sealed class TermWriter(Raft raft, HardState hardState, InputClock clock, Lifecycle lifecycle)
{
    /// <summary>
    /// Writes the term and the vote before the member sends or does anything in that term. Also records the end of a repair, once the disk
    /// again has what the member may have lost.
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
    /// Ends the server if consensus cannot continue. A disk that went back to an older copy is first marked durably, because at the next
    /// start no other member may be there to detect that.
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
