namespace Quorate.Simulation;

/// <summary>Simulates an operator who moves servers to new addresses, or clones them (hosts/docs/operating/members.md).</summary>
/// <remarks>
/// The operator updates the member list with a reconfig only if some servers moved while the others stayed. A cluster that moved as a whole
/// must update the list itself. So must a cloned cluster, although the operator removes the members that were not cloned.
/// Each clone replaces its original in the simulation. The originals need not run, because merely dialing one is a violation. Servers that
/// were not cloned keep running at their addresses.
/// </remarks>
internal sealed class Moves(World world)
{
    private readonly HashSet<ServerId> _movedSingly = [], _clones = [];
    private readonly HashSet<string> _originalAddresses = [];

    /// <summary>
    /// The number of move and clone operations so far. It also numbers the new subnet into which each operation places its servers.
    /// </summary>
    public int Count { get; private set; }

    private AddressBook AddressBook => world.AddressBook;

    /// <summary>Whether the last move is complete. An operator waits for that before moving a part of the cluster.</summary>
    private bool IsSettled =>
        world.Leader is not null && NextChange() is null && AddressBook.Listed.Members.All(AddressBook.HasRightAddress);

    /// <summary>
    /// Moves or clones servers that have just been stopped. Does nothing before the cluster has formed, or after cloning.
    /// </summary>
    public void Begin(FaultKind kind, IReadOnlyList<MemberComputer> servers)
    {
        if (AddressBook.Listed.Members.Count == 0 || _clones.Count > 0)
            return;
        if (kind == FaultKind.Clone)
            Clone(servers);
        else if (servers.Count == world.Members.Length)
            MoveAll(servers);
        else if (IsSettled)
            MoveSome(servers);
    }

    /// <summary>Returns the reconfig that the operator must request next to complete a move; null if there is none.</summary>
    public (MemberChange Change, ServerId[] Ids)? NextChange()
    {
        if (Count == 0 || world.Leader?.Server is not { Membership: { IsJoint: false } membership } leader)
            return null;
        if (_clones.Count > 0)
            return membership.Members.Find(member => !IsClone(member.Id)) is { } uncloned ? (MemberChange.Remove, [uncloned.Id]) : null;
        if (membership.Members.Find(IsUnannounced) is not { } moved)
            return null;
        return (membership.IsObserver(moved.Id) ? MemberChange.Observe : MemberChange.Add, [moved.Id]);

        // A moved server needs a reconfig if its listed address is wrong. It also needs one if the cluster has never been reconfigured,
        // because until then a new leader may overwrite the member list from its own outdated configuration.
        bool IsUnannounced(Member member) =>
            _movedSingly.Contains(member.Id) && (!AddressBook.HasRightAddress(member) || !leader.MemberList!.IsReconfigured);
    }

    public bool IsClone(ServerId id) => _clones.Contains(id);

    public bool IsOfOriginal(string peerAddress) => _originalAddresses.Contains(peerAddress);

    private void MoveSome(IReadOnlyList<MemberComputer> servers)
    {
        _movedSingly.UnionWith(servers.Select(static server => server.Id));
        PlaceInNewSubnet(servers);
        AddressBook.WriteLines(world.Members);
    }

    private void MoveAll(IReadOnlyList<MemberComputer> servers)
    {
        _movedSingly.Clear();
        PlaceInNewSubnet(servers);
        AddressBook.WriteLines(servers);
    }

    private void Clone(IReadOnlyList<MemberComputer> servers)
    {
        _originalAddresses.UnionWith(world.MemberIds.Select(id => AddressBook.LineOf(id).PeerAddress));
        _clones.UnionWith(servers.Select(static server => server.Id));
        MoveAll(servers);
    }

    private void PlaceInNewSubnet(IReadOnlyList<MemberComputer> servers)
    {
        Count++;
        foreach (var server in servers)
        {
            AddressBook.Place(AddressBook.LineAt(Count, server.Id));
            world.Checkers.Write($"member {server.Id} will listen at {AddressBook.LineOf(server.Id).PeerAddress}.", server.Id);
        }
    }
}
