namespace Quorate.Simulation;

/// <summary>Where each server listens, which server lines it starts with, and which servers can therefore connect.</summary>
/// <remarks>
/// A link comes up only if one of its servers has the other's id and address in its <see cref="Server.Contacts"/>. A server with another
/// id at that address fails the handshake. As in the TCP host, an open link outlasts a change of the contacts.
/// </remarks>
internal sealed class AddressBook(World world)
{
    private sealed class Machine(ServerId id)
    {
        public EnsembleMember Line { get; set; } = LineAt(subnet: 0, id);

        /// <summary>The server lines for the next start; null for those of the scenario.</summary>
        public IReadOnlyList<EnsembleMember>? Lines { get; set; }

        public IReadOnlyList<EnsembleMember>? LastContacts { get; set; }
    }

    private readonly Machine[] _machines = [.. world.Scenario.Ids.Select(static id => new Machine(id))];

    /// <summary>The member list that the newest leader has applied; empty until the cluster exists.</summary>
    public Membership Listed { get; private set; } = Membership.Empty;

    /// <summary>Returns the addresses of a server in a subnet. All servers begin in subnet 0.</summary>
    public static EnsembleMember LineAt(int subnet, ServerId id) => new(id, $"10.0.{subnet}.{id}:2888:3888", $"10.0.{subnet}.{id}:2181");

    /// <summary>Returns the addresses at which a server listens while it runs.</summary>
    public EnsembleMember LineOf(ServerId id) => _machines[world.NodeOf(id)].Line;

    /// <summary>Returns whether a listed member has the peer address at which its server listens.</summary>
    public bool HasRightAddress(Member member) =>
        member.Id.Value <= _machines.Length && member.PeerAddress == LineOf(member.Id).PeerAddress;

    /// <summary>Assigns new addresses to a stopped server.</summary>
    public void Place(EnsembleMember line) => _machines[world.NodeOf(line.Id)].Line = line;

    /// <summary>Writes the current addresses of the given servers into each one's configuration, preserving wildcard addresses.</summary>
    public void WriteLines(IReadOnlyList<MemberComputer> servers)
    {
        foreach (var reader in servers)
        {
            var wildcards = reader.Settings.Ensemble.FindAll(static line => line.PeerAddress.Length == 0);
            _machines[reader.Node].Lines = [.. servers.Select(server => wildcards.Find(line => line.Id == server.Id) ?? LineOf(server.Id))];
        }
    }

    /// <summary>Returns the settings with which a server starts.</summary>
    public Settings Configure(MemberComputer member) =>
        _machines[member.Node].Lines is { } lines ? member.Settings with { Ensemble = lines } : member.Settings;

    /// <summary>Updates a server's links if the batch changed its contacts, as a real host does.</summary>
    public void BatchEnded(MemberComputer member)
    {
        var server = member.Server!;
        if (server.Raft.IsEstablishedLeader && member == world.Leader)
            Listed = server.Raft.AppliedMembership;
        if (ReferenceEquals(_machines[member.Node].LastContacts, server.Contacts))
            return;
        _machines[member.Node].LastContacts = server.Contacts;
        foreach (var other in world.Members.Where(other => other != member))
            world.Network.Between(member.Node, other.Node).ContactsChanged();
    }

    /// <summary>Returns whether one of two running servers dials the other.</summary>
    public bool CanConnect(MemberComputer one, MemberComputer other) =>
        Names(one.Server!.Contacts, other) || Names(other.Server!.Contacts, one);

    /// <summary>
    /// Returns whether two servers are disconnected and are allowed to stay so. Members at their listed addresses must connect. No member
    /// has to dial a non-member, so a non-member must reach only the members in its own server lines. The result does not depend on the
    /// servers' contacts.
    /// </summary>
    public bool MayStayApart(MemberComputer one, MemberComputer other)
    {
        if (one == other || world.Network.Between(one.Node, other.Node).IsUp)
            return false;
        return (Listed.Find(one.Id), Listed.Find(other.Id)) switch
        {
            ({ } first, { } second) => !HasRightAddress(first) || !HasRightAddress(second),
            (null, not null) => !Names(one.Settings.Ensemble, other),
            (not null, null) => !Names(other.Settings.Ensemble, one),
            (null, null) => false,
        };
    }

    /// <summary>Returns whether a server is not a member, and has no way to find the leader.</summary>
    public bool IsStranded(MemberComputer server) =>
        Listed.Find(server.Id) is null && world.Leader is { } leader && MayStayApart(server, leader);

    /// <summary>Returns whether the server lines list the given server with its actual peer address.</summary>
    public bool Names(IReadOnlyList<EnsembleMember> lines, MemberComputer server) =>
        lines.Exists(line => line.Id == server.Id && line.PeerAddress == LineOf(server.Id).PeerAddress);
}
