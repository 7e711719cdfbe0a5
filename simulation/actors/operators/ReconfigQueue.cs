namespace Quorate.Simulation.Actors;

/// <summary>
/// The membership changes that the simulated operator still has to make. The queue survives a crash of the operator's machine. A change
/// that has been started is completed even after fault injection ends.
/// </summary>
/// <remarks>
/// A server whose disk was wiped is always added back. A disk is wiped only if all voters are running and agree on the membership, and the
/// remaining voters keep all acknowledged entries.
/// </remarks>
internal sealed class ReconfigQueue(World world)
{
    private const int VotersMin = 3;

    private readonly Queue<(MemberChange Change, ServerId[] Ids)> _requested = new();
    private readonly Queue<(MemberChange Change, ServerId[] Ids)> _required = new();
    // The member whose disk must be wiped once its removal succeeds, and the id of that disk.
    private (ServerId Id, ulong DiskId) _leaving;

    /// <summary>Whether no changes are left.</summary>
    public bool IsEmpty => _requested.Count == 0 && _required.Count == 0 && world.Moves.NextChange() is null;

    /// <summary>Whether the change returned by <see cref="TryNext"/> must be repeated until it succeeds.</summary>
    public bool IsRequired => _required.Count > 0;

    /// <summary>Queues a membership change. A change that wipes disks is split, so that only one is wiped at a time.</summary>
    public void Add(MemberChange change, ServerId[] ids)
    {
        // Skip membership changes while members are taking over from ZooKeeper. A member removed before it learns its cluster id could
        // rejoin only with an empty disk.
        if (world.Members.Any(static member => member.IsTakingOver))
            return;
        foreach (var together in ids.Chunk(change is MemberChange.Replace or MemberChange.Renew ? 1 : byte.MaxValue))
            _requested.Enqueue((change, together));
    }

    /// <summary>Returns the given server's addresses, which the operator puts into the reconfig that adds it.</summary>
    public EnsembleMember LineOf(ServerId id) => world.AddressBook.LineOf(id);

    /// <summary>Drops all changes that have not begun, at the end of the storm.</summary>
    public void DropPending() => _requested.Clear();

    /// <summary>
    /// Gets the next membership change to send, and returns false if there is none. A <c>Replace</c> is split into a removal and an
    /// addition. A <c>Renew</c>, which asks the cluster to accept a member's new disk, is returned repeatedly until the membership lists
    /// that disk, because the leader may not yet have noticed that the old disk is gone.
    /// </summary>
    public bool TryNext(out MemberChange change, out ServerId[] ids)
    {
        if (_required.TryPeek(out var renewed) && renewed.Change == MemberChange.Renew && IsAccepted(renewed.Ids[0]))
            _required.Dequeue();
        if (_required.Count == 0 && world.Moves.NextChange() is { } completion)
            _required.Enqueue(completion);
        while (_required.Count == 0 && _requested.TryPeek(out var asked) && asked.Change is MemberChange.Replace or MemberChange.Renew)
        {
            _requested.Dequeue();
            if (MayEmptyDisk(asked.Ids[0]))
                EmptyDisk(asked.Change, asked.Ids[0]);
        }
        var isThere = _required.TryPeek(out var next) || _requested.TryPeek(out next);
        (change, ids) = next;
        return isThere;
    }

    /// <summary>Removes the current change, which succeeded or was given up.</summary>
    public void Finished()
    {
        if (!_required.TryDequeue(out _))
            _requested.TryDequeue(out _);
    }

    /// <summary>Counts the current change as successful and removes it.</summary>
    public void Done()
    {
        world.Counts.Fired(FaultClass.MemberChange);
        if (!_required.TryPeek(out var done) || done.Change != MemberChange.Renew)
            Finished();
        if (done.Ids is not [var id] || id != _leaving.Id)
            return;
        if (done.Change == MemberChange.Remove)
            Wipe(id);
        else if (world.Leader?.Server?.Membership.Includes(id, _leaving.DiskId) == true)
            world.Checkers.Report(Operator.Name, $"A reconfig added member {id} with a disk that was emptied before the request.");
    }

    private bool IsAccepted(ServerId id) =>
        world.Members[world.NodeOf(id)].Server is { Identity.DiskId: not 0 } server
        && world.Leader?.Server?.Membership.Includes(id, server.Identity.DiskId) == true;

    private void EmptyDisk(MemberChange change, ServerId id)
    {
        // A real operator may wipe the disk either before or after removing the member. Cover both orders, using the parity of the random
        // disk id as a coin toss.
        var diskId = world.Leader!.Server!.Membership.Find(id)!.DiskId;
        _leaving = change == MemberChange.Replace && diskId % 2 == 1 ? (id, diskId) : default;
        if (_leaving == default)
            Wipe(id);
        if (change == MemberChange.Renew)
        {
            _required.Enqueue((change, [id]));
            return;
        }
        _required.Enqueue((MemberChange.Remove, [id]));
        _required.Enqueue((MemberChange.Add, [id]));
    }

    private void Wipe(ServerId id)
    {
        world.Members[world.NodeOf(id)].Wipe();
        world.Members[world.NodeOf(id)].AllowUp();
    }

    private bool MayEmptyDisk(ServerId id)
    {
        if (world.Leader?.Server?.Membership is not { IsJoint: false } membership || membership.Voters.Count < VotersMin)
            return false;
        return membership.Find(id) is not null && membership.Voters.All(voter =>
            world.Members[world.NodeOf(voter.Id)] is { IsUp: true, Server.Membership: var own } && own.Equals(membership));
    }
}
