namespace Quorate.Kernel.Members;

/// <summary>The parts that start or join an ensemble, change its members, and know their addresses.</summary>
internal sealed class MembershipParts
{
    public MembershipParts(ServerContext context, Lifecycle lifecycle, ProposalParts proposals)
    {
        NonMembers = new(context.Raft, context.Links, context.Clock, lifecycle);
        Contacts = new(context, lifecycle, proposals.PendingReconfig);
        var addresses = new AddressExchange(context.Settings, context.Raft, context.Links, lifecycle, Contacts);
        Reconfigurer = new(context, lifecycle, proposals.PendingReconfig, proposals.Proposer, NonMembers, Contacts, addresses);
        Bootstrap = new(context, lifecycle, Contacts, addresses, NonMembers);
    }

    public NonMembers NonMembers { get; }

    public Contacts Contacts { get; }

    public Reconfigurer Reconfigurer { get; }

    public Bootstrap Bootstrap { get; }
}
