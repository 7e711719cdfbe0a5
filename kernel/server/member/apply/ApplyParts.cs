namespace Quorate.Kernel.Members;

/// <summary>Creates and holds the components that apply committed entries, detect diverged replicas, and handle apply stalls.</summary>
internal sealed class ApplyParts
{
    public ApplyParts(
        ServerContext context, Lifecycle lifecycle, ServingRules servingRules, ProposalParts proposals, Checkpointer checkpointer,
        NonMembers nonMembers)
    {
        Divergence = new(context, lifecycle);
        var incarnation = new IncarnationCheck(context, lifecycle, proposals.Forwarder, proposals.Proposer);
        Applier = new(
            context, proposals.Forwarder, checkpointer, nonMembers, Divergence, proposals.Housekeeping, incarnation, servingRules);
        Stall = new(context);
        DiskProbe = new(context.Raft, context.HardState, context.Links, context.Clock, Stall);
        StalledLeader = new(context.Settings, context.Raft, context.Links, context.Clock, Stall);
    }

    public DivergenceCheck Divergence { get; }

    public Applier Applier { get; }

    public ApplyStall Stall { get; }

    public DiskProbe DiskProbe { get; }

    public StalledLeader StalledLeader { get; }

    /// <summary>Applies committed entries. If a stalled snapshot blocks this on the leader, tries to transfer leadership.</summary>
    public void Advance(Effects effects)
    {
        Applier.Apply(effects);
        Stall.Update();
        DiskProbe.Advance(effects);
        StalledLeader.Advance(effects);
    }
}
