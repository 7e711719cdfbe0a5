namespace Quorate.Kernel.Members;

/// <summary>Creates and holds the components that report the server's status and execute operator commands.</summary>
internal sealed class AdminParts
{
    public AdminParts(
        ServerContext context, Lifecycle lifecycle, OperatorWarnings warnings, ReadIndex readIndex, ProposalParts proposals,
        SnapshotParts snapshots, MembershipParts membership, AutopilotParts autopilot, DivergenceCheck divergence, TakeoverParts takeover)
    {
        View = new(context, lifecycle, warnings, readIndex, divergence, autopilot.Survey);
        Reporter = new(context, View, membership.NonMembers, membership.Bootstrap);
        Upgrade = new(context.Raft, context.HardState, context.Trace, lifecycle, Reporter);
        Shutdown = new(context, lifecycle, snapshots.Checkpointer);
        Requests = new(context, proposals, snapshots, membership.Search, autopilot, takeover, Shutdown, Reporter, Upgrade);
    }

    public AdminView View { get; }

    public EnsembleReporter Reporter { get; }

    public FormatUpgrade Upgrade { get; }

    public Shutdown Shutdown { get; }

    public OperatorRequests Requests { get; }
}
