namespace Quorate.Kernel.Members;

/// <summary>The parts that apply committed entries, compare the results, and act when this member cannot apply.</summary>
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

    /// <summary>Applies committed entries. A leader that cannot apply them looks for a successor.</summary>
    public void Advance(Effects effects)
    {
        Applier.Apply(effects);
        Stall.Update();
        DiskProbe.Advance(effects);
        StalledLeader.Advance(effects);
    }
}
