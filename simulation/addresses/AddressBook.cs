namespace Quorate.Simulation;

/// <summary>
/// Tracks where each simulated server listens and which <c>server.N</c> lines its configuration has, and from these decides which servers
/// can connect to each other.
/// </summary>
/// <remarks>
/// Two servers connect only if one of them has the other's id and address in its <see cref="Server.Contacts"/>. If a server with a
/// different id listens at that address, the handshake fails. As in the TCP host, an established connection stays open when the contacts
/// change.
/// </remarks>
internal sealed class AddressBook(World world)
{
    private sealed class Machine(ServerId id)
    {
        public EnsembleMember Line { get; set; } = LineAt(subnet: 0, id);

        /// <summary>
        /// The <c>server.N</c> configuration lines that the server reads when it next starts, or null to use those of the scenario.
        /// </summary>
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

    /// <summary>Returns whether the peer address in the given membership entry is the one at which that server actually listens.</summary>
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

    /// <summary>
    /// Called after the given server has processed a batch of inputs. Records its membership if it is the leader, and updates its peer
    /// connections if its list of servers to contact has changed, as a real host does.
    /// </summary>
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

    /// <summary>
    /// Returns whether the two running servers can connect, which requires that at least one has the other's current address among its
    /// contacts.
    /// </summary>
    public bool CanConnect(MemberComputer one, MemberComputer other) =>
        Names(one.Server!.Contacts, other) || Names(other.Server!.Contacts, one);

    /// <summary>
    /// Returns whether the two servers are disconnected for a legitimate reason. Two members must connect, unless the membership has an
    /// outdated address for one of them. A non-member must connect only to the members in its own configuration, because members need not
    /// dial it. This deliberately ignores <c>Server.Contacts</c>, so that a bug there cannot excuse a missing connection.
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
