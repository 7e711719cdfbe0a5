namespace Quorate.Kernel.Members;

/// <summary>The components that append commands to the log, and persist the log, term and vote.</summary>
internal sealed class ProposalParts
{
    public ProposalParts(ServerContext context, Lifecycle lifecycle, ServingParts serving, ReadIndex readIndex)
    {
        Forwarder = new(context, lifecycle, readIndex, serving.Warnings);
        PendingReconfig = new(context.Settings);
        Proposer = new(context, lifecycle, Forwarder, readIndex, PendingReconfig, serving.Warnings, serving.Access);
        Housekeeping = new(context, lifecycle, serving.Rules, Proposer);
        LogWriter = new(context, Forwarder);
        TermWriter = new(context.Raft, context.HardState, context.Clock, lifecycle);
    }

    public ProposalForwarder Forwarder { get; }

    public PendingReconfig PendingReconfig { get; }

    public Proposer Proposer { get; }

    public LeaderHousekeeping Housekeeping { get; }

    public LogWriter LogWriter { get; }

    public TermWriter TermWriter { get; }
}
