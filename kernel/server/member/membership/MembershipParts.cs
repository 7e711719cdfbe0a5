namespace Quorate.Kernel.Members;

/// <summary>Creates and holds the components that bootstrap or join a cluster, change its membership, and track peer addresses.</summary>
internal sealed class MembershipParts
{
    public MembershipParts(ServerContext context, Lifecycle lifecycle, ProposalParts proposals)
    {
        NonMembers = new(context.Raft, context.Links, context.Clock, lifecycle);
        Contacts = new(context, lifecycle, proposals.PendingReconfig);
        var addresses = new AddressExchange(context.Settings, context.Raft, context.Links, lifecycle, Contacts);
        Reconfigurer = new(context, lifecycle, proposals.PendingReconfig, proposals.Proposer, NonMembers, Contacts, addresses);
        Search = new(context.Settings, context.Clock);
        Replacement = new(context, lifecycle);
        Bootstrap = new(context, lifecycle, Contacts, addresses, NonMembers, Search, Replacement);
    }

    public NonMembers NonMembers { get; }

    public Contacts Contacts { get; }

    public Reconfigurer Reconfigurer { get; }

    public ClusterSearch Search { get; }

    public Replacement Replacement { get; }

    public Bootstrap Bootstrap { get; }
}
