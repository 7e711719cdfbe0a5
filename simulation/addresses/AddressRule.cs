using Quorate.Kernel.Trees;

namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks clusters that were moved to new addresses or cloned (kernel/docs/design/membership.md#moves-and-clones). A cloned server must
/// never dial the original cluster. Once a moved cluster has settled, its member list, /zookeeper/config and every member's contacts must
/// show the new addresses.
/// </summary>
internal sealed class AddressRule(World world) : MemberChecker
{
    /// <inheritdoc/>
    public override void BatchEnded(MemberComputer member)
    {
        if (world.Moves.IsClone(member.Id))
            CheckClone(member);
    }

    /// <inheritdoc/>
    public override void CalmEnding(TrueTime now) => RunEnding(now);

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        if (world.Moves.Count == 0 || world.Phase < Phase.Calm || !world.IsAtRest)
            return;
        var leader = world.Leader!.Server!;
        var tree = leader.Machine.Tree;
        var config = Encoding.UTF8.GetString(tree.DataOf(tree.Find(SystemNodes.Config), out _));
        foreach (var member in leader.Membership.Members)
        {
            var line = world.AddressBook.LineOf(member.Id);
            if (member.PeerAddress != line.PeerAddress || member.ClientAddress != line.ClientAddress)
                Report($"Member {member.Id} is at {line.PeerAddress}, but the list has '{member.PeerAddress};{member.ClientAddress}'.");
            if (!config.Contains($";{line.ClientAddress}\n", StringComparison.Ordinal))
                Report($"/zookeeper/config does not send clients to member {member.Id} at {line.ClientAddress}.");
            CheckContacts(ComputerOf(member), leader.Membership);
        }
    }

    private void CheckClone(MemberComputer clone)
    {
        if (clone.Server!.Contacts.Find(contact => contact.Id != clone.Id && world.Moves.IsOfOriginal(contact.PeerAddress)) is { } original)
            Report($"The clone of member {clone.Id} dials the original member {original.Id} at {original.PeerAddress}.");
    }

    private void CheckContacts(MemberComputer member, Membership membership)
    {
        foreach (var other in membership.Members.Select(ComputerOf))
            if (other != member && member.Server is { } server && !world.AddressBook.Names(server.Contacts, other))
                Report($"Member {member.Id} does not know the address of member {other.Id}.");
    }

    private MemberComputer ComputerOf(Member member) => world.Members[world.NodeOf(member.Id)];
}
